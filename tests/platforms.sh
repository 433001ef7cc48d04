#!/usr/bin/env bash
# Builds and runs the storage and node tests on Debian 13: platforms.sh build, or platforms.sh test.
#
# build/platforms/debian-13 has the toolchain, a copy of the sources and a build tree. All three are
# kept, so a second run compiles only what changed. Delete the folder to get the newest packages.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

DEBIAN_PACKAGES=(g++ cmake ninja-build librocksdb-dev libssl-dev libboost-dev libabsl-dev
  libasio-dev libcereal-dev libxxhash-dev libexpected-dev libspdlog-dev
  nlohmann-json3-dev rapidjson-dev liblua5.1-0-dev lua-bitop-dev libgtest-dev)
PROGRAMS=(dynakv_adapters_tests dynakv_node_tests)
JOBS=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}

die() {
  printf 'dev platforms: %s\n' "$*" >&2
  exit 1
}

# The exit status that tests/stage_runner.py reports as "not run".
cannot_run() {
  printf '%s\n' "$*" >&2
  exit 77
}

# copy_sources <folder>: keeps modification times, which decide what Ninja rebuilds.
copy_sources() {
  rm -rf "$1"
  mkdir -p "$1"
  cp -a CMakeLists.txt pyproject.toml cmake cpp "$1"
  mkdir "$1/tests"
  cp -a tests/cpp "$1/tests"
  cp -a tests/platforms.sh "$1/tests"
}

# build_and_test <build folder> <build|test>: runs in the root, in its copy of the sources.
# Warnings are shown but are not errors, as in a user's build. It is unoptimised to save time.
build_and_test() {
  local program status=0
  cmake -S . -B "$1" -G Ninja -DCMAKE_BUILD_TYPE=None -DDYNAKV_TEST_FLAGS=-O0 \
    -DDYNAKV_ASSERTIONS=ON | sed -n 's/^-- \(Building with\)/\1/p'
  cmake --build "$1" -j "$JOBS" --target "${PROGRAMS[@]}" -- --quiet -k 0
  [[ $2 == test ]] || return 0
  for program in "${PROGRAMS[@]}"; do
    "$1/bin/$program" --gtest_brief=1 --gtest_filter="${GTEST_FILTER:-*}" || status=1
  done
  return $status
}

on_debian_13() {
  local root=$PWD/build/platforms/debian-13/root
  ((EUID == 0)) || cannot_run "debian-13 needs root, for debootstrap and chroot"
  unshare --mount true || cannot_run "debian-13 needs the right to create a mount namespace"
  if [[ ! -e $root.bootstrapped ]]; then
    command -v debootstrap >/dev/null || cannot_run "debian-13 needs: apt-get install debootstrap"
    rm -rf "$root"
    mkdir -p "$root"
    debootstrap --variant=minbase trixie "$root" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"} >"$root.log" ||
      die "debootstrap failed; see $root.log"
    touch "$root.bootstrapped"
  fi
  cp -L /etc/hosts /etc/resolv.conf "$root/etc"
  if [[ $(cat "$root.packages" 2>/dev/null) != "${DEBIAN_PACKAGES[*]}" ]]; then
    in_root "$root" apt-get -qq update
    in_root "$root" apt-get -qq install -y --no-install-recommends "${DEBIAN_PACKAGES[@]}" \
      >>"$root.log"
    echo "${DEBIAN_PACKAGES[*]}" >"$root.packages"
  fi
  copy_sources "$root/src"
  in_root "$root" /src/tests/platforms.sh --inside /build "$1"
}

# in_root <root> <command>...: the mounts are in a namespace of their own and end with the command,
# so deleting build/ never reaches the host's /dev.
in_root() {
  # shellcheck disable=SC2016  # expanded by the inner shell
  local enter='mount -t proc proc "$1/proc"; mount --rbind /dev "$1/dev"; chroot "$@"'
  unshare --mount bash -ec "$enter" bash "$1" \
    env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive \
    CMAKE_BUILD_PARALLEL_LEVEL="$JOBS" ${GTEST_FILTER:+"GTEST_FILTER=$GTEST_FILTER"} "${@:2}" \
    </dev/null
}

case ${1:?build or test?} in
  --inside) build_and_test "${@:2}" ;;
  *) on_debian_13 "$1" ;;
esac
