# shellcheck shell=bash
# Builds the C++ presets and the Python package.

# configure_and_build <preset> [target...]
configure_and_build() { exclusively "$1" build_preset "$@"; }

build_preset() {
  local preset=$1 started=$SECONDS
  shift
  grep -q "\"name\": \"$preset\", \"configurePreset\"" CMakePresets.json ||
    die "no preset '$preset'; there are: dev release asan tsan small-ring"
  if [[ $preset == asan* ]]; then add_clang_packages && cmd_setup; fi
  say "building $preset"
  local configure=(cmake --preset "$preset" --log-level=NOTICE)
  "${configure[@]}" >/dev/null </dev/null
  # With another compiler, CMake has begun anew, and without the preset's variables.
  [[ $preset != asan* ]] || "${configure[@]}" >/dev/null </dev/null
  # -k 0: one broken file does not hide the errors of the others.
  cmake --build --preset "$preset" ${1:+--target "$@"} -- --quiet -k 0 </dev/null
  say "built $preset in $((SECONDS - started)) s"
}

cmd_build() {
  ## [preset]  build dev (default), release, asan or tsan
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
  local sources=(cpp/dynakv cmake python CMakeLists.txt pyproject.toml packaging/wheels.sh "${@:2}")
  [[ ! -f $1 ]] || [[ -n $(find "${sources[@]}" -newer "$1" -print -quit) ]]
}

# For pip: the flags of the dev preset and the pybind11 of .venv, so ccache compiles nothing twice.
AS_DEV_PRESET=(--no-build-isolation --config-settings=cmake.build-type=RelWithDebInfo
  --config-settings=cmake.define.DYNAKV_{ASSERTIONS,CANARIES,WERROR}=ON)

python_version() { "$1" -c 'import sys; print("%d.%d" % sys.version_info[:2])'; }

# Into .venv, from the wheel in build/wheel. With DYNAKV_WHEEL=release it is that of ./dev wheel;
# otherwise it shares its objects, and so its assertions, with the dev preset.
install_python_package() {
  local stamp=$VENV/.installed kind=${DYNAKV_WHEEL:-dev} started=$SECONDS version
  has_package_changed_since "$stamp" || [[ $(<"$stamp") != "$kind" ]] || return 0
  echo "$kind" >"$stamp.new" # before the build: what changes meanwhile is newer
  if [[ $kind == release ]]; then
    version=$(python_version "$PYTHON")
    packaging/wheels.sh "$version" || return
    rm -rf build/wheel && mkdir -p build/wheel
    cp dist/dynakv-*-"cp${version/./}"-*.whl dist/dynakv-*.tar.gz build/wheel || return
  else
    make_wheel "$PYTHON" build/wheel "${AS_DEV_PRESET[@]}" || return
  fi
  "$PYTHON" -m pip install -q --disable-pip-version-check --no-deps --force-reinstall \
    build/wheel/*.whl </dev/null || return
  mv "$stamp.new" "$stamp"
  say "installed the Python package in $((SECONDS - started)) s"
}

# Straight from the tree, without the source package and the portable wheel that the tests need.
# Warnings are not errors here.
install_for_demo() {
  local stamp=$VENV/.installed-demo log=build/demo-install.log started=$SECONDS
  has_package_changed_since "$VENV/.installed" && has_package_changed_since "$stamp" || return 0
  say "compiling the Python package; the first time, this takes about nine minutes on two cores"
  mkdir -p build
  touch "$stamp.new"
  "$PYTHON" -m pip install -v --disable-pip-version-check --no-deps --no-build-isolation \
    --force-reinstall --config-settings=cmake.build-type=RelWithDebInfo \
    --config-settings=cmake.define.DYNAKV_{ASSERTIONS,CANARIES}=ON \
    --config-settings=build-dir=build/demo . </dev/null 2>&1 | tee "$log" |
    sed -un 's|^ *\[\([0-9]*\)/\([0-9]*\)\] .*|   step \1 of \2|p' ||
    die "the build failed; see $log"
  mv "$stamp.new" "$stamp"
  say "installed the Python package in $((SECONDS - started)) s"
}

cmd_wheel() {
  ## [3.N...]  into dist/: the sources, and a wheel for each Python (default: 3.11 and all newer)
  exec packaging/wheels.sh "$@"
}

cmd_deb() {
  ## [wheel]  into dist/: a Debian package, from a new wheel or the given one
  exec packaging/deb.sh "$@"
}
