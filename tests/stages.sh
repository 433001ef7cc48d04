#!/usr/bin/env bash
# The stages of ./dev test --all and --nightly, which tests/stage_runner.py runs. Each is a row of
# the table and a function stage_<name>.
#
# A stage that runs C++ programs repeats their build. It has nothing to do unless the build folder
# was used for another tree in between.
set -euo pipefail
# shellcheck source=../dev
source "$(dirname "${BASH_SOURCE[0]}")/../dev"

# shellcheck source=foreign.sh
source tests/foreign.sh
# shellcheck source=containers.sh
source tests/containers.sh

export DYNAKV_WHEEL=release
SEEDS=1100 # enough to require that every rare situation is reached
STRONG_SEEDS=10000
STRONG_SEEDS_SHORT=200
ASAN_SEEDS_SHORT=8
FUZZ_SECONDS_SHORT=15

# What the results depend on. A stage has a page among its inputs only if its tests read that page.
SCRIPTS="dev tools/dev tests/stages.sh tests/totals.py pyproject.toml"
CORE="CMakeLists.txt cmake cpp/dynakv"
CPP="$CORE CMakePresets.json cpp tests/cpp"
PACKAGE="$CORE python packaging/wheels.sh packaging/older_libstdcxx.py"
SHIPPED="packaging deploy LICENSE README.md CHANGELOG.md"
ROOTS="tests/packages tests/resp_client.py"
FOREIGN="$PACKAGE packaging/cross.sh"
LOADS="tests/chaos tests/releases :(glob)tests/*.py"
PYTESTS="$LOADS tests/py/conftest.py"
SERVERS="$PYTESTS tests/py/server deploy"
PROTOCOLS="$SERVERS tests/py/protocols tests/redis_apps examples"
CLIENT_PAGES="docs/guides/http-api.md docs/guides/redis.md docs/other-clients.md"
KUBE="$SERVERS tests/kube CHANGELOG.md docs/operations/scaling.md"
RUNBOOK="$SERVERS docs/operations/runbook.md"
INSTALL="$PYTESTS tests/py/project $SHIPPED"
LAB="$PYTESTS tests/py/viz notebooks"
SOAK="$SERVERS tests/soak tests/redis_apps"
WAN="$SERVERS tests/datacenters"
PORTS="$PROTOCOLS $CLIENT_PAGES"
PORTABLE="$PYTESTS tests/py tests/packages tests/foreign.sh"

