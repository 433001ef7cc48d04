# shellcheck shell=bash
# ./dev test: the main tests, and the way to the release checks in tests/stages.sh.

RUNNER=() # a command in front of ctest
CTEST_OPTIONS=()
# Most tests start clusters of several processes, so more workers would only compete. A file stays
# with one worker, which starts its fixtures once.
PYTEST_WORKERS=(--numprocesses $((JOBS < 4 ? JOBS : 4)) --dist loadfile)

# run_ctest <preset> [folder]: leaves one GoogleTest report per program in the folder, by default
# build/<preset>/results. Like run_pytest, it fails only for what no test is to blame for.
run_ctest() {
  local results=${2:-$PWD/build/$1/results}
  mkdir -p "$results"
  rm -f "$results"/{dynakv_*,ctest}.xml
  GTEST_OUTPUT="xml:$results/" "${RUNNER[@]}" ctest --preset "$1" -j "$JOBS" --no-tests=error \
    "${CTEST_OPTIONS[@]}" --output-junit "$results/ctest.xml" </dev/null ||
    grep -qs '<failure' "$results/ctest.xml"
}

# print_totals <results folder> <failed step>...
print_totals() { "$PYTHON" -m tests.totals "$@"; }

# run_pytest <results folder> <python> [pytest argument...]: failed tests are in the report, so it
# fails only for what no test is to blame for. Status 5 means that no test was selected.
run_pytest() {
  local status=0 report=$1/pytest.xml
  rm -f "$report"
  timeout --foreground --kill-after=10 7200 "$2" -m pytest -q --junitxml="$report" "${@:3}" \
    </dev/null || status=$?
  [[ $status == [015] && -e $report ]] || die "pytest ended with status $status"
}

# simulate <preset> <seeds> [argument...]: fails on any violation, and when a rare situation was
# never met.
simulate() {
  local output
  if ! output=$("build/$1/bin/dynakv_sim_run" --seeds "$2" --jobs "$JOBS" "${@:3}" </dev/null); then
    printf '%s\n' "$output"
    grep -E 'violated|^replay:' <<<"$output" || true # what is printed last is read first
    return 1
  fi
  grep ' seeds/s' <<<"$output"
}

# The C++ tests and seeds of ./dev test: those that check most for their time to compile and run.
# .ci/run adds further programs. The costly suites are left to the stage cpp.
MAIN_PROGRAMS=(dynakv_{base,domain}_tests)
MAIN_SEEDS=10
COSTLY_SUITES='*Slow.*:Causality*:Ring.B32*:Planner.*:Placement.*:DeadMembers.*:SlotMovesTest.*'

# select_programs <program...>: for run_ctest.
select_programs() { CTEST_OPTIONS=(--tests-regex "^($(IFS='|' && echo "$*"))$"); }

# The packages come first, because sudo cannot ask for a password inside a stage.
run_stages() {
  [[ $1 == --list ]] || { add_test_packages && add_example_packages && add_clang_packages; }
  install_debian_packages
  exec "$(find_python)" tests/stage_runner.py tests/stages.sh "$@"
}

cmd_test() {
  ## [--fast] [--dev] [-k WORD]  the main tests; more: --all, --nightly, --stage NAME..., --stages
  case "$*" in
    --all | --nightly | "--all --again" | "--nightly --again")
      run_stages --suite "${1#--}" "${@:2}"
      ;;
    -h | --help) cmd_help && return ;;
    --stages) run_stages --list ;;
    --stage | "--stage --again") die "test: --stage needs a name; see ./dev test --stages" ;;
    "--stage "*) run_stages "${@:2}" ;;
  esac
  local fast=0 all=0 word="" preset=quick
  while (($#)); do
    case $1 in
      --fast) fast=1 ;;
      --all) all=1 ;;
      --dev) preset=dev ;;
      -k) word=${2:?-k needs a word} && shift ;;
      *) die "test: unknown argument '$1'; see ./dev help" ;;
    esac
    shift
  done
  ((!fast || !all)) || die "test: --fast and --all exclude each other"
  ((!all)) || [[ $preset != dev || -n $word ]] || die "test: --all and --dev need -k"

  # A C++ suite is extended if its name ends in that word; Python tests have markers.
  local filter="-*Extended.*:$COSTLY_SUITES" markers="not slow and not thorough and not extended"
  local targets=("${MAIN_PROGRAMS[@]}") simulates=0
  select_programs "${MAIN_PROGRAMS[@]}"
  if ((all)); then # the injected bugs are only in the dev preset
    filter="*$word*" markers="" targets=() CTEST_OPTIONS=() preset=dev
  elif [[ -n $word ]]; then
    ((fast)) || filter="-*Extended.*" markers="not thorough and not extended"
    filter="*$word*$filter" targets=(dynakv_ci) CTEST_OPTIONS=(--label-exclude extended)
  elif ((!fast)); then
    simulates=1 targets+=(dynakv_sim_run)
  fi

  if ((all)); then
    add_example_packages
    step setup install_test_tools
  else
    [[ $preset == dev ]] || need_only test test
    step setup cmd_setup
  fi
  end_if_setup_failed
  local results=$PWD/build/$preset/results
  rm -rf "$results"
  step install install_python_package "$preset"
  end_if_setup_failed

  # The Python tests often wait, so what only computes runs beside them.
  run_cpp_tests() { GTEST_FILTER=$filter run_ctest "$preset"; }
  compute() {
    configure_and_build "$preset" "${targets[@]}"
    [[ -n $word ]] || run_cpp_tests
    ((!simulates)) || simulate "$preset" "$MAIN_SEEDS"
    ((!simulates)) || simulate "$preset" "$MAIN_SEEDS" --strong
  }
  begin_step cpp-and-seeds compute
  say "Python tests"
  step pytest run_pytest "$results" "$PYTHON" "${PYTEST_WORKERS[@]}" -m "$markers" -k "$word"
  say "C++ tests and simulated clusters"
  end_step cpp-and-seeds
  [[ -z $word ]] || step ctest run_cpp_tests # some of these depend on real clocks
  print_totals "$results" "${FAILED[@]}"
}
