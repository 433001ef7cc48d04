# shellcheck shell=bash
# Builds the C++ presets and the Python package.

# Shortens Ninja's lines to the parts that it has compiled.
PROGRESS='s|^\[.*\] Building .*/(dynakv_)?([a-z_]+)\.dir/.*|   compiled \2|'
PROGRESS+='; /^(\[.*\] |ninja: no)/d'

# configure_and_build <preset> [target...]
configure_and_build() { exclusively "$1" build_preset "$@"; }

build_preset() {
  local preset=$1 started=$SECONDS
  shift
  grep -q "\"name\": \"$preset\", \"configurePreset\"" CMakePresets.json ||
    die "no preset '$preset'; there are: quick dev release asan tsan small-ring"
  if [[ $preset == asan* ]]; then add_clang_packages && cmd_setup; fi
  if [[ $preset == @(quick|asan-python) ]]; then
    local -x pybind11_DIR
    pybind11_DIR=$("$PYTHON" -m pybind11 --cmakedir)
  fi
  say "building $preset"
  local configure=(cmake --preset "$preset" --log-level=NOTICE)
  [[ $preset != asan* ]] || configure+=("-DCMAKE_CXX_COMPILER=$CLANG")
  "${configure[@]}" >/dev/null </dev/null || return
  # With another compiler, CMake has begun anew, and without the preset's variables.
  [[ $preset != asan* ]] || "${configure[@]}" >/dev/null </dev/null
  # -k 0: one broken file does not hide the errors of the others.
  cmake --build --preset "$preset" ${1:+--target "$@"} -- -k 0 </dev/null |
    sed -uE "$PROGRESS" || return
  say "built $preset in $((SECONDS - started)) s"
}

cmd_build() {
  ## [preset]  build dev (default), quick, release, asan or tsan
  cmd_setup
  configure_and_build "${1:-dev}"
}

# make_wheel <python> <folder> [pip option...]: as users get it. It is built from the source
# package, which stays beside it, and brings RocksDB and all that not every Linux has.
make_wheel() {
  local python=$1 folder=$2
  shift 2
  rm -rf "$folder"
  mkdir -p "$folder/parts"
  "$PYTHON" -c 'import sys; from scikit_build_core.build import build_sdist as build
build(sys.argv[1])' "$folder" >/dev/null
  # Under the name that CMake finds by itself, because ccache tells one name from another.
  CXX=${CXX:-c++} "$python" -m pip wheel -q --disable-pip-version-check --no-deps \
    -w "$folder/parts" --config-settings=cmake.define.DYNAKV_PORTABLE=ON "$@" \
    "$folder"/*.tar.gz </dev/null || return
  PATH="$PWD/$VENV/bin:$PATH" "$PYTHON" -m auditwheel repair -z 1 -w "$folder" \
    "$folder"/parts/*.whl >/dev/null 2>&1 || return
  rm -r "$folder/parts"
}

# has_package_changed_since <file> [further source...]
has_package_changed_since() {
  local sources=(cpp/dynakv cmake python CMakeLists.txt CMakePresets.json pyproject.toml
    packaging/{wheels.sh,older_libstdcxx.py} "${@:2}")
  [[ ! -f $1 ]] || [[ -n $(find "${sources[@]}" -newer "$1" -print -quit) ]]
}

# For pip: the flags of the dev preset and the pybind11 of .venv, so ccache compiles nothing twice.
AS_DEV_PRESET=(--no-build-isolation --config-settings=cmake.build-type=RelWithDebInfo
  --config-settings=cmake.define.DYNAKV_{ASSERTIONS,CANARIES}=ON)

python_version() { "$1" -c 'import sys; print("%d.%d" % sys.version_info[:2])'; }

# native_wheels [version]: prints those in dist/ that are for this machine, or else the pattern.
native_wheels() {
  local version=${1:-*}
  printf '%s\n' dist/dynakv-*-cp${version/./}-*linux*"$(uname -m)".whl
}

# install_python_package [quick|dev|release]: into .venv; the default is $DYNAKV_WHEEL, or dev.
#   quick    the module of the quick preset
#   dev      a wheel in build/wheel that shares its objects, and so its assertions, with that preset
#   release  the wheel of ./dev wheel, copied to build/wheel
install_python_package() {
  local stamp=$VENV/.installed kind=${1:-${DYNAKV_WHEEL:-dev}} started=$SECONDS
  has_package_changed_since "$stamp" || [[ $(<"$stamp") != "$kind" ]] || return 0
  rm -f "$stamp"
  echo "$kind" >"$stamp.new" # before the build: what changes meanwhile is newer
  "install_${kind}_build" || return
  mv "$stamp.new" "$stamp"
  say "installed the Python package in $((SECONDS - started)) s"
}

reinstall() {
  "$PYTHON" -m pip install -q --disable-pip-version-check --no-deps --force-reinstall "$@" \
    </dev/null
}

install_quick_build() {
  [[ -d build/quick ]] || say "the first build takes three to five minutes on two cores"
  configure_and_build quick _core &&
    reinstall --no-build-isolation --config-settings=wheel.cmake=false . &&
    cmake --install build/quick --prefix "$(echo "$VENV"/lib/python*/site-packages)" >/dev/null
}

install_dev_build() {
  make_wheel "$PYTHON" build/wheel "${AS_DEV_PRESET[@]}" && reinstall build/wheel/*.whl
}

install_release_build() {
  local version
  version=$(python_version "$PYTHON")
  packaging/wheels.sh "$version" || return
  rm -rf build/wheel && mkdir -p build/wheel
  cp "$(native_wheels "$version")" dist/dynakv-*.tar.gz build/wheel &&
    reinstall build/wheel/*.whl
}

# Any build of the current sources will do.
install_for_demo() {
  ! has_package_changed_since "$VENV/.installed" || install_python_package quick
}

cmd_wheel() {
  ## [--platform arm64|windows|macos] [3.N...]  into dist/: the sources, and a wheel for each Python
  exec packaging/wheels.sh "$@"
}

cmd_deb() {
  ## [wheel]  into dist/: a Debian package, from a new wheel or the given one
  exec packaging/deb.sh "$@"
}
