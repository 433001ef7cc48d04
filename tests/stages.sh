#!/usr/bin/env bash
# The stages of ./dev test --all, which tests/stage_runner.py runs. Each is a row of the table and a
# function stage_<name>, and should take at most 30 minutes on two cores.
#
# A stage that runs tests repeats the builds that it needs. Except for the wheels and the Debian
# package, they have nothing to do unless the build folder was used for another tree in between.
set -euo pipefail
# shellcheck source=../dev
source "$(dirname "${BASH_SOURCE[0]}")/../dev"

LAST_RELEASE=424fa51f
SEEDS_IN_ALL=1100 # enough to require that every rare situation is reached
STRONG_SEEDS_IN_ALL=10000

# What the results depend on. The Python tests read most of the tree, the manual included.
SCRIPTS="dev tests/stages.sh pyproject.toml"
CORE="$SCRIPTS CMakeLists.txt cmake cpp/dynakv"
CPP="$CORE CMakePresets.json cpp tests/cpp"
PACKAGE="$CORE python"
PACKAGES_TO_SHIP="$PACKAGE packaging deploy LICENSE README.md CHANGELOG.md"
LOADS="tests/chaos tests/releases :(glob)tests/*.py"

# Name | the stages that it needs | description | its inputs, beyond those of these stages
list_stages() {
  cat <<TABLE
package            |                    | build and install the wheel | $PACKAGE
build              |                    | build the C++ libraries, tests and programs | $CPP
lint               |                    | formatting, ruff, mypy and clang-tidy | .
cpp                | build              | C++ tests |
cpp-extended       | build              | C++ suites named *Extended |
injected-bugs      | build              | the tests must find each injected bug |
seeds              | build              | $SEEDS_IN_ALL simulated clusters |
small-ring-build   |                    | build the simulator with 256 slots | $CPP
strong-seeds       | small-ring-build   | $STRONG_SEEDS_IN_ALL clusters that use strong buckets |
strong-injected-bugs | small-ring-build | those clusters must reveal each injected bug |
instructions       | build              | instruction counts against the recorded ones |
python             | package            | Python tests, except those of python-servers | .
python-servers     | package            | Python tests of administration, backups and protocols | .
python-extended    | package            | Python tests marked extended, except those of install | .
install            | package            | pip install of the wheel, the sdist and a git URL | .
wheels-build       |                    | build a wheel for each Python | $PACKAGES_TO_SHIP
wheels             | wheels-build       | run each wheel in a clean Debian root | tests/packages
deb-build          |                    | build the Debian package | $PACKAGES_TO_SHIP
deb                | deb-build          | install, upgrade and remove it | tests/packages
chaos              | package            | five processes, with faults and without | $LOADS
upgrade-build      |                    | build release $LAST_RELEASE | $SCRIPTS
upgrade            | package upgrade-build | a rolling upgrade from $LAST_RELEASE and back | $LOADS
asan-build         |                    | build the libraries with ASan and UBSan | $CPP
asan-seeds         | asan-build         | $SEEDS_IN_ASAN simulated clusters under ASan and UBSan |
asan-build-module  | asan-build         | build the Python extension with ASan and UBSan | $PACKAGE
asan-protocols     | asan-build-module  | Redis and HTTP tests against sanitized nodes | .
asan-protocols-extended | asan-build-module | those of them that are marked extended | .
asan-build-core    | asan-build         | build the domain and protocol tests with ASan and UBSan |
asan-build-tests   | asan-build-core    | build the other C++ tests with ASan and UBSan |
asan               | asan-build-tests   | C++ tests under ASan and UBSan, except the simulator's |
asan-sim           | asan-build-tests   | the simulator's tests under ASan and UBSan |
tsan-build         |                    | build the tests that use threads with TSan | $CPP
tsan               | tsan-build         | C++ tests that use threads, under TSan |
fuzz-build         |                    | build the fuzzer | $CPP
fuzz               | fuzz-build         | each fuzz target for 60 seconds |
debian-13-build    |                    | build the tests on Debian 13 | $CPP tests/platforms.sh
debian-13          | debian-13-build    | storage and node tests on Debian 13 |
conda-forge-build  |                    | build the tests with conda-forge | $CPP tests/platforms.sh
conda-forge        | conda-forge-build  | storage and node tests with conda-forge packages |
TABLE
}

