# shellcheck shell=bash
# Formatting and static checks.

cmd_lint() {
  ## formatting, ruff, mypy, clang-tidy
  PACKAGES+=("$CLANG_TIDY")
  cmd_setup
  lint
}

cpp_files() { find cpp tests/cpp \( -name '*.h' -o -name '*.cc' \) -print0; }

lint() {
  local bad=0
  cpp_files | xargs -0 -r clang-format --dry-run -Werror || bad=1
  "$PYTHON" -m ruff check --quiet . || bad=1
  "$PYTHON" -m ruff format --quiet --check . || bad=1
  "$PYTHON" -m mypy --no-error-summary || bad=1
  "$PYTHON" -m tests.clang_tidy "$CLANG_TIDY" "$@" || bad=1
  ((bad == 0)) || printf 'lint: found something; ./dev format repairs the layout\n' >&2
  return $bad
}

cmd_format() {
  ## bring all C++ and Python files into the project's layout
  cmd_setup
  cpp_files | xargs -0 -r clang-format -i
  "$PYTHON" -m ruff check --quiet --select I --fix .
  "$PYTHON" -m ruff format --quiet .
}