# Name | suite and lane | the stages that it needs | description | its inputs, beyond theirs
#
# A stage in the lane "timed" runs on real clocks, or others of that lane wait for it. One in the
# lane "batch" only computes, in the time that the other lane leaves.
list_stages() {
  cat <<TABLE
setup | all timed | | install the packages and tools | $SCRIPTS
package | all timed | setup | build and install the release wheel | $PACKAGE
build | all batch | setup | build the C++ libraries, tests and programs | $CPP
upgrade-build | all batch | setup | install release $LAST_RELEASE |
asan-build | all batch | setup | build nodes, simulator and fuzzer with ASan and UBSan | $CPP
python | all timed | package | Python tests, except those of python-servers | .
python-servers | all timed | package | Python tests of administration, backups and protocols | .
chaos | all timed | package | five processes, with faults and without | $LOADS
upgrade | all timed | package upgrade-build | a rolling upgrade and back, under load | $LOADS
cpp | all timed | build | C++ tests |
asan-nodes | all timed | asan-build | node and adapter tests under ASan and UBSan |
fuzz-short | all timed | asan-build | each fuzz target for $FUZZ_SECONDS_SHORT seconds |
injected-bugs | all batch | build | the tests must find each injected bug |
lint | all batch | setup | formatting, ruff, mypy and clang-tidy | .
instructions | all batch | build | instruction counts against the recorded ones |
asan-seeds-short | all batch | asan-build | a few simulated clusters under ASan and UBSan |
strong-seeds-short | all batch | build | $STRONG_SEEDS_SHORT clusters that use strong buckets |
seeds | all batch | build | $SEEDS simulated clusters |

python-extended | nightly timed | package | Python tests marked extended, except the next eight | .
install | nightly timed | package | pip install of wheel, sdist and git URL | $INSTALL
full-disks | nightly timed | package | servers and the runbook on disks that fill up | $RUNBOOK
power-loss | nightly timed | package | servers on ext4 images that lose power | $SERVERS
file-systems | nightly timed | package | full and corrupt ext4, XFS and btrfs images | $SERVERS
lab | nightly timed | package | the playground in JupyterLab, in a browser | $LAB
soak | nightly timed | package | a gigabyte under load: restarts, moves and a restore | $SOAK
kubernetes | nightly timed | package | the scaling controller on a real control plane | $KUBE
datacenters | nightly timed | package | a faulty link between two, slow DNS, and 50 nodes | $WAN
cpp-extended | nightly batch | build | C++ suites named *Extended |
clang | nightly batch | build | Clang with libc++ compiles each file alone, and simulates alike |
small-ring-build | nightly batch | setup | build the simulator with 256 slots | $CPP
strong-seeds | nightly batch | small-ring-build | $STRONG_SEEDS clusters that use strong buckets |
strong-injected-bugs | nightly batch | small-ring-build | those must reveal each injected bug |
wheels-build | nightly batch | package | build a wheel for each Python | $SHIPPED
wheels | nightly timed | wheels-build | run each wheel in a clean Debian root | $ROOTS
deb-build | nightly batch | package | build the Debian package | $SHIPPED
deb | nightly timed | deb-build | install, upgrade and remove it | $ROOTS
containers-build | nightly batch | setup | build the image | $PACKAGE $SHIPPED tests/containers.sh
containers | nightly timed | containers-build deb-build | Compose, and the systemd unit | $ROOTS
first-commands | nightly timed | setup | ./dev demo and ./dev test in clean Debian roots | .
asan-seeds | nightly batch | asan-build | more simulated clusters under ASan and UBSan |
asan-build-module | nightly batch | asan-build | build the extension with them | $PACKAGE
asan-protocols | nightly timed | asan-build-module | Redis and HTTP on sanitized nodes | $PORTS
asan-build-core | nightly batch | asan-build | build the domain and protocol tests with them |
asan-build-tests | nightly batch | asan-build-core | build the other C++ tests with them |
asan | nightly batch | asan-build-tests | the C++ tests that asan-nodes and asan-sim leave |
asan-sim | nightly batch | asan-build-tests | the simulator's tests under ASan and UBSan |
fuzz-build | nightly batch | asan-build | build the fuzzer |
fuzz | nightly timed | fuzz-build | each fuzz target for 60 seconds |
tsan-build | nightly batch | setup | build the tests that use threads with TSan | $CPP
tsan | nightly timed | tsan-build | C++ tests that use threads, under TSan |
debian-13-build | nightly batch | setup | build the tests on Debian 13 | $CPP tests/platforms.sh
debian-13 | nightly timed | debian-13-build | storage and node tests on Debian 13 |
windows-build | nightly batch | setup | build the wheel for Windows | $FOREIGN
windows | nightly timed | package windows-build | the portable tests under Wine | .
arm64-build | nightly batch | setup | build the wheel for ARM | $FOREIGN
arm64 | nightly timed | package arm64-build | storage and mixed clusters under qemu | $PORTABLE
macos | nightly batch | setup | compile and link the wheel for macOS | $FOREIGN $ROOTS
TABLE
}

cannot_run() {
  printf '%s\n' "$*"
  exit 77
}

# finish <failed step>...: prints the totals of this stage, and fails unless all passed.
finish() { print_totals "$RESULTS" "$@"; }

# cpp_tests <preset> <GoogleTest filter> [ctest option...]
cpp_tests() {
  CTEST_OPTIONS=("${@:3}")
  GTEST_FILTER=$2 step ctest run_ctest "$1" "$RESULTS"
  finish "${FAILED[@]}"
}

