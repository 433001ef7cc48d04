# shellcheck shell=bash
# ./dev test: what CI runs, and the way to the release checks in tests/stages.sh.

RUNNER=() # a command in front of ctest
CTEST_OPTIONS=()
# Most tests start clusters of several processes, so more workers would only compete. A file stays
# with one worker, which starts its fixtures once.
PYTEST_WORKERS=(--numprocesses $((JOBS < 4 ? JOBS : 4)) --dist loadfile)

# run_ctest <preset> [folder]: leaves one GoogleTest report per program in the folder, by default
# build/<preset>/results.
run_ctest() {
  local results=${2:-$PWD/build/$1/results}
  mkdir -p "$results"
  rm -f "$results"/{dynakv_*,ctest}.xml
  GTEST_OUTPUT="xml:$results/" "${RUNNER[@]}" ctest --preset "$1" -j "$JOBS" --no-tests=ignore \
    "${CTEST_OPTIONS[@]}" --output-junit "$results/ctest.xml" </dev/null
}

# print_totals <results folder> <failed step>...
print_totals() { "$PYTHON" -m tests.totals "$@"; }

SEEDS_IN_TEST=40

# begin_simulation <preset> <seeds>: in what other steps leave of the processors.
begin_simulation() {
  mkdir -p "build/$1/results"
  nice -n 19 "build/$1/bin/dynakv_sim_run" --seeds "$2" --jobs "$JOBS" \
    </dev/null >"build/$1/results/sim.txt" &
  simulation=$!
  trap 'kill "$simulation" 2>/dev/null || true' EXIT
}

# end_simulation <preset>: fails on any violation, and when a rare situation was never met.
end_simulation() {
  local output=build/$1/results/sim.txt status=0
  wait "$simulation" || status=$?
  trap - EXIT
  if ((status == 0)); then grep ' seeds/s' "$output"; else cat "$output"; fi
  return "$status"
}

# The packages come first, because sudo cannot ask for a password inside a stage.
run_stages() {
  [[ $1 == --list ]] || { add_test_packages && add_example_packages && add_clang_packages; }
  install_debian_packages
  exec "$(find_python)" tests/stage_runner.py tests/stages.sh "$@"
}

cmd_test() {
  ## [--fast] [-k WORD]  the checks of CI; --all, --nightly, --stage NAME..., --stages: the others
  case "$*" in
    --all | --nightly | "--all --again" | "--nightly --again")
      run_stages --suite "${1#--}" "${@:2}"
      ;;
    --stages) run_stages --list ;;
    --stage | "--stage --again") die "test: --stage needs a name; see ./dev test --stages" ;;
    "--stage "*) run_stages "${@:2}" ;;
  esac
  local fast=0 all=0 word="" failed=()
  while (($#)); do
    case $1 in
      --fast) fast=1 ;;
      --all) all=1 ;;
      -k) word=${2:?-k needs a word} && shift ;;
      *) die "test: unknown argument '$1'; see ./dev help" ;;
    esac
    shift
  done

  # A C++ suite is slow or extended if its name ends in that word; Python tests have markers.
  local filter="*${word:+$word*}" pytest=() pytest_seconds=2400
  local targets=(dynakv_ci)
  ((!fast || !all)) || die "test: --fast and --all exclude each other"
  if ((all)); then # with -k: the tests of that word, including extended ones
    pytest_seconds=7200 targets=()
  else
    filter+="-*Extended.*"
    pytest=(-m "not thorough and not extended")
    CTEST_OPTIONS=(--label-exclude extended)
  fi
  if ((fast)); then
    filter+=":*Slow.*"
    pytest=(-m "not slow and not thorough and not extended")
  fi
  [[ -z $word ]] || pytest+=(-k "$word")

  # Every step runs, whatever the one before said. Subshells keep "set -e" alive inside.
  step() {
    local name=$1 status=0
    shift
    set +e
    (set -e; "$@")
    status=$?
    set -e
    ((status == 0)) || failed+=("$name")
  }
  local -A background=()
  trap 'for job in "${background[@]}"; do kill -- "-$job" 2>/dev/null || true; done' EXIT
  mkdir -p build/dev/results
  begin_step() {
    set -m # a process group, so that the trap ends the step's children too
    (
      renice -n 19 -p "$BASHPID" >/dev/null || true
      "${@:2}"
    ) &>"build/dev/results/$1.txt" </dev/null &
    background[$1]=$!
    set +m
  }
  end_step() {
    wait "${background[$1]}" || failed+=("$1")
    unset "background[$1]"
    cat "build/dev/results/$1.txt"
  }

  add_test_packages
  ((!all)) || add_example_packages
  step setup exclusively setup install_debian_packages
  # pip uses one core. The wheel later takes these objects from ccache.
  ((${#failed[@]})) || begin_step libraries configure_and_build dev dynakv_sim_run
  ((${#failed[@]})) || step setup cmd_setup
  if ((${#failed[@]})); then # nothing can run without it
    printf 'failed steps: setup\n0 passed, 1 failed\n'
    return 1
  fi
  step promtool install_promtool
  step "S3 server" install_s3_server
  end_step libraries
  say "Python package"
  step install install_python_package

  # The Python tests mostly wait, so the C++ tests are compiled and the linters run beside them.
  begin_step build configure_and_build dev "${targets[@]}"
  [[ -n $word ]] || begin_step lint lint --quick
  say "Python tests"
  local status=0 report=build/dev/results/pytest.xml
  rm -f "$report"
  timeout --foreground --kill-after=10 "$pytest_seconds" \
    "$PYTHON" -m pytest -q --junitxml="$report" "${PYTEST_WORKERS[@]}" "${pytest[@]}" </dev/null ||
    status=$?
  # 1: tests failed, they are in the report; 5: -k or --fast left none.
  [[ $status =~ ^[015]$ ]] || failed+=("pytest (exit status $status)")
  end_step build
  [[ -n $word ]] || { say "lint" && end_step lint; }
  trap - EXIT

  local simulates=0
  ((fast)) || [[ -n $word ]] || simulates=1
  ((!simulates)) || begin_simulation dev "$SEEDS_IN_TEST"
  say "C++ tests"
  # Test failures are in the reports; print_totals counts them.
  GTEST_FILTER=$filter run_ctest dev || true
  if ((simulates)); then
    say "simulated clusters"
    end_simulation dev || failed+=("simulation (build/dev/results/sim.txt)")
  fi

  # What is printed last is read first.
  [[ ${failed[*]} != *simulation* ]] ||
    grep -hsE 'violated|^replay:' build/dev/results/sim.txt || true
  local totals
  totals=$(print_totals build/dev/results "${failed[@]}")
  printf '%s\n' "$totals"
  [[ $totals == *", 0 failed" ]]
}
