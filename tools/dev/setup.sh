# shellcheck shell=bash
# Installs what the commands of ./dev need: Debian packages, and tools in .venv.

# What the demo and ./dev test need; the rest is for developers.
BUILD_PACKAGES=(g++ cmake ninja-build ccache python3 python3-dev python3-venv
  librocksdb-dev libssl-dev libboost-dev libabsl-dev libasio-dev libcereal-dev libxxhash-dev
  libexpected-dev libspdlog-dev nlohmann-json3-dev rapidjson-dev liblua5.1-0-dev lua-bitop-dev
  libgtest-dev)
EXTRAS=(cli s3 kubernetes viz playground notebooks test examples docs dev)
PACKAGES=("${BUILD_PACKAGES[@]}" clang-format valgrind)
SETUP_STAMP=$VENV/.setup

# need_only <name> <extra...>: for a command that needs no tool beyond the build and these extras.
need_only() { PACKAGES=("${BUILD_PACKAGES[@]}") EXTRAS=("${@:2}") SETUP_STAMP=$VENV/.setup-$1; }

# has_libc <version>: whether this is a Debian, or a relative, with at least this C library. That
# tells the age of its other packages, without package lists and under any name of the system.
has_libc() {
  local version
  # shellcheck disable=SC2016  # dpkg's variable, not ours
  version=$(dpkg-query -W -f '${Version}\n' libc6 2>/dev/null) &&
    dpkg --compare-versions "${version%%$'\n'*}" ge "$1"
}
has_usable_apt() { command -v apt-get >/dev/null && has_libc 2.36; }

# Debian 12 has Clang 14 by default, which lacks a part of C++20. Debian 13 has no Clang 16.
if has_libc 2.41; then CLANG_VERSION=19; else CLANG_VERSION=16; fi
CLANG=clang++-$CLANG_VERSION
CLANG_TIDY=clang-tidy-$CLANG_VERSION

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

# apt_get <argument...>: prints only errors, and waits while another process has one of apt's locks,
# as unattended-upgrades does on a new machine. DPkg::Lock::Timeout would cover only dpkg's lock.
apt_get() {
  local output deadline=$((SECONDS + 1200)) holder=""
  until output=$(as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -qq "$@" \
    2>&1 </dev/null); do
    if [[ $output != *"Could not get lock"* ]] || ((SECONDS > deadline)); then
      printf '%s\n' "$output" >&2
      return 1
    fi
    [[ -n $holder ]] || say "waiting for apt: ${holder:=$(grep -m1 -o '/var/.*' <<<"$output")}"
    sleep 2
  done
}

# Where apt cannot supply the build's tools and libraries, they must be there already.
check_own_packages() {
  local folder found status=0
  folder=$(mktemp -d)
  found=$(cmake -S . -B "$folder" -G Ninja 2>&1 >/dev/null </dev/null) || status=1
  rm -rf "$folder"
  ((status == 0)) || die "this system has no apt, or is older than Debian 12 and Ubuntu 24.04.
Use one of those, or install these yourself, the libraries with their headers:
  GCC 12, CMake 3.23, Ninja, Python 3.11, RocksDB 7.8 and OpenSSL 3, or newer versions;
  Boost, Abseil, Asio, cereal, xxHash, tl-expected, spdlog, nlohmann-json, RapidJSON and GoogleTest;
  Lua 5.1 compiled as C++, and LuaBitOp.
The check said:
$found"
}

install_debian_packages() {
  local missing=() package
  has_usable_apt || { check_own_packages && return; }
  # shellcheck disable=SC2016  # dpkg's variables, not ours
  local installed format='${Package} ${db:Status-Status}\n'
  installed=$(dpkg-query -W -f "$format" "${PACKAGES[@]}" 2>/dev/null) || true
  for package in "${PACKAGES[@]}"; do
    grep -qxF "$package installed" <<<"$installed" || missing+=("$package")
  done
  ((${#missing[@]})) || return 0

  ((EUID == 0)) || command -v sudo >/dev/null || die "run as root: apt-get install ${missing[*]}"
  say "installing ${missing[*]}"
  local install=(apt_get install -y --no-install-recommends "${missing[@]}")
  # The package lists may be there already; only a failure makes them worth fetching.
  "${install[@]}" 2>/dev/null || { apt_get update && "${install[@]}"; } ||
    die "could not install packages; run as root:
  dpkg --configure -a && apt-get update && apt-get install ${missing[*]}"
}

# The tests of the alerts need promtool. Debian 12 has it only in the package of the Prometheus
# server, whose installation would start a service, so the one file is extracted into the venv.
install_promtool() {
  [[ ! -x $VENV/bin/promtool ]] && ! command -v promtool >/dev/null || return 0
  has_usable_apt || return 0 # those tests are skipped then
  local folder=build/promtool package=prometheus
  apt-cache show prometheus >/dev/null 2>&1 || apt_get update
  if [[ -n $(apt-cache show promtool 2>/dev/null) ]]; then package=promtool; fi
  say "extracting promtool"
  rm -rf "$folder" && mkdir -p "$folder"
  local download=(env -C "$folder" apt-get -qq download "$package")
  "${download[@]}" 2>/dev/null || { apt_get update && "${download[@]}"; }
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
  PACKAGES+=(chromium curl libfaketime openssl redis-server redis-tools strace "$CLANG_TIDY")
}

# For the examples of the guides, the job queues of other languages, and the shop under uWSGI.
add_example_packages() {
  PACKAGES+=(ruby-sidekiq uwsgi-core uwsgi-plugin-python3)
  command -v npm >/dev/null || PACKAGES+=(nodejs npm)
  command -v go >/dev/null || PACKAGES+=(golang-go)
  command -v mvn >/dev/null || PACKAGES+=(maven)
  command -v javac >/dev/null || PACKAGES+=(default-jdk-headless)
}

add_clang_packages() { PACKAGES+=("clang-$CLANG_VERSION" "libclang-rt-$CLANG_VERSION-dev"); }

install_test_tools() {
  add_test_packages
  cmd_setup
  exclusively setup install_promtool
  exclusively setup install_s3_server
}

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
  # --no-compile: most of these modules are never imported.
  "$PYTHON" -m pip install -q --disable-pip-version-check --no-compile "${requirements[@]}" \
    </dev/null || die "pip could not install the Python tools; is a package index reachable?"
  printf '%s\n' "$stamp" >"$SETUP_STAMP"
}