# sharded_tests <program>...: their tests in so many processes that all cores stay busy to the end.
sharded_tests() {
  local failed=() count=$((JOBS * 6)) program
  for program in "$@"; do
    seq 0 $((count - 1)) |
      xargs -P "$JOBS" -I {} env GTEST_TOTAL_SHARDS=$count GTEST_SHARD_INDEX={} "$program" \
        --gtest_brief=1 --gtest_output="xml:$RESULTS/shard-${program##*/}-{}.xml" ||
      failed+=("$program")
  done
  finish "${failed[@]}"
}

install_all_tools() {
  add_example_packages
  add_clang_packages
  install_test_tools
}

# pytest_step <python> [pytest argument...]
pytest_step() { step pytest run_pytest "$RESULTS" "$@"; }

python_tests() {
  install_all_tools
  install_python_package
  pytest_step "$PYTHON" "$@"
  finish "${FAILED[@]}"
}

stage_setup() { install_all_tools; }
stage_package() { install_python_package; }
stage_build() { configure_and_build dev; }
stage_lint() { cmd_lint; }

stage_cpp() { stage_build; cpp_tests dev '-*Extended.*' --label-exclude extended; }
stage_cpp_extended() {
  stage_build
  # shellcheck disable=SC2046  # a list
  GTEST_FILTER='*Extended.*' sharded_tests $(printf '%s\n' build/dev/bin/*_tests | grep -v canary)
}
stage_injected_bugs() { stage_build; sharded_tests build/dev/bin/dynakv_canary_tests; }
stage_instructions() { stage_build; count_instructions; }
stage_clang() { cmd_clang; }

stage_seeds() { stage_build; simulate dev "$SEEDS"; }
stage_strong_seeds_short() { ./dev sim --strong --jobs "$JOBS" --seeds "$STRONG_SEEDS_SHORT"; }
stage_small_ring_build() { configure_and_build small-ring dynakv_sim_run; }
simulate_strong() { ./dev sim --small-ring --strong --jobs "$JOBS" --seeds "$STRONG_SEEDS" "$@"; }
stage_strong_seeds() { simulate_strong; }
stage_strong_injected_bugs() { simulate_strong --inject all; }

SERVER_TESTS=(tests/py/{admin,backup,protocols,server})
DATACENTER_TESTS=(tests/py/server/test_{datacenters,many_nodes}.py)
INSTALL_TESTS=tests/py/project/test_install.py
FULL_DISK_TESTS=tests/py/server/test_full_disks.py
FILE_SYSTEM_TESTS=tests/py/server/test_file_systems.py
KUBERNETES_TESTS=tests/py/server/test_kubernetes.py
LAB_TESTS=tests/py/viz/test_lab.py
POWER_LOSS_TESTS=tests/py/server/test_power_loss.py
SOAK_TESTS=tests/py/server/test_soak.py
stage_python() {
  python_tests "${PYTEST_WORKERS[@]}" -m "not extended" "${SERVER_TESTS[@]/#/--ignore=}"
}
stage_python_servers() {
  python_tests "${PYTEST_WORKERS[@]}" -m "not extended" "${SERVER_TESTS[@]}"
}
stage_python_extended() {
  python_tests "${PYTEST_WORKERS[@]}" -m extended --ignore="$INSTALL_TESTS" \
    --ignore="$FULL_DISK_TESTS" --ignore="$POWER_LOSS_TESTS" --ignore="$LAB_TESTS" \
    --ignore="$SOAK_TESTS" --ignore="$KUBERNETES_TESTS" --ignore="$FILE_SYSTEM_TESTS" \
    "${DATACENTER_TESTS[@]/#/--ignore=}"
}
stage_install() { python_tests -m extended "$INSTALL_TESTS"; }
stage_soak() { python_tests -m extended --capture=no -o faulthandler_timeout=0 "$SOAK_TESTS"; }
stage_kubernetes() {
  need_micromamba
  local folder=$PWD/build/kubernetes
  [[ -x $folder/bin/kube-apiserver ]] || micromamba create -q -y -p "$folder" --override-channels \
    -c conda-forge kubernetes-server kubernetes-client etcd >/dev/null </dev/null
  PATH=$folder/bin:$PATH python_tests -m extended "$KUBERNETES_TESTS"
}
stage_datacenters() {
  unshare --net --map-root-user --pid --fork --mount-proc test -w /dev/net/tun ||
    cannot_run "this stage must create namespaces and TAP devices"
  PACKAGES+=(iproute2)
  cmd_setup
  python_tests -m extended --capture=no -o faulthandler_timeout=0 "${DATACENTER_TESTS[@]}"
}
stage_lab() {
  (EXTRAS=(lab browser) SETUP_STAMP=$VENV/.setup-browser && cmd_setup)
  DYNAKV_SCREENSHOTS=$RESULTS python_tests -m extended --capture=no "$LAB_TESTS"
}

# mounting_tests <file> <unshare option...>: their file systems end with the namespace.
mounting_tests() {
  unshare --mount "${@:2}" true || cannot_run "this stage must create a mount namespace"
  install_python_package
  local status=0
  unshare --mount "${@:2}" "$PYTHON" -m pytest -q --junitxml="$RESULTS/pytest.xml" -m extended \
    "$1" || status=$?
  ((status <= 1)) || FAILED+=("pytest (exit status $status)")
  finish "${FAILED[@]}"
}
stage_full_disks() { mounting_tests "$FULL_DISK_TESTS" --map-root-user; }

# image_tests <file> <package...>
image_tests() {
  ((EUID == 0)) && [[ -e /dev/loop-control ]] || cannot_run "this stage needs root and loop devices"
  PACKAGES+=("${@:2}")
  cmd_setup
  mounting_tests "$1"
}
stage_power_loss() { image_tests "$POWER_LOSS_TESTS" e2fsprogs; }
stage_file_systems() { image_tests "$FILE_SYSTEM_TESTS" e2fsprogs xfsprogs btrfs-progs; }

need_micromamba() { command -v micromamba >/dev/null || cannot_run "this stage needs micromamba"; }

# clean_root_tests <file> [pytest argument...]
clean_root_tests() {
  ((EUID == 0)) || cannot_run "this stage needs root, for debootstrap and chroot"
  unshare --mount --net --pid --fork true || cannot_run "this stage must create namespaces"
  PACKAGES+=(debootstrap iproute2)
  cmd_setup
  pytest_step "$PYTHON" "$@"
  finish "${FAILED[@]}"
}

# is_stale <file...>: whether one is missing, or older than what it is made from.
is_stale() {
  local file
  for file in "$@"; do
    # shellcheck disable=SC2086  # a list
    ! has_package_changed_since "$file" $SHIPPED || return 0
  done
  return 1
}

stage_wheels_build() { need_micromamba; ./dev wheel; }
stage_wheels() {
  # shellcheck disable=SC2046  # a list
  ! is_stale $(native_wheels) || stage_wheels_build
  clean_root_tests tests/packages/test_wheels.py
}
stage_deb_build() {
  local version wheels
  version=$(python_version /usr/bin/python3)
  wheels=("$(native_wheels "$version")")
  ! is_stale "${wheels[@]}" || wheels=()
  ./dev deb "${wheels[@]}"
}
stage_deb() {
  ! is_stale dist/*.deb || stage_deb_build
  clean_root_tests tests/packages/test_deb.py
}

stage_first_commands() {
  clean_root_tests tests/packages/test_first_commands.py --capture=no -o faulthandler_timeout=0
}

stage_chaos() { ./dev chaos; ./dev chaos --calm; }

stage_upgrade_build() {
  git cat-file -e "$LAST_RELEASE^{commit}" || cannot_run "this clone lacks commit $LAST_RELEASE"
  install_commit "$(git rev-parse --short "$LAST_RELEASE")"
}
stage_upgrade() { ./dev upgrade "$LAST_RELEASE"; }

stage_asan_build() { configure_and_build asan dynakv_{sim_run,fuzz,node_tests,adapters_tests}; }
stage_asan_build_core() { configure_and_build asan dynakv_{domain,protocol}_tests; }
stage_asan_build_tests() { configure_and_build asan dynakv_ci; }

# asan_seeds <count of each kind>
asan_seeds() {
  configure_and_build asan dynakv_sim_run
  prepare_sanitizer asan
  build/asan/bin/dynakv_sim_run --seeds "$1" --jobs "$JOBS"
  build/asan/bin/dynakv_sim_run --strong --seeds "$1" --jobs "$JOBS"
}
stage_asan_seeds_short() { asan_seeds "$ASAN_SEEDS_SHORT"; }
stage_asan_seeds() { asan_seeds "$SEEDS_IN_ASAN"; }

# asan_tests [ctest option...]
asan_tests() {
  prepare_sanitizer asan
  cpp_tests asan '-*Extended.*' "$@"
}
stage_asan_nodes() { stage_asan_build; asan_tests --tests-regex '_(node|adapters)_'; }
stage_asan() { stage_asan_build_tests; asan_tests --exclude-regex '_(node|adapters|sim)_'; }
stage_asan_sim() {
  stage_asan_build_tests
  prepare_sanitizer asan
  GTEST_FILTER='-*Extended.*' sharded_tests build/asan/bin/dynakv_sim_*tests
}

# make_borrowing_venv <build folder>: a venv in it with the package and that folder's module, which
# borrows all other packages from .venv.
make_borrowing_venv() {
  "$PYTHON" -m venv --clear --copies --without-pip "$1/venv"
  local packages
  packages=$(echo "$1"/venv/lib/python*/site-packages)
  "$PYTHON" -c 'import sys; print(*filter(None, sys.path), sep="\n")' >"$packages/tools.pth"
  cp -r python/dynakv python/pytest_dynakv "$packages"
  cp "$1"/_core*.so "$packages/dynakv"
}

