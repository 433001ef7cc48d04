# shellcheck shell=bash
# The steps of a test run. Each runs, even if an earlier one has failed; FAILED names those.

FAILED=()
declare -gA BACKGROUND=()

# step <name> <command...>: the subshell keeps "set -e" alive inside.
step() {
  local status=0
  trap 'exit 130' INT # pip and pytest catch Ctrl-C, and Bash would then continue
  set +e
  (set -e; "${@:2}")
  status=$?
  set -e
  ((status == 0)) || FAILED+=("$1")
}

# begin_step <name> <command...>: in what other steps leave of the processors.
begin_step() {
  mkdir -p build/steps
  trap 'for job in "${BACKGROUND[@]}"; do kill -- "-$job" 2>/dev/null || true; done' EXIT
  set -m # a process group, so that the trap ends the step's children too
  (
    renice -n 19 -p "$BASHPID" >/dev/null || true
    "${@:2}"
  ) &>"build/steps/$1.txt" </dev/null &
  BACKGROUND[$1]=$!
  set +m
}

# end_step <name>: waits for it, and prints its output.
end_step() {
  wait "${BACKGROUND[$1]}" || FAILED+=("$1")
  unset "BACKGROUND[$1]"
  cat "build/steps/$1.txt"
}

# Nothing can run without the set-up and the package, and there may be no Python to count with.
end_if_setup_failed() {
  ((${#FAILED[@]})) || return 0
  printf 'failed steps: %s\n0 passed, 1 failed, 0 skipped\n' "${FAILED[*]}"
  exit 1
}
