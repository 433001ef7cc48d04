# shellcheck shell=bash
# Earlier releases, installed beside this tree.

LAST_RELEASE=d9923366
# A commit never changes, so its wheel serves all checkouts.
RELEASE_WHEELS=${XDG_CACHE_HOME:-$HOME/.cache}/dynakv/wheels

# install_commit <commit>: into build/upgrade/<commit>/venv, unless it is there and can be loaded.
install_commit() {
  local folder=build/upgrade/$1 wheels attempt
  wheels=$RELEASE_WHEELS/$(git rev-parse "$1")-$(python_version "$PYTHON")
  for attempt in installed kept built; do
    if [[ $attempt == built ]]; then
      say "building $1"
      rm -rf "$wheels" "$folder/src" && mkdir -p "$folder/src"
      git archive "$1" | tar x -C "$folder/src"
      "$PYTHON" -m pip wheel -q --disable-pip-version-check --no-deps -w "$wheels" \
        "${AS_DEV_PRESET[@]}" "$folder/src" </dev/null
    fi
    if [[ $attempt != installed ]] && compgen -G "$wheels/*.whl" >/dev/null; then
      say "installing $1 beside this tree"
      "$PYTHON" -m venv --clear "$folder/venv"
      "$folder/venv/bin/pip" install -q --disable-pip-version-check \
        "$(echo "$wheels"/*.whl)[cli,test]" </dev/null
    fi
    # The wheel needs the shared libraries that it was built with.
    "$folder/venv/bin/python" -I -c 'import dynakv.cli, pytest' 2>/dev/null && return
  done
  die "the package of $1 cannot be imported"
}

cmd_upgrade() {
  ## REF  a rolling upgrade from that commit to this tree, under load, and back again
  local commit
  commit=$(git rev-parse --short "${1:?upgrade: from which commit?}^{commit}")
  cmd_setup
  install_python_package >&2
  install_commit "$commit"
  exec "$PYTHON" -m tests.upgrade "build/upgrade/$commit/venv/bin/python"
}

cmd_snapshot() {
  ## REF  record the interface and data directories of a release, for the compatibility tests
  local commit
  commit=$(git rev-parse --short "${1:?snapshot: of which commit?}^{commit}")
  cmd_setup
  install_commit "$commit"
  exec "build/upgrade/$commit/venv/bin/python" -m tests.releases "$commit"
}
