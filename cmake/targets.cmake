# Where a file lies decides what it becomes. Include root is cpp/.
#
#   cpp/dynakv/<layer>/**/*.cc       library dynakv_<layer>
#   cpp/dynakv/adapters/asio/*.cc    library dynakv_sockets, which the simulator does without; also
#                                    the folders beast and openssl
#   cpp/dynakv/adapters/system/*.cc  library dynakv_system, with the sources for this system
#   cpp/sim_run/*.cc                 program dynakv_sim_run, and library dynakv_sim_store for tests
#   cpp/sim_run/frontends/*.cc       library dynakv_sim_frontends, for that program and for tests
#   cpp/bench/*.cc                   program dynakv_bench; needs one *_main.cc
#   cpp/socket_load/socket_load.cc   program dynakv_socket_load
#   cpp/dynakv/bindings/**/*.cc      Python module dynakv._core (only with DYNAKV_PYTHON)
#   tests/cpp/<folder>/**/*.cc       one GoogleTest program dynakv_<folder>_tests per folder
#
# Programs land in <build>/bin.

set(dynakv_all_layers base domain protocol adapters sim node)

# dynakv_link(<target> <layer>...)
function(dynakv_link target)
  foreach(layer IN LISTS ARGN)
    target_link_libraries(${target} PRIVATE dynakv_${layer})
  endforeach()
endfunction()

# dynakv_omit_rocksdb(<list of sources>): in a build without RocksDB, removes those that need it.
function(dynakv_omit_rocksdb name)
  if(NOT DYNAKV_ROCKSDB)
    list(FILTER ${name} EXCLUDE REGEX
         "/adapters/rocksdb/|/(open_directory|stored_copies|bind_store)\\.cc$")
    set(${name} ${${name}} PARENT_SCOPE)
  endif()
endfunction()

# dynakv_add_layer(<layer> [USES <layer>...] [THIRD_PARTY <target>...])
function(dynakv_add_layer layer)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/dynakv/${layer}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/adapters/(asio|beast|openssl|system)/|/log\\.cc$")
  dynakv_omit_rocksdb(sources)
  if(layer STREQUAL adapters AND NOT DYNAKV_LUA)
    list(FILTER sources EXCLUDE REGEX "/adapters/lua/")
    list(APPEND sources ${PROJECT_SOURCE_DIR}/cpp/dynakv/adapters/lua/lua_disabled.cc)
  endif()
  dynakv_add_layer_library(${layer} SOURCES ${sources} ${ARGN})
endfunction()

# dynakv_add_log(<spdlog's target>): its only user is a library of its own. The portable wheel uses
# spdlog with other definitions, which would keep ccache from sharing the rest of the node layer.
function(dynakv_add_log spdlog)
  add_library(dynakv_log STATIC ${PROJECT_SOURCE_DIR}/cpp/dynakv/node/support/log.cc)
  target_compile_options(dynakv_log PRIVATE $<$<CONFIG:Release>:-O1>)
  target_link_libraries(dynakv_log PRIVATE dynakv_node ${spdlog})
  target_link_libraries(dynakv_node PRIVATE dynakv_log)
endfunction()

