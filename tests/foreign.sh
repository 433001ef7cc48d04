# shellcheck shell=bash
# The stages that test the builds for other platforms; tests/stages.sh uses it.

# shellcheck source=../packaging/cross.sh
source packaging/cross.sh

# Wine 8 lacks functions that later versions of these call.
WINE_PYTHON=3.12
WINE_PACKAGES=('typer<0.27' 'numpy<2')
FOREIGN_TEST_PACKAGES=(pytest pytest-xdist pytest-asyncio hypothesis typer rich redis httpx)

# install_foreign <site-packages> <wheel> <Python version> <platform tag> <package...>
install_foreign() {
  "$PYTHON" -m pip install -q --disable-pip-version-check --upgrade --no-compile --target "$1" \
    --only-binary :all: --python-version "$3" --platform "$4" "${FOREIGN_TEST_PACKAGES[@]}" \
    "${@:5}" </dev/null
  rm -rf "$1"/{dynakv,dynakv.libs,dynakv-*,pytest_dynakv}
  "$PYTHON" -m zipfile -e "$2" "$1"
}

# foreign_tests <program that runs its Python> <pytest argument...>: its own tests, then those
# beside this platform.
foreign_tests() {
  install_python_package
  mkdir -p "$RESULTS"/{alone,beside}
  step alone run_pytest "$RESULTS/alone" "$1" "${@:2}"
  DYNAKV_FOREIGN_PYTHON=$1 step beside run_pytest "$RESULTS/beside" "$PYTHON" \
    -o faulthandler_timeout=0 tests/packages/test_foreign_wheel.py
  finish "${FAILED[@]}"
}

# portable_tests <program that runs its Python>
portable_tests() { foreign_tests "$1" "${PYTEST_WORKERS[@]}" @tests/portable_tests.txt; }

# add_random_library <folder>: modules written in Rust need this library, which Wine 8 lacks.
add_random_library() {
  "$PYTHON" -m ziglang cc -target x86_64-windows-gnu -shared -o "$1/bcryptprimitives.dll" \
    -x c - <<'C'
unsigned char SystemFunction036(void* bytes, unsigned long count);  // RtlGenRandom
__declspec(dllexport) int ProcessPrng(void* bytes, unsigned long long count) {
  return SystemFunction036(bytes, count);
}
C
}

stage_windows_build() { need_micromamba; ./dev wheel --platform windows "$WINE_PYTHON"; }
stage_windows() {
  PACKAGES+=(wine wine64)
  cmd_setup
  stage_windows_build
  local folder=$PWD/build/cross/windows
  local home="$folder/Python für Tests"
  [[ -d $home ]] || cp -a "$(foreign_python windows "$WINE_PYTHON")" "$home"
  rm -f "$home/DLLs/_wmi.pyd" # with it, platform.machine() ends Wine 8
  add_random_library "$home"
  install_foreign "$home/Lib/site-packages" dist/dynakv-*-cp"${WINE_PYTHON/./}"-*win_amd64.whl \
    "$WINE_PYTHON" win_amd64 colorama tzdata matplotlib pandas tqdm pydantic msgspec \
    "${WINE_PACKAGES[@]}"
  cat >"$folder/python" <<SCRIPT
#!/bin/sh
export WINEPREFIX='$folder/wine' WINEDEBUG=-all WINEPATH='Z:$home/Library/bin' LC_ALL=C.UTF-8
export WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=
exec wine '$home/python.exe' "\$@"
SCRIPT
  chmod +x "$folder/python"
  # Python under Wine does not start if a standard stream is a file of the host.
  "$folder/python" -c 'import os; os.system("winecfg -v win10")' </dev/null |& cat
  portable_tests "$folder/python" |& cat
}

stage_arm64_build() { ./dev wheel --platform arm64 "$(python_version /usr/bin/python3)"; }
stage_arm64() {
  PACKAGES+=(qemu-user-static)
  cmd_setup
  stage_arm64_build
  local version root=$PWD/build/cross/arm64/root venv=$PWD/build/cross/arm64/venv
  version=$(python_version /usr/bin/python3)
  mkdir -p "$venv/bin"
  echo "home = $root/usr/bin" >"$venv/pyvenv.cfg"
  # Python takes this script for its own program, so its children are emulated too.
  printf '#!/bin/sh\nexec qemu-aarch64-static -L "%s" -0 "%s" "%s" "$@"\n' \
    "$root" "$venv/bin/python" "$root/usr/bin/python$version" >"$venv/bin/python"
  chmod +x "$venv/bin/python"
  install_foreign "$venv/lib/python$version/site-packages" \
    dist/dynakv-*-cp"${version/./}"-*aarch64.whl "$version" manylinux2014_aarch64 async-timeout
  foreign_tests "$venv/bin/python" "${PYTEST_WORKERS[@]}" tests/py/local/test_builds.py \
    tests/py/project/test_formats.py tests/py/server/test_restarts.py tests/py/data/test_data.py
}

stage_macos() {
  need_micromamba
  PACKAGES+=("llvm-$CLANG_VERSION")
  ./dev wheel --platform macos 3.12
  cmd_setup
  LLVM_BIN=/usr/lib/llvm-$CLANG_VERSION/bin pytest_step "$PYTHON" tests/packages/test_macos_wheel.py
  finish "${FAILED[@]}"
}
