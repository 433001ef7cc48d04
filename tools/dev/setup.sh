# shellcheck shell=bash
# Installs what the commands of ./dev need: Debian packages, and tools in .venv.

# What the Python package and its demo need; the rest is for developers.
DEMO_EXTRAS=(cli)
DEMO_PACKAGES=(g++ cmake ninja-build ccache python3 python3-dev python3-venv
  librocksdb-dev libssl-dev libboost-dev libabsl-dev libasio-dev libcereal-dev libxxhash-dev
  libexpected-dev libspdlog-dev nlohmann-json3-dev liblua5.1-0-dev lua-bitop-dev)
EXTRAS=("${DEMO_EXTRAS[@]}" s3 kubernetes viz playground notebooks test examples docs dev)
PACKAGES=("${DEMO_PACKAGES[@]}" clang-format libgtest-dev valgrind)
CLANG_TIDY=clang-tidy-16 # version 14 cannot parse libstdc++'s ranges
CLANG_PACKAGE=clang-16
CLANG=clang++-16
SETUP_STAMP=$VENV/.setup

# as_root <command...>: sudo asks for a password only where someone can type it.
as_root() {
  if ((EUID == 0)); then
    "$@"
  elif { : </dev/tty; } 2>/dev/null; then
    sudo "$@"
  else
    sudo -n "$@"
  fi
}

install_debian_packages() {
  local missing=() package
  # Not a Debian: CMake will say what is missing.
  command -v dpkg-query >/dev/null || return 0
  # shellcheck disable=SC2016  # dpkg's variables, not ours
  local installed format='${Package} ${db:Status-Status}\n'
  installed=$(dpkg-query -W -f "$format" "${PACKAGES[@]}" 2>/dev/null) || true
  for package in "${PACKAGES[@]}"; do
    grep -qxF "$package installed" <<<"$installed" || missing+=("$package")
  done
  ((${#missing[@]})) || return 0

  ((EUID == 0)) || command -v sudo >/dev/null || die "run as root: apt-get install ${missing[*]}"
  say "installing ${missing[*]}"
  local apt=(as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq)
  local install=("${apt[@]}" install -y --no-install-recommends "${missing[@]}")
  # The package lists may be there already; only a failure makes them worth fetching.
  "${install[@]}" >/dev/null 2>&1 </dev/null || {
    "${apt[@]}" update </dev/null && "${install[@]}" >/dev/null </dev/null
  } || die "could not install packages; by hand: apt-get update && apt-get install ${missing[*]}"
}

# The tests of the alerts need promtool. Debian 12 has it only in the package of the Prometheus
# server, whose installation would start a service, so the one file is extracted into the venv.
install_promtool() {
  [[ ! -x $VENV/bin/promtool ]] && ! command -v promtool >/dev/null || return 0
  command -v apt-get >/dev/null || return 0 # those tests are skipped then
  local folder=build/promtool package=prometheus
  apt-cache show prometheus >/dev/null 2>&1 || as_root apt-get -qq update </dev/null
  if [[ -n $(apt-cache show promtool 2>/dev/null) ]]; then package=promtool; fi
  say "extracting promtool"
  rm -rf "$folder" && mkdir -p "$folder"
  local download=(env -C "$folder" apt-get -qq download "$package")
  "${download[@]}" 2>/dev/null || { as_root apt-get -qq update && "${download[@]}"; }
  dpkg-deb --fsys-tarfile "$folder"/*.deb | tar -x -C "$folder" ./usr/bin/promtool
  mv "$folder/usr/bin/promtool" "$VENV/bin"
  rm -r "$folder"
}

# The tests of backups need an S3-compatible server, and Debian has no small one. MinIO comes from
# conda-forge; without micromamba, moto's server is used, which does not check credentials.
install_s3_server() {
  [[ ! -x $VENV/bin/minio && ! -x $VENV/bin/moto_server ]] && ! command -v minio >/dev/null ||
    return 0
  local folder=$PWD/build/minio
  say "installing an S3 server"
  rm -rf "$folder"
  if command -v micromamba >/dev/null &&
    micromamba create -q -y -p "$folder" --override-channels -c conda-forge minio-server \
      >/dev/null </dev/null; then
    cp "$folder/bin/minio" "$VENV/bin"
    rm -r "$folder"
  else
    "$PYTHON" -m pip install -q --disable-pip-version-check 'moto[s3]>=5.1' flask flask-cors \
      </dev/null
  fi
}

# A node's page is looked at in a browser, its health with curl; openssl makes test certificates.
# Redis is the reference for the replies of its protocol.
add_test_packages() {
  PACKAGES+=(chromium curl libfaketime openssl redis-server redis-tools "$CLANG_TIDY")
}

# For the examples of the guides to the protocols, and the job queues of other languages.
add_example_packages() {
  PACKAGES+=(ruby-sidekiq)
  command -v npm >/dev/null || PACKAGES+=(nodejs npm)
  command -v go >/dev/null || PACKAGES+=(golang-go)
}

# Older versions lack a part of C++20.
add_clang_packages() { PACKAGES+=("$CLANG_PACKAGE" "lib${CLANG_PACKAGE/-/-rt-}-dev"); }

find_python() {
  local candidate
  for candidate in python3 /usr/bin/python3 python3.13 python3.12 python3.11; do
    if "$candidate" -c 'import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 11))' \
      2>/dev/null; then
      echo "$candidate"
      return
    fi
  done
  die "no Python 3.11 or newer with venv: apt-get install python3 python3-venv"
}

cmd_setup() {
  ## install what is missing: Debian packages, and Python tools in .venv
  exclusively setup install_missing
}

install_missing() {
  install_debian_packages
  local stamp
  stamp=$(cat pyproject.toml tools/dev/setup.sh | sha256sum)
  [[ -x $PYTHON && $(cat "$SETUP_STAMP" 2>/dev/null) == "$stamp" ]] && return
  say "preparing $VENV"
  # A venv whose interpreter is gone or too old is replaced.
  "$PYTHON" -c 'import pip' 2>/dev/null || "$(find_python)" -m venv --clear "$VENV"
  local requirements
  requirements=$("$PYTHON" - "${EXTRAS[@]}" <<'PY'
import sys, tomllib
with open("pyproject.toml", "rb") as file:
    project = tomllib.load(file)
wanted = list(project["build-system"]["requires"])
for extra in sys.argv[1:]:
    wanted += project["project"]["optional-dependencies"][extra]
print("\n".join(wanted))
PY
)
  mapfile -t requirements <<<"$requirements"
  "$PYTHON" -m pip install -q --disable-pip-version-check "${requirements[@]}" </dev/null ||
    die "pip could not install the Python tools; is a package index reachable?"
  printf '%s\n' "$stamp" >"$SETUP_STAMP"
}
