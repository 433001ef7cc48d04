#!/usr/bin/env bash
# Builds a Debian package into dist/, for the Debian release of this machine. Run it as ./dev deb.
#
# Debian's Typer and Boto3 are too old, so the package contains a virtual environment with the wheel
# and its extras. Only the interpreter and the C and C++ runtime libraries come from Debian.
set -euo pipefail
wheel=${1:+$(realpath -e "$1")}
# shellcheck source=../dev
source "$(dirname "${BASH_SOURCE[0]}")/../dev"
umask 022

TREE=$PWD/build/deb
PREFIX=/usr/lib/dynakv
BUNDLED_EXTRAS=cli,s3,redis

install_environment() {
  local python=$TREE$PREFIX/bin/python
  "/usr/bin/python$python_version" -m venv --without-pip "$TREE$PREFIX"
  "$PYTHON" -m pip --python "$python" install -q --disable-pip-version-check --no-compile \
    --only-binary :all: "${wheel}[$BUNDLED_EXTRAS]" </dev/null
  # The scripts and these records contain paths of the build machine.
  find "$TREE$PREFIX/bin" -type f -delete
  find "$TREE$PREFIX" -name direct_url.json -delete
  sed -i '/^command = /d' "$TREE$PREFIX/pyvenv.cfg"
  # The service cannot write bytecode, and dpkg removes only the files that it installed.
  "$python" -m compileall -q -f --invalidation-mode checked-hash -s "$TREE" -p / "$TREE$PREFIX/lib"
  install -D packaging/debian/dynakv "$TREE/usr/bin/dynakv"
}

# install_completion <shell> <path in the package>
install_completion() {
  mkdir -p "$(dirname "$TREE/$2")"
  # Without empty lines, because zsh reads #compdef only in the first line.
  _DYNAKV_COMPLETE=source_$1 "$TREE$PREFIX/bin/python" -IBm dynakv | sed '/^$/d' >"$TREE/$2"
}

install_files() {
  local documents=$TREE/usr/share/doc/dynakv
  install -Dm644 packaging/debian/node.toml "$TREE/etc/dynakv/node.toml"
  install -Dm644 -t "$documents" packaging/debian/copyright
  install -Dm644 -t "$documents/examples" deploy/{alerts.yml,grafana.json}
  gzip -9n <CHANGELOG.md >"$documents/changelog.gz"
  # The package creates the user, so the data directory need not move to /var/lib/private.
  mkdir -p "$TREE/lib/systemd/system"
  sed -e '1,/^\[Unit\]/{/^#/d}' -e '/^# With TLS/,+1d' -e '/^DynamicUser=/d' \
    -e 's|^ExecStart=[^ ]*|ExecStart=/usr/bin/dynakv|' \
    deploy/dynakv.service >"$TREE/lib/systemd/system/dynakv.service"
  install_completion bash usr/share/bash-completion/completions/dynakv
  install_completion fish usr/share/fish/vendor_completions.d/dynakv.fish
  install_completion zsh usr/share/zsh/vendor-completions/_dynakv
  # zsh autoloads the file as the completion function, so its first call must complete too.
  echo '_dynakv_completion "$@"' >>"$TREE/usr/share/zsh/vendor-completions/_dynakv"
}

install_control_files() {
  local glibc gcc
  glibc=$(sed 's/.*manylinux_\([0-9]*\)_\([0-9]*\)_.*/\1.\2/' <<<"$wheel")
  gcc=$("$CXX" -dumpversion)
  install -D -t "$TREE/DEBIAN" packaging/debian/{postinst,prerm,postrm}
  echo /etc/dynakv/node.toml >"$TREE/DEBIAN/conffiles"
  (cd "$TREE" && find lib usr -type f -print0 | sort -z | xargs -0 md5sum) >"$TREE/DEBIAN/md5sums"
  sed -e "s/@VERSION@/$(basename "$wheel" | cut -d- -f2)/" \
    -e "s/@ARCHITECTURE@/$(dpkg --print-architecture)/" \
    -e "/^Maintainer:/c Maintainer: ${DEB_MAINTAINER:-DynaKV project}" \
    -e "s/@SIZE@/$(du -sk --apparent-size "$TREE" | cut -f1)/" \
    -e "s/@PYTHON@/$python_version/; s/@GLIBC@/$glibc/; s/@GCC@/${gcc%%.*}/" \
    packaging/debian/control >"$TREE/DEBIAN/control"
}

command -v dpkg-deb >/dev/null || die "deb: this command needs a Debian system"
cmd_setup
python_version=$(python_version /usr/bin/python3)
if [[ -z $wheel ]]; then
  packaging/wheels.sh "$python_version"
  wheel=$PWD/$(native_wheels "$python_version")
fi
[[ $wheel == *-cp${python_version/./}-manylinux_*.whl ]] ||
  die "deb: the package needs a wheel of ./dev wheel for Python $python_version"

SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH
rm -rf "$TREE" dist/dynakv_*.deb
mkdir -p dist
install_environment
install_files
install_control_files
dpkg-deb --root-owner-group -Zzstd -z9 --build "$TREE" dist >/dev/null
say "built $(echo dist/dynakv_*.deb)"