# dynakv_add_sockets([USES <layer>...] [THIRD_PARTY <target>...])
function(dynakv_add_sockets)
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/dynakv/adapters/asio/*.cc
                                      ${PROJECT_SOURCE_DIR}/cpp/dynakv/adapters/beast/*.cc
                                      ${PROJECT_SOURCE_DIR}/cpp/dynakv/adapters/openssl/*.cc)
  dynakv_add_layer_library(sockets SOURCES ${sources} ${ARGN})
  if(APPLE)  # or the loader merges our Asio with that of another module
    target_compile_definitions(dynakv_sockets PRIVATE ASIO_DISABLE_VISIBILITY)
  endif()
endfunction()

# dynakv_add_system([USES <layer>...] [THIRD_PARTY <target>...])
function(dynakv_add_system)
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/dynakv/adapters/system/*.cc)
  if(WIN32)
    list(FILTER sources EXCLUDE REGEX "_(linux|macos|posix)\\.cc$")
  elseif(APPLE)
    list(FILTER sources EXCLUDE REGEX "_(linux|windows)\\.cc$")
  else()
    list(FILTER sources EXCLUDE REGEX "_(macos|windows)\\.cc$")
  endif()
  dynakv_add_layer_library(system SOURCES ${sources} ${ARGN})
  if(WIN32)  # its headers depend on their order, and define many macros
    set_target_properties(dynakv_system PROPERTIES UNITY_BUILD OFF)
  elseif(APPLE)  # for <ucontext.h>, and all the rest beside it
    target_compile_definitions(dynakv_system PRIVATE _XOPEN_SOURCE=700 _DARWIN_C_SOURCE)
  endif()
endfunction()

function(dynakv_add_layer_library layer)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;USES;THIRD_PARTY")
  set(sources ${arg_SOURCES})
  list(TRANSFORM arg_USES PREPEND dynakv_)
  if(sources)
    add_library(dynakv_${layer} STATIC)
    dynakv_add_units(dynakv_${layer} ${sources})
    if(layer MATCHES "node|sockets")
      target_compile_options(dynakv_${layer} PRIVATE ${dynakv_unity_flags})
    endif()
    target_include_directories(dynakv_${layer} PUBLIC ${PROJECT_SOURCE_DIR}/cpp)
    target_link_libraries(dynakv_${layer} PUBLIC ${arg_USES} PRIVATE ${arg_THIRD_PARTY})
  else()  # headers only, or nothing yet
    add_library(dynakv_${layer} INTERFACE)
    target_include_directories(dynakv_${layer} INTERFACE ${PROJECT_SOURCE_DIR}/cpp)
    target_link_libraries(dynakv_${layer} INTERFACE ${arg_USES} ${arg_THIRD_PARTY})
  endif()
endfunction()

# Whatever links the base layer allocates through base/spare_blocks.h. Not under sanitizers, which
# must see each block end; and Clang before 19 does not tell the size of what it frees.
function(dynakv_wrap_new)
  if(CMAKE_SYSTEM_NAME STREQUAL "Linux" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU"
     AND CMAKE_SIZEOF_VOID_P EQUAL 8 AND NOT DYNAKV_SANITIZE)
    target_compile_definitions(dynakv_base PUBLIC DYNAKV_WRAPS_NEW)
    target_link_options(dynakv_base INTERFACE LINKER:--wrap=_Znwm,--wrap=_ZdlPvm)
  endif()
endfunction()

# dynakv_add_sim_run(USES <layer>... THIRD_PARTY <target>...)
function(dynakv_add_sim_run)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "" "USES;THIRD_PARTY")
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/sim_run/*.cc)
  list(FILTER sources EXCLUDE REGEX "_main\\.cc$")
  list(TRANSFORM arg_USES PREPEND dynakv_)
  if(DYNAKV_ROCKSDB)
    add_library(dynakv_sim_store STATIC ${sources})
    target_link_libraries(dynakv_sim_store PUBLIC ${arg_USES} PRIVATE ${arg_THIRD_PARTY})
  else()
    add_library(dynakv_sim_store INTERFACE)
  endif()
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/sim_run/frontends/*.cc)
  add_library(dynakv_sim_frontends STATIC ${sources})
  target_compile_options(dynakv_sim_frontends PRIVATE ${dynakv_unity_flags})
  target_link_libraries(dynakv_sim_frontends PUBLIC ${arg_USES} dynakv_node)
  add_executable(dynakv_sim_run ${PROJECT_SOURCE_DIR}/cpp/sim_run/sim_main.cc)
  dynakv_link(dynakv_sim_run sim_store sim_frontends)
endfunction()

# dynakv_add_bench(USES <layer>...)
function(dynakv_add_bench)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "" "USES")
  file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/bench/*.cc)
  if(sources MATCHES "_main\\.cc")
    add_executable(dynakv_bench ${sources})
    target_include_directories(dynakv_bench PRIVATE ${PROJECT_SOURCE_DIR}/cpp)
    dynakv_link(dynakv_bench ${arg_USES})
    add_executable(dynakv_socket_load ${PROJECT_SOURCE_DIR}/cpp/socket_load/socket_load.cc)
  endif()
endfunction()

# The tests' targets behind libFuzzer's main program.
function(dynakv_add_fuzzer)
  file(GLOB targets CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/cpp/fuzz/*.cc)
  list(FILTER targets EXCLUDE REGEX "_test\\.cc$")
  add_executable(dynakv_fuzz ${PROJECT_SOURCE_DIR}/cpp/fuzz/fuzz_main.cc ${targets})
  target_include_directories(dynakv_fuzz PRIVATE ${PROJECT_SOURCE_DIR})
  dynakv_link(dynakv_fuzz ${dynakv_all_layers})
  target_link_libraries(dynakv_fuzz PRIVATE GTest::gtest)
  target_link_options(dynakv_fuzz PRIVATE -fsanitize=fuzzer)
endfunction()

# Tests spend their time in the libraries; their own code is compiled faster than it is optimised.
set(DYNAKV_TEST_FLAGS $<$<NOT:$<CONFIG:Quick>>:-O1> CACHE STRING "flags for the code of the tests")
# The first replaces operator new, which no other file may see defined. The second declares
# dynakv::testing, which would hide GoogleTest's namespace from its neighbours.
set_source_files_properties(
  ${PROJECT_SOURCE_DIR}/tests/cpp/adapters/wire/wire_allocation_count.cc
  ${PROJECT_SOURCE_DIR}/tests/cpp/node/api/batch_test.cc
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# One program per folder rather than one CTest entry per test: thousands of tests start once.
# A test reads its files from DYNAKV_TESTDATA_DIR, which is tests/cpp/<folder>/testdata.
# The target dynakv_ci has the simulator, and all test programs but that of the injected bugs.
function(dynakv_add_tests)
  # Extended suites run only if the variable GTEST_FILTER selects them.
  set(run [[exec "$0" --gtest_brief=1 --gtest_filter="${GTEST_FILTER:--*Extended.*}"]])
  add_custom_target(dynakv_ci)
  add_dependencies(dynakv_ci dynakv_sim_run)
  file(GLOB folders CONFIGURE_DEPENDS LIST_DIRECTORIES true ${PROJECT_SOURCE_DIR}/tests/cpp/*)
  foreach(path IN LISTS folders)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${path}/*.cc)
    get_filename_component(folder ${path} NAME)
    if(NOT sources OR (folder STREQUAL canary AND NOT DYNAKV_CANARIES))
      continue()
    endif()
    set(layers ${dynakv_test_uses_${folder}})
    if(NOT layers)
      set(layers ${dynakv_all_layers})
    endif()
    set(target dynakv_${folder}_tests)
    add_executable(${target} ${sources})
    target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})  # "tests/cpp/..."
    target_compile_definitions(${target} PRIVATE DYNAKV_TESTDATA_DIR="${path}/testdata")
    target_compile_options(${target} PRIVATE ${DYNAKV_TEST_FLAGS}
                           $<$<BOOL:${DYNAKV_FUZZ}>:-fno-sanitize=fuzzer-no-link>)
    dynakv_link(${target} ${layers})
    target_link_libraries(${target} PRIVATE GTest::gtest_main)
    add_test(NAME ${target} COMMAND sh -c "${run}" $<TARGET_FILE:${target}>)
    set_tests_properties(${target} PROPERTIES TIMEOUT 1800)
    if(folder STREQUAL canary)
      set_tests_properties(${target} PROPERTIES LABELS extended)
    else()
      add_dependencies(dynakv_ci ${target})
    endif()
  endforeach()
  # It takes as long as all others together, so it begins first.
  set_tests_properties(dynakv_sim_tests PROPERTIES COST 1000)
endfunction()

function(dynakv_add_python_module)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cpp/dynakv/bindings/*.cc)
  dynakv_omit_rocksdb(sources)
  # Unlike the module, a library need not wait until Ninja has started the layers that it uses.
  add_library(dynakv_bindings OBJECT)
  dynakv_add_units(dynakv_bindings ${sources})
  target_compile_options(dynakv_bindings PRIVATE -fvisibility=hidden)
  target_compile_definitions(dynakv_bindings PRIVATE DYNAKV_VERSION="${PROJECT_VERSION}"
                             DYNAKV_IS_QUICK_BUILD=$<IF:$<CONFIG:Quick>,true,false>
                             DYNAKV_HAS_ROCKSDB=$<IF:$<BOOL:${DYNAKV_ROCKSDB}>,true,false>
                             DYNAKV_HAS_LUA=$<IF:$<BOOL:${DYNAKV_LUA}>,true,false>)
  target_link_libraries(dynakv_bindings PRIVATE pybind11::module)
  dynakv_link(dynakv_bindings ${dynakv_all_layers})

  if(CMAKE_CROSSCOMPILING)
    dynakv_add_foreign_module(_core)
  else()  # NO_EXTRAS: no link-time optimisation and no stripping behind our back
    pybind11_add_module(_core MODULE NO_EXTRAS)
  endif()
  dynakv_link(_core bindings)
  if(TARGET dynakv_bindings_cold)
    dynakv_link(_core bindings_cold)
  endif()
  if(NOT APPLE AND NOT WIN32)  # other extensions may bring their own RocksDB, OpenSSL or pybind11
    set(exports ${PROJECT_SOURCE_DIR}/cmake/module_exports.map)
    target_link_options(_core PRIVATE LINKER:--version-script=${exports})
    set_target_properties(_core PROPERTIES LINK_DEPENDS ${exports})
  endif()
  install(TARGETS _core DESTINATION dynakv)
  if(DYNAKV_PORTABLE)
    include(${PROJECT_SOURCE_DIR}/cmake/licences.cmake)
  endif()
endfunction()