# This copy of the interpreter loads the ASan runtime first, and libstdc++ so that ASan finds
# __cxa_throw. Unlike LD_PRELOAD, this reaches node processes but not the clients that tests start,
# such as Chromium.
SANITIZED=build/asan-python/venv
stage_asan_build_module() {
  configure_and_build asan-python _core
  make_borrowing_venv build/asan-python
  local library
  for library in libstdc++.so.6 "$("$CLANG" -print-file-name="libclang_rt.asan-$(uname -m).so")"; do
    "$VENV/bin/patchelf" --add-needed "$library" "$SANITIZED/bin/python"
  done
}

# A report of any process fails the stage.
stage_asan_protocols() {
  install_all_tools
  stage_asan_build_module
  # Python never frees all its memory.
  export ASAN_OPTIONS="detect_leaks=0:handle_abort=1:log_path='$RESULTS/sanitizer'"
  export UBSAN_OPTIONS="print_stacktrace=1:abort_on_error=1:log_path='$RESULTS/sanitizer'"
  PATH=$PATH:$PWD/$VENV/bin pytest_step "$SANITIZED/bin/python" --capture=sys -m "not extended" \
    tests/py/protocols tests/py/server/test_http*.py
  local report
  for report in "$RESULTS"/sanitizer.*; do
    [[ -e $report ]] || continue
    # ASan prints this notice in each process that has a fiber, although it is told of each switch.
    grep -qv "fully support makecontext/swapcontext" "$report" || continue
    cat "$report"
    FAILED+=("sanitizer (${report#"$PWD/"})")
  done
  finish "${FAILED[@]}"
}

stage_tsan_build() { configure_and_build tsan "${THREADED_TESTS[@]}"; }
stage_tsan() { ./dev sanitize tsan; }

stage_fuzz_build() { configure_and_build asan dynakv_fuzz; }
stage_fuzz_short() { ./dev fuzz --seconds "$FUZZ_SECONDS_SHORT"; }
stage_fuzz() { ./dev fuzz; }

stage_debian_13_build() {
  ((EUID != 0)) || { PACKAGES+=(debootstrap) && cmd_setup; }
  tests/platforms.sh build
}
stage_debian_13() { tests/platforms.sh test; }

if [[ ${1:?which stage?} == --list ]]; then
  list_stages
else
  RESULTS=$PWD/build/stages/$1
  rm -rf "$RESULTS" && mkdir -p "$RESULTS"
  # A stage's result must not depend on the caller's selection of tests.
  unset GTEST_FILTER PYTEST_ADDOPTS
  cmd_setup
  "stage_${1//-/_}"
fi
