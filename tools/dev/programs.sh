# shellcheck shell=bash
# Commands that build one program and run it.

# run_program <target> [argument...]: built for speed, then run.
run_program() {
  local target=$1
  shift
  cmd_setup
  configure_and_build release "$target" >&2
  exec "build/release/bin/$target" "$@"
}

cmd_demo() {
  ## a cluster in this terminal, from the first put to a conflict
  need_only demo cli
  cmd_setup >&2
  install_for_demo >&2
  exec "$PYTHON" -m dynakv.demo "$@"
}

cmd_sim() {
  ## [argument...]  the simulator, e.g. --first 1 --seeds 100
  local preset=dev # a release build optimises the simulator less
  [[ " $* " != *" --small-ring "* ]] || preset=small-ring
  need_only sim
  cmd_setup
  configure_and_build "$preset" dynakv_sim_run >&2
  exec "build/$preset/bin/dynakv_sim_run" "$@"
}

cmd_chaos() {
  ## [--seed N] [--seconds S] [--calm]  five processes under load, killed, stopped and cut off
  cmd_setup
  install_python_package >&2
  exec "$PYTHON" -m tests.chaos "$@"
}

cmd_soak() {
  ## a gigabyte under load, through restarts, an outage, a wipe, moves and a restore
  run_stages soak --again
}

cmd_platforms() {
  ## build and run the storage and node tests on Debian 13
  exec tests/platforms.sh test
}

cmd_notebooks() {
  ## [name...]  refresh the outputs of the notebooks; HTML and pictures in build/notebooks
  cmd_setup
  install_python_package >&2
  exec "$PYTHON" notebooks/build.py "$@"
}

cmd_lab() {
  ## [argument...]  the notebooks in JupyterLab, on 127.0.0.1
  need_only lab cli lab
  cmd_setup >&2
  install_for_demo >&2
  # JupyterLab shows stored SVG only in notebooks that are signed.
  "$VENV/bin/jupyter-trust" notebooks/*.ipynb >/dev/null
  exec "$PYTHON" -m jupyterlab --ip=127.0.0.1 --allow-root --notebook-dir=notebooks "$@"
}

cmd_docs() {
  ## build the documentation as a site in build/docs/html
  cmd_setup
  install_python_package >&2
  "$PYTHON" docs/build.py && say "build/docs/html/index.html"
}