cannot_run() {
  printf '%s\n' "$*"
  exit 77
}

# finish <failed step>...: prints the totals of this stage, and fails unless all passed.
finish() {
  local totals
  totals=$(print_totals "$RESULTS" "$@")
  printf '%s\n' "$totals"
  [[ $totals == *", 0 failed" && $totals != "0 passed"* ]]
}

# cpp_tests <preset> <GoogleTest filter> [ctest option...]
cpp_tests() {
  local failed=()
  CTEST_OPTIONS=("${@:3}")
  GTEST_FILTER=$2 run_ctest "$1" "$RESULTS" || grep -qs '<failure' "$RESULTS/ctest.xml" ||
    failed=(ctest)
  finish "${failed[@]}"
}

# run_pytest <python> [pytest argument...]: adds to FAILED what no test is to blame for.
FAILED=()
run_pytest() {
  local status=0
  "$1" -m pytest -q --junitxml="$RESULTS/pytest.xml" "${@:2}" || status=$?
  ((status <= 1)) && [[ -e $RESULTS/pytest.xml ]] || FAILED+=("pytest (exit status $status)")
}

install_test_tools() {
  add_test_packages
  add_example_packages
  cmd_setup
  install_promtool
  install_s3_server
}

python_tests() {
  install_test_tools
  install_python_package
  run_pytest "$PYTHON" "$@"
  finish "${FAILED[@]}"
}

stage_package() { install_python_package; }
stage_build() { configure_and_build dev; }
stage_lint() { cmd_lint; }

stage_cpp() { stage_build; cpp_tests dev '-*Extended.*' --label-exclude extended; }
stage_cpp_extended() { stage_build; cpp_tests dev '*Extended.*' --label-exclude extended; }
stage_injected_bugs() { stage_build; cpp_tests dev '*' --label-regex extended; }
stage_seeds() { stage_build; begin_simulation dev "$SEEDS_IN_ALL"; end_simulation dev; }
stage_small_ring_build() { configure_and_build small-ring dynakv_sim_run; }
simulate_strong() { ./dev sim --small-ring --strong --jobs "$JOBS" "$@"; }
stage_strong_seeds() { simulate_strong --seeds "$STRONG_SEEDS_IN_ALL"; }
stage_strong_injected_bugs() { simulate_strong --seeds "$STRONG_SEEDS_IN_ALL" --inject all; }
stage_instructions() { stage_build; count_instructions; }

SERVER_TESTS=(tests/py/{admin,backup,protocols,server})
INSTALL_TESTS=tests/py/project/test_install.py
stage_python() {
  python_tests "${PYTEST_WORKERS[@]}" -m "not extended" "${SERVER_TESTS[@]/#/--ignore=}"
}
stage_python_servers() {
  python_tests "${PYTEST_WORKERS[@]}" -m "not extended" "${SERVER_TESTS[@]}"
}
stage_python_extended() { python_tests -m extended --ignore="$INSTALL_TESTS"; }
stage_install() { python_tests -m extended "$INSTALL_TESTS"; }

need_micromamba() { command -v micromamba >/dev/null || cannot_run "this stage needs micromamba"; }

# clean_root_tests <file>
clean_root_tests() {
  ((EUID == 0)) || cannot_run "this stage needs root, for debootstrap and chroot"
  unshare --mount --net --pid --fork true || cannot_run "this stage must create namespaces"
  PACKAGES+=(debootstrap iproute2)
  cmd_setup
  run_pytest "$PYTHON" "$1"
  finish "${FAILED[@]}"
}

stage_wheels_build() { need_micromamba; ./dev wheel; }
stage_wheels() { stage_wheels_build; clean_root_tests tests/packages/test_wheels.py; }
stage_deb_build() { ./dev deb; }
stage_deb() { stage_deb_build; clean_root_tests tests/packages/test_deb.py; }

