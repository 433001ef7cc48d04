"""The format versions of this release, from the constants of the encoders."""

from __future__ import annotations

from generators.markdown import table
from generators.sources import constant

_WIRE = "protocol/messages/wire_version.h"
_TOKEN = "domain/object/context_token.cc"


def render() -> str:
    wire, oldest_wire = constant(_WIRE, "kWireVersion"), constant(_WIRE, "kWireVersionOldest")
    token, oldest_token = constant(_TOKEN, "kVersion"), constant(_TOKEN, "kVersionOldest")
    sst = constant("adapters/rocksdb/rocksdb_setup.cc", "kTableFormatVersion")
    return table(
        ("Format", "This release writes", "It reads"),
        [
            (
                "Wire protocol",
                f"the highest common version, up to {wire}",
                f"{oldest_wire} to {wire}",
            ),
            ("Context token", f"version {token}", f"{oldest_token} to {token}"),
            (
                "SST file",
                f"RocksDB table format {sst}, with any RocksDB version",
                "as RocksDB does",
            ),
        ],
    )
