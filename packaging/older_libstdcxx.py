"""Lets ELF files load with the C++ library of GCC 11: ``older_libstdcxx.py FILE...``.

RHEL 9 and Amazon Linux 2023 have that library. Debian's RocksDB and our module need one symbol of
GCC 12's, std::condition_variable::wait. The older library has it too, in a version that differs
only in ending the process if the waiting thread is cancelled, which ours never are. So the version
that the files ask for is replaced, and RocksDB stays the build that all tests have run.
"""

import struct
import sys
from pathlib import Path

from elftools.elf.elffile import ELFFile
from elftools.elf.hash import ELFHashTable

SYMBOL = "_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE"
NEW, OLD = "GLIBCXX_3.4.30", "GLIBCXX_3.4.11"


def lower_version(path: Path) -> None:
    """Change the file, unless it needs another symbol of that version too."""
    with path.open("r+b") as file:
        elf = ELFFile(file)
        needs = elf.get_section_by_name(".gnu.version_r")
        versions = elf.get_section_by_name(".gnu.version")
        symbols = list(elf.get_section_by_name(".dynsym").iter_symbols())
        changes = []
        library_at = needs["sh_offset"]
        for library, entries in needs.iter_versions():
            at = library_at + library["vn_aux"]
            for entry in entries:
                users = {
                    symbol.name
                    for symbol, version in zip(symbols, versions.iter_symbols(), strict=True)
                    if entry.name == NEW and version["ndx"] == entry["vna_other"]
                }
                if users == {SYMBOL}:
                    changes.append((at, struct.pack("<I", ELFHashTable.elf_hash(OLD))))
                    changes.append(
                        (needs.stringtable["sh_offset"] + entry["vna_name"], OLD.encode())
                    )
                at += entry["vna_next"]
            library_at += library["vn_next"]
        for offset, content in changes:
            file.seek(offset)
            file.write(content)


if __name__ == "__main__":
    for name in sys.argv[1:]:
        lower_version(Path(name))
