#!/usr/bin/env bash
# Builds the source package and self-contained wheels into dist/. Run it as ./dev wheel.
set -euo pipefail
# shellcheck source=../dev
source "$(dirname "${BASH_SOURCE[0]}")/../dev"

# shellcheck source=cross.sh
source packaging/cross.sh

WORK=$PWD/build/dist

# interpreter <version>: that of .venv or the PATH if it has pip and headers, or conda-forge's.
interpreter() {
  local prefix check='import os, pip, sys, sysconfig
sys.exit(not os.path.exists(sysconfig.get_path("include") + "/Python.h"))'
  if [[ $(python_version "$PYTHON") == "$1" ]] && "$PYTHON" -c "$check" 2>/dev/null; then
    echo "$PWD/$PYTHON"
  elif "python$1" -c "$check" 2>/dev/null; then
    echo "python$1"
  else
    prefix=$(packaging/pythons.sh "$1") || return
    echo "$prefix/bin/python$1"
  fi
}

# All wheels are built from one copy of the source package and with the pybind11 of .venv. The
# paths are then constant, and ccache compiles only the bindings for each further Python.
unpack_sources() {
  rm -rf "$WORK"
  mkdir -p "$WORK/src" dist
  "$PYTHON" -c 'import sys; from scikit_build_core.build import build_sdist as build
build(sys.argv[1])' "$WORK" >/dev/null
  tar -xf "$WORK"/*.tar.gz -C "$WORK/src" --strip-components=1
  rm -f dist/dynakv-*.tar.gz
  mv "$WORK"/*.tar.gz dist
}

# bundle_libraries <Linux wheel> <folder> [option for auditwheel...]: the first repair bundles them,
# and the second finds the tag that they allow after older_libstdcxx.py.
bundle_libraries() {
  local work=$WORK/bundle
  local audit=(env PATH="$PWD/$VENV/bin:$PATH" "$PYTHON" -m auditwheel repair "${@:3}")
  rm -rf "$work"
  {
    "${audit[@]}" -z 1 -w "$work/bundled" "$1" &&
      "$PYTHON" -m wheel unpack -d "$work" "$work"/bundled/*.whl &&
      "$PYTHON" packaging/older_libstdcxx.py "$work"/dynakv-*/{dynakv/_core*.so,dynakv.libs/*} &&
      sed -i -E 's/^(Tag: .*-)manylinux_[0-9]+_[0-9]+/\1linux/' \
        "$work"/dynakv-*/*.dist-info/WHEEL &&
      "$PYTHON" -m wheel pack -d "$work" "$work"/dynakv-*/ &&
      "${audit[@]}" -z 9 -w "$2" "$work"/*.whl
  } &>"$work.log" || die "auditwheel failed; see $work.log"
}

# build_wheel <version> <interpreter>
build_wheel() {
  local started=$SECONDS tag=cp${1/./}
  say "building for Python $1"
  native_wheels "$1" | xargs rm -f
  "$2" -m pip wheel -q --disable-pip-version-check --no-deps -w "$WORK/$tag" \
    --config-settings=cmake.define.DYNAKV_{PORTABLE,REQUIRE_LICENCES}=ON \
    --config-settings=cmake.define.pybind11_DIR="$("$PYTHON" -m pybind11 --cmakedir)" \
    "$WORK/src" </dev/null
  bundle_libraries "$WORK/$tag"/*.whl dist
  say "built $(native_wheels "$1") in $((SECONDS - started)) s"
}

platform=linux
if [[ ${1-} == --platform ]]; then
  platform=${2:?wheel: --platform needs a name}
  shift 2
fi
if [[ $platform == linux ]]; then cmd_setup; else prepare_platform "$platform"; fi
if (($#)); then
  versions=("${@#python}")
else
  listed=$(packaging/pythons.sh --list) || die "wheel: cannot list the Python versions"
  mapfile -t versions <<<"$listed"
fi
declare -A interpreters
for version in "${versions[@]}"; do
  [[ $version =~ ^3\.[0-9]+$ ]] || die "wheel: '$version' is not a Python version such as 3.12"
  [[ $platform == linux ]] || continue
  interpreters[$version]=$(interpreter "$version") || die "wheel: cannot get Python $version"
done

# Fixed timestamps, for reproducible archives.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH
build_all() {
  unpack_sources
  for version in "${versions[@]}"; do
    if [[ $platform == linux ]]; then
      build_wheel "$version" "${interpreters[$version]}"
    else
      build_foreign_wheel "$platform" "$version"
    fi
  done
}
exclusively dist build_all
