"""The wheel for macOS cannot run on Linux, so this checks what its loader would.

``LLVM_BIN`` names the folder of LLVM's tools.
"""

import hashlib
import os
import re
import struct
import subprocess
import zipfile
from pathlib import Path

import pytest

from tests.packages.clean_root import DIST


def output_of(tool, *arguments):
    return subprocess.check_output([Path(os.environ["LLVM_BIN"], tool), *arguments], text=True)


@pytest.fixture(scope="module")
def binaries(tmp_path_factory):
    folder = tmp_path_factory.mktemp("wheel")
    with zipfile.ZipFile(max(DIST.glob("*-macosx_*_arm64.whl"), key=os.path.getmtime)) as wheel:
        wheel.extractall(folder)
    (module,) = folder.glob("dynakv/_core.cpython-*-darwin.so")
    return [module, *folder.glob("dynakv/*.dylib")]


def test_each_binary_is_for_arm64_and_signed(binaries):
    for binary in binaries:
        headers = output_of("llvm-objdump", "--macho", "--private-headers", binary)
        assert " ARM64 " in headers
        signature = int(re.search(r"LC_CODE_SIGNATURE.*?dataoff (\d+)", headers, re.S)[1])
        content = binary.read_bytes()
        directory = content.index(b"\xfa\xde\x0c\x02", signature)
        hashes, end, page_bits = struct.unpack_from(">16xI12xI3xB", content, directory)
        size = 1 << page_bits
        pages = (content[at : min(end, at + size)] for at in range(0, end, size))
        expected = b"".join(hashlib.sha256(page).digest() for page in pages)
        assert content[directory + hashes :].startswith(expected), binary.name


def test_each_library_is_the_systems_or_lies_beside_the_module(binaries):
    beside = {f"@rpath/{binary.name}" for binary in binaries}
    assert len(beside) == 3
    for binary in binaries:
        listed = output_of("llvm-objdump", "--macho", "--dylibs-used", binary)
        needed = set(re.findall(r"^\t(\S+)", listed, re.M)) - {binary.name}
        assert needed <= {*beside, "/usr/lib/libSystem.B.dylib"}
    assert "path @loader_path " in output_of("llvm-objdump", "--macho", "-p", binaries[0])


def test_only_the_symbols_of_python_are_left_to_the_loader(binaries):
    """The linker accepts any undefined symbol, because the interpreter supplies some."""
    binds = output_of("llvm-objdump", "--macho", "--bind", "--lazy-bind", binaries[0])
    left = re.findall(r"flat-namespace +(\S+)", binds)
    assert left
    # The hooks of sanitizers are weak symbols.
    assert [name for name in left if not re.match(r"__?Py|___(asan|tsan|sanitizer)_", name)] == []
    lines = output_of("llvm-nm", "-m", binaries[0]).splitlines()
    assert not [line for line in lines if re.search(r"\) (weak )?external .*asio", line)]
    assert any(line.endswith("external _PyInit__core") for line in lines)
