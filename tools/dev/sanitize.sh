# shellcheck shell=bash
# Sanitizers, the fuzzer, and the comparison of compilers.

SEEDS_IN_ASAN=25
SEEDS_IN_CLANG=50
THREADED_TESTS=(dynakv_{base,adapters,node}_tests)

simulate_in_asan() {
  configure_and_build asan dynakv_sim_run
  export UBSAN_OPTIONS=print_stacktrace=1
  simulate asan "$SEEDS_IN_ASAN"
}

# prepare_sanitizer <preset>
prepare_sanitizer() {
  export UBSAN_OPTIONS=print_stacktrace=1
  # RocksDB is not instrumented: its own locking looks like races.
  export TSAN_OPTIONS=ignore_noninstrumented_modules=1
  TSAN_OPTIONS+=" suppressions='$PWD/tests/cpp/tsan_suppressions.txt'"
  # GCC 12's thread sanitizer cannot live with the address randomisation of newer kernels.
  if [[ $1 == tsan ]] && setarch -R true 2>/dev/null; then
    RUNNER=(setarch -R)
  fi
}

cmd_sanitize() {
  ## [asan|tsan]  the C++ tests under a sanitizer; with tsan, those that use threads
  local preset=${1:-asan} targets=()
  [[ $preset == asan || $preset == tsan ]] || die "sanitize: asan or tsan"
  if [[ $preset == tsan ]]; then
    targets=("${THREADED_TESTS[@]}")
    select_programs "${targets[@]}"
  fi
  cmd_setup
  configure_and_build "$preset" "${targets[@]}"
  prepare_sanitizer "$preset"
  GTEST_FILTER=${GTEST_FILTER:-*} step ctest run_ctest "$preset"
  [[ $preset != asan ]] || step simulation simulate_in_asan
  print_totals "build/$preset/results" "${FAILED[@]}"
}

cmd_clang() {
  ## the simulator built by Clang with libc++ must run each seed as GCC's does
  # Before version 17, libc++ cannot compare containers with <=>.
  PACKAGES+=(clang-19 libc++-19-dev libc++abi-19-dev)
  cmd_setup
  configure_and_build dev dynakv_sim_run
  say "building clang"
  local folder=build/clang
  # Clang's warnings are its own; what they find is for people to judge. Each file is compiled by
  # itself here, so that a missing include shows. Debian's C++ libraries need libstdc++.
  CXX=clang++-19 cmake -S . -B "$folder" -G Ninja -DCMAKE_BUILD_TYPE=Quick \
    -DCMAKE_CXX_FLAGS=-stdlib=libc++ -DDYNAKV_{WERROR,UNITY,ROCKSDB,LUA,TESTS}=OFF \
    --log-level=NOTICE >/dev/null </dev/null
  cmake --build "$folder" --target dynakv_sim_run -- --quiet -k 0 </dev/null
  local build
  for build in dev clang; do
    "build/$build/bin/dynakv_sim_run" --seeds "$SEEDS_IN_CLANG" --repeat-every 0 --jobs "$JOBS" \
      --no-rocksdb --verbose | grep '^seed' >"$folder/$build.txt"
  done
  diff "$folder/dev.txt" "$folder/clang.txt" || die "the compilers disagree"
  say "$SEEDS_IN_CLANG seeds have equal traces with both compilers"
}

FUZZER=build/asan/bin/dynakv_fuzz
FUZZ_INPUTS=build/fuzz/inputs

# fuzz_target <target> <seconds>: what it finds is kept, and tried first the next time.
fuzz_target() {
  local folder=$FUZZ_INPUTS/$1 status=0
  mkdir -p "$folder"
  DYNAKV_FUZZ_TARGET=$1 DYNAKV_FUZZ_SEEDS=$folder "$FUZZER" "$folder" \
    -max_total_time="$2" -max_len=65536 -timeout=20 -rss_limit_mb=4096 -verbosity=0 \
    -print_final_stats=1 -artifact_prefix="$folder-" >"$folder.txt" 2>&1 || status=1
  grep -E 'ERROR|SUMMARY|Test unit|number_of_executed' "$folder.txt" | sed "s/^/$1: /"
  return $status
}

cmd_fuzz() {
  ## [--seconds N] [target...]  looks for input that breaks what strangers reach; 60 s for each
  local seconds=60 targets
  if [[ ${1-} == --seconds ]]; then
    [[ ${2-} =~ ^[1-9][0-9]*$ ]] || die "fuzz: --seconds needs a positive whole number"
    seconds=$2
    shift 2
  fi
  configure_and_build asan dynakv_fuzz
  targets=("$@")
  # Without a target, the program names all of them.
  (($#)) || read -ra targets <<<"$("$FUZZER" 2>&1 | sed 's/.*one of://')"
  export -f fuzz_target
  export FUZZER FUZZ_INPUTS
  printf '%s\0' "${targets[@]}" |
    xargs -0 -P "$JOBS" -I {} bash -c 'fuzz_target "$@"' bash {} "$seconds" ||
    die "a target broke; its input and its log are in $FUZZ_INPUTS"
  say "nothing broke"
}
