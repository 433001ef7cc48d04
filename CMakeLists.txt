# DynaKV: one static library per layer (see ARCHITECTURE.md), found by folder, so that a new file
# needs no entry here. The rules for names are in cmake/targets.cmake.
cmake_minimum_required(VERSION 3.23)

# pyproject.toml holds the version; this is the only other place that reads it.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS pyproject.toml)
file(STRINGS pyproject.toml dynakv_version REGEX "^version = ")
string(REGEX REPLACE "^version = \"([0-9.]+).*" "\\1" dynakv_version "${dynakv_version}")
project(dynakv VERSION ${dynakv_version} LANGUAGES CXX)

option(DYNAKV_PYTHON "build the Python extension (set by scikit-build-core)" OFF)
option(DYNAKV_PORTABLE "the Python extension is for machines that lack our libraries" OFF)
option(DYNAKV_REQUIRE_LICENCES "a portable build fails if it lacks the licence of a library" OFF)
# Only for CI: a user's compiler may be newer than ours.
option(DYNAKV_WERROR "warnings are errors" OFF)
option(DYNAKV_ASSERTIONS "check the preconditions of the standard library" OFF)
option(DYNAKV_ROCKSDB "keep data on disk, which needs Linux; otherwise only in memory" ON)
option(DYNAKV_LUA "run scripts, which needs Lua 5.1 compiled as C++" ON)
option(DYNAKV_FUZZ "build the fuzzer, which needs Clang" OFF)
option(DYNAKV_BENCH "build the benchmarks" OFF)
option(DYNAKV_CANARIES "contain the injected bugs, which only tests can enable" OFF)
option(DYNAKV_SMALL_RING "256 slots; only for the simulator" OFF)
set(DYNAKV_SANITIZE "" CACHE STRING "comma separated sanitizers, e.g. address,undefined")
if(DYNAKV_PYTHON)
  option(DYNAKV_TESTS "build the C++ tests" OFF)
else()
  option(DYNAKV_TESTS "build the C++ tests" ON)
endif()

include(cmake/flags.cmake)
include(cmake/jobs.cmake)
include(cmake/dependencies.cmake)
include(cmake/units.cmake)
include(cmake/targets.cmake)

# Who may use what. tests/py/project/test_tidy.py holds the same table for includes, because with one
# include root the compiler would not notice an include that points upwards.
#
# Ninja starts the layers in this order. The largest come first, so that none compiles alone at the
# end.
dynakv_add_layer(protocol USES base domain)
dynakv_add_layer(node USES base domain protocol adapters sockets
                 THIRD_PARTY dynakv_asio Threads::Threads)
if(DYNAKV_PYTHON)
  dynakv_add_python_module()
endif()
dynakv_add_layer(adapters USES base domain protocol system
                 THIRD_PARTY dynakv_rocksdb dynakv_cereal dynakv_lua Threads::Threads)
dynakv_add_layer(sim USES base domain protocol adapters)
dynakv_add_sockets(USES base domain protocol system
                   THIRD_PARTY dynakv_asio dynakv_beast OpenSSL::SSL Threads::Threads)
dynakv_add_layer(domain USES base)
dynakv_add_system(USES base THIRD_PARTY Threads::Threads)
dynakv_add_log(${dynakv_spdlog})
dynakv_add_layer(base THIRD_PARTY dynakv_abseil dynakv_boost dynakv_expected dynakv_xxhash)
# With -Og, GCC cannot inline what xxHash 0.8.3 requires it to.
target_compile_options(dynakv_base PRIVATE $<$<CONFIG:Quick>:-O2>)
dynakv_wrap_new()
if(NOT DYNAKV_ROCKSDB)
  target_compile_definitions(dynakv_node PUBLIC DYNAKV_WITHOUT_ROCKSDB)
endif()

if(DYNAKV_TESTS OR NOT DYNAKV_PYTHON)
  dynakv_add_sim_run(USES base domain protocol adapters sim
                     THIRD_PARTY dynakv_rocksdb Threads::Threads)
endif()

if(DYNAKV_BENCH AND NOT DYNAKV_PYTHON)
  dynakv_add_bench(USES base domain protocol adapters sim node)
endif()

if(DYNAKV_FUZZ AND NOT DYNAKV_PYTHON)
  dynakv_add_fuzzer()
endif()

if(DYNAKV_TESTS)
  enable_testing()
  # What a test folder links; a folder that is not named here links everything.
  set(dynakv_test_uses_base base)
  set(dynakv_test_uses_domain base domain)
  set(dynakv_test_uses_protocol base domain protocol adapters)  # for the memory store
  set(dynakv_test_uses_adapters base domain protocol adapters sim)  # store contract suite
  set(dynakv_test_uses_sim base domain protocol adapters sim)
  set(dynakv_test_uses_sim_run base domain protocol adapters sim sim_store sim_frontends)
  set(dynakv_test_uses_canary ${dynakv_all_layers} sim_frontends)
  set(dynakv_test_uses_node base domain protocol adapters node)
  dynakv_add_tests()
endif()
