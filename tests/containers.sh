# shellcheck shell=bash
# The stages that run the image, the Compose file and the service in podman.

CONTAINERS=$PWD/build/containers

# Images and containers stay in the build folder.
prepare_podman() {
  ((EUID == 0)) || cannot_run "this stage needs root, for podman"
  unshare --mount --net true || cannot_run "this stage must create namespaces"
  PACKAGES+=(podman runc netavark aardvark-dns podman-compose iptables iproute2 debootstrap)
  cmd_setup
  mkdir -p "$CONTAINERS"
  export CONTAINERS_CONF=$CONTAINERS/containers.conf
  export CONTAINERS_STORAGE_CONF=$CONTAINERS/storage.conf
  cat >"$CONTAINERS_CONF" <<CONF
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
[engine]
runtime = "runc" # crun refuses hybrid cgroups
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
network_config_dir = "$CONTAINERS/networks"
CONF
  printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "%s"\n' \
    "$CONTAINERS/storage" "$CONTAINERS/run" >"$CONTAINERS_STORAGE_CONF"
}

# From the Debian mirror, so that no registry is needed. Its pip has this machine's settings.
import_base_image() {
  ! podman image exists debian:12 || return 0
  local root=$CONTAINERS/base
  rm -rf "$root"
  # shellcheck disable=SC2086  # it may be empty
  unshare --mount debootstrap --variant=minbase bookworm "$root" ${DEBIAN_MIRROR-} >/dev/null
  cp /etc/ssl/certs/ca-certificates.crt "$root/etc/pip.pem"
  printf '[global]\ncert = /etc/pip.pem\nindex-url = %s\n' \
    "${PIP_INDEX_URL:-https://pypi.org/simple}" >"$root/etc/pip.conf"
  tar -cC "$root" . | podman import -q - docker.io/library/debian:12 >/dev/null
  rm -r "$root"
}

# The package of the last release, as its own scripts build it.
build_released_deb() {
  [[ ! -e $CONTAINERS/$LAST_RELEASE.deb ]] || return 0
  git cat-file -e "$LAST_RELEASE^{commit}" || cannot_run "this clone lacks commit $LAST_RELEASE"
  local tree=$CONTAINERS/released
  rm -rf "$tree"
  git clone -q --no-checkout . "$tree" && git -C "$tree" checkout -q "$LAST_RELEASE"
  "$tree/dev" deb
  mv "$tree"/dist/*.deb "$CONTAINERS/$LAST_RELEASE.deb" && rm -rf "$tree"
}

stage_containers_build() {
  prepare_podman
  import_base_image
  podman build -q --layers --network host -f deploy/Containerfile -t dynakv .
  podman build -q --layers --network host -t dynakv-systemd -f - deploy <<IMAGE
FROM debian:12
RUN apt-get update && apt-get install -y --no-install-recommends systemd-sysv adduser python3
IMAGE
  build_released_deb
}

stage_containers() {
  stage_containers_build
  ! is_stale dist/*.deb || stage_deb_build
  local with_loopback='ip link set lo up && exec "$@"'
  DYNAKV_RELEASED_DEB=$CONTAINERS/$LAST_RELEASE.deb step pytest \
    unshare --net sh -c "$with_loopback" sh \
    "$PYTHON" -m pytest -q --junitxml="$RESULTS/pytest.xml" tests/packages/test_containers.py
  finish "${FAILED[@]}"
}
