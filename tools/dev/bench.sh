# shellcheck shell=bash
# The benchmarks, and the stores that they compare with.

count_instructions() {
  "$PYTHON" cpp/bench/instructions.py build/dev/bin/dynakv_bench "$@"
}

# Into build/bench/site, as users get it: without the checks that tests want.
install_release_package() {
  has_package_changed_since build/bench/site/dynakv/__init__.py || return 0
  make_wheel "$PYTHON" build/bench/wheel
  rm -rf build/bench/site
  "$PYTHON" -m pip install -q --disable-pip-version-check --no-deps \
    --target build/bench/site build/bench/wheel/*.whl </dev/null
}

# install_peers <benchmark>: the other stores and the load generators. Debian 12 has no Valkey.
install_peers() {
  local folder=$PWD/build/bench/servers
  if [[ ! -d $folder ]] && ! { command -v valkey-server && command -v etcd; } >/dev/null; then
    command -v micromamba >/dev/null || die "install valkey-server and etcd, or micromamba"
    micromamba create -q -y -p "$folder" --override-channels -c conda-forge valkey-server etcd \
      >/dev/null </dev/null
  fi
  if [[ $1 == client_failover ]]; then
    add_example_packages && cmd_setup
    return
  elif [[ $1 == python ]]; then
    "$PYTHON" -m pip install -q --disable-pip-version-check --upgrade --target build/bench/site \
      hiredis </dev/null
    return
  fi
  [[ $1 == feeds ]] || configure_and_build release dynakv_bench dynakv_socket_load
  [[ $1 =~ ^(peers|strong|feeds)$ ]] || return 0
  command -v go >/dev/null || die "the client of etcd needs Go: https://go.dev/dl"
  go -C cpp/bench/go_load build -o "$PWD/build/bench/go_load" .
}

# The server from Maven Central, and its driver beside the release package.
install_cassandra() {
  local folder=$PWD/build/bench/cassandra
  [[ ! -d $folder/driver ]] || return 0
  mvn -q -B -f cpp/bench/cassandra.pom -DoutputDirectory="$folder/jars" \
    org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies </dev/null
  "$PYTHON" -m pip install -q --disable-pip-version-check --target "$folder/driver" \
    'cassandra-driver>=3.29' </dev/null
}

cmd_bench() {
  ## NAME [argument...]  benchmarks; docs/benchmarks.md has their names
  local kept
  kept=build/bench/$(date -u +%Y-%m-%dT%H%M)-$(git rev-parse --short HEAD 2>/dev/null || echo none)
  mkdir -p build/bench
  case ${1-} in
    python | features | peers | protocols | failover | client_failover | strong | \
      large_data | neighbours | feeds)
      cmd_setup
      install_release_package >&2
      [[ $1 =~ ^(large_data|features|neighbours)$ ]] || install_peers "$1" >&2
      PATH=$PWD/build/bench/servers/bin:$PATH PYTHONPATH=$PWD/build/bench/site \
        "$PYTHON" "cpp/bench/$1.py" "${@:2}" | tee "$kept.$1.txt"
      ;;
    leaderless | indexes)
      PACKAGES+=(iproute2 maven openjdk-17-jre-headless)
      cmd_setup
      install_release_package >&2
      install_cassandra >&2
      PYTHONPATH=$PWD/build/bench/site:$PWD/build/bench/cassandra/driver \
        "$PYTHON" "cpp/bench/$1.py" "${@:2}" | tee "$kept.$1.txt"
      ;;
    sick_node)
      PACKAGES+=(iproute2)
      cmd_setup
      install_release_package >&2
      PYTHONPATH=$PWD/build/bench/site:$PWD unshare --net --mount --map-root-user \
        "$PYTHON" "cpp/bench/$1.py" "${@:2}" | tee "$kept.$1.txt"
      ;;
    datacenters)
      PACKAGES+=(iproute2)
      cmd_setup
      install_release_package >&2
      PYTHONPATH=$PWD/build/bench/site:$PWD \
        unshare --net --map-root-user --pid --kill-child --mount-proc \
        "$PYTHON" "cpp/bench/$1.py" "${@:2}" | tee "$kept.$1.txt"
      ;;
    large_database)
      PACKAGES+=(redis-server)
      cmd_setup
      install_release_package >&2
      PYTHONPATH=$PWD/build/bench/site "$PYTHON" "cpp/bench/$1.py" "${@:2}" | tee "$kept.$1.txt"
      ;;
    backup)
      cmd_setup
      install_s3_server >&2
      install_python_package >&2
      "$PYTHON" -m tests.backup_bench "${@:2}" | tee "$kept.$1.txt"
      ;;
    large | load)
      run_program dynakv_bench "$@" | tee "$kept.$1.txt"
      ;;
    instructions | --instructions) # of the daily build, beside the figures in the tree
      cmd_setup
      configure_and_build dev dynakv_bench
      count_instructions "${@:2}"
      ;;
    *) die "bench: no benchmark '${1-}'; docs/benchmarks.md has their names" ;;
  esac
}
