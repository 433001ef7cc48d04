"""The Prometheus metrics, from the string literals of the file that exports them."""

from __future__ import annotations

import re

from generators.markdown import prose, table
from generators.sources import source

_STRING = r'"((?:\\.|[^"\\\n])*)"'
_TYPES = ("counter", "gauge", "histogram")
# Metrics of a node's inner workings, which only its own page describes.
_DIAGNOSTIC = frozenset(
    """
    actors_minted actors_retired anti_entropy_comparisons anti_entropy_received batches
    connection_exceptions connections_accepted connections_stalled contexts_shortened
    coordinated_gets coordinated_writes corrupt_files dials expired_values_dropped faults_lost
    feed_keys_listed feed_pages feed_slots_unlisted forwarded frames_too_large gossip_rounds
    handed_over handshakes_refused handshakes_timed_out hints_made hints_malformed hints_stored
    layout_conflicts layouts_chosen layouts_learned layouts_proposed leftovers
    merkle_trees_corrected messages_received names_refused protocol_errors range_pages
    reading_pauses reads_held recoveries rejoins replica_gets replica_puts requests_skipped
    scan_pages sends_dropped slots_to_erase socket_reads socket_writes steps store_block_cache_bytes
    store_fetches store_memtable_bytes store_page_cache_reads store_reclaiming store_reclaims
    store_records store_scrubbed_bytes store_table_reader_bytes strong_opens suspicions turns
    uploads_delayed watch_notices write_replies
    """.split()  # noqa: SIM905
)


def _literals() -> list[str]:
    """Return the string literals in order, with adjacent ones joined as the compiler does."""
    text = re.sub(r"(?m)^\s*//.*", "", source("node/observe/metrics.cc"))
    runs = (match[0] for match in re.finditer(rf"{_STRING}(?:\s*{_STRING})*", text))
    return [re.sub(r"\\(.)", r"\1", "".join(re.findall(_STRING, run))) for run in runs]


def definitions() -> dict[str, tuple[str, str]]:
    """Return the type and the help text of each metric.

    In the source, a metric's name is followed by its type, unless the name implies it, and then by
    its help text.
    """
    found: dict[str, tuple[str, str]] = {}
    literals = iter(_literals())
    for name in literals:
        if re.fullmatch(r"dynakv_\w+", name) and name not in found:
            kind, text = "counter" if name.endswith("_total") else "gauge", next(literals)
            found[name] = (text, next(literals)) if text in _TYPES else (kind, text)
    return found


def render() -> str:
    rows = [
        (f"`{name}`", prose(text))
        for name, (_, text) in sorted(definitions().items())
        if name.removeprefix("dynakv_").removesuffix("_total") not in _DIAGNOSTIC
    ]
    return table(("Metric", "Description"), rows)