stage_chaos() { ./dev chaos; ./dev chaos --calm; }

stage_upgrade_build() {
  git cat-file -e "$LAST_RELEASE^{commit}" || cannot_run "this clone lacks commit $LAST_RELEASE"
  install_commit "$(git rev-parse --short "$LAST_RELEASE")"
}
stage_upgrade() { ./dev upgrade "$LAST_RELEASE"; }

stage_asan_build() { configure_and_build asan dynakv_node dynakv_sim_run; }
stage_asan_seeds() {
  simulate_in_asan
  build/asan/bin/dynakv_sim_run --strong --seeds "$SEEDS_IN_ASAN" --jobs "$JOBS"
}
stage_asan_build_core() { configure_and_build asan dynakv_{domain,protocol}_tests; }
stage_asan_build_tests() { configure_and_build asan dynakv_ci; }

# asan_tests [ctest option...]
asan_tests() {
  stage_asan_build_tests
  prepare_sanitizer asan
  cpp_tests asan '-*Extended.*' --label-exclude extended "$@"
}
stage_asan() { asan_tests --exclude-regex '^dynakv_sim'; }
stage_asan_sim() { asan_tests --tests-regex '^dynakv_sim'; }

# A venv with the sanitized package, which borrows all other packages from .venv. Its copy of the
# interpreter loads the ASan runtime first, and libstdc++ so that ASan finds __cxa_throw. Unlike
# LD_PRELOAD, this reaches node processes but not the clients that tests start, such as Chromium.
SANITIZED=build/asan-python/venv
stage_asan_build_module() {
  pybind11_DIR=$("$PYTHON" -m pybind11 --cmakedir) configure_and_build asan-python _core
  "$PYTHON" -m venv --clear --copies --without-pip "$SANITIZED"
  local library packages
  for library in libstdc++.so.6 "$("$CXX" -print-file-name=libasan.so)"; do
    "$VENV/bin/patchelf" --add-needed "$library" "$SANITIZED/bin/python"
  done
  packages=$(echo "$SANITIZED"/lib/python*/site-packages)
  "$PYTHON" -c 'import sys; print(*filter(None, sys.path), sep="\n")' >"$packages/tools.pth"
  cp -r python/dynakv python/pytest_dynakv "$packages"
  cp build/asan-python/_core*.so "$packages/dynakv"
}

# sanitized_protocol_tests <marker expression>: a report of any process fails the stage.
sanitized_protocol_tests() {
  install_test_tools
  stage_asan_build_module
  # Python never frees all its memory. GCC's UBSan ignores log_path beside ASan, so it aborts, and
  # ASan writes the report.
  export ASAN_OPTIONS="detect_leaks=0:handle_abort=1:log_path='$RESULTS/sanitizer'"
  export UBSAN_OPTIONS="print_stacktrace=1:abort_on_error=1:log_path='$RESULTS/sanitizer'"
  PATH=$PATH:$PWD/$VENV/bin run_pytest "$SANITIZED/bin/python" --capture=sys -m "$1" \
    tests/py/protocols tests/py/server/test_http*.py
  local report
  for report in "$RESULTS"/sanitizer.*; do
    [[ -e $report ]] || continue
    cat "$report"
    FAILED+=("sanitizer (${report#"$PWD/"})")
  done
  finish "${FAILED[@]}"
}
stage_asan_protocols() { sanitized_protocol_tests "not extended"; }
stage_asan_protocols_extended() { sanitized_protocol_tests extended; }

stage_tsan_build() { configure_and_build tsan "${THREADED_TESTS[@]}"; }
stage_tsan() { ./dev sanitize tsan; }

stage_fuzz_build() { build_fuzzer; }
stage_fuzz() { ./dev fuzz; }

stage_debian_13_build() {
  ((EUID != 0)) || { PACKAGES+=(debootstrap) && cmd_setup; }
  tests/platforms.sh --on debian-13 build
}
stage_debian_13() { tests/platforms.sh --on debian-13 test; }
stage_conda_forge_build() { tests/platforms.sh --on conda-forge build; }
stage_conda_forge() { tests/platforms.sh --on conda-forge test; }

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
