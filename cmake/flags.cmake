# Compiler settings. They are the same for the C++ and for the Python build, so that ccache lets
# the one reuse the objects of the other.
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)  # every library may end up in the Python module
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# A static library does not wait for those that it uses, so Ninja keeps the order of the layers.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)

# Quick is the build that takes least time: for the demo and the tests. With -O0 there is more code
# to generate, which takes longer than the few optimisations of -Og.
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Quick)
endif()
set(CMAKE_CXX_FLAGS_QUICK "-Og")
if(CMAKE_BUILD_TYPE STREQUAL Quick AND (DYNAKV_BENCH OR DYNAKV_PORTABLE))
  message(FATAL_ERROR " Benchmarks and packages need optimisation; set -DCMAKE_BUILD_TYPE=Release")
endif()
# Simulations need the optimiser, failures need line numbers; assert() stays on.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1")

# Warnings take time, and only developers and CI act on them.
if(CMAKE_BUILD_TYPE MATCHES "Quick|Release" AND NOT DYNAKV_WERROR)
  add_compile_options(-w)
else()
  add_compile_options(
    -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wextra-semi -Wcast-align
    # Designated initialisers are how we name arguments: what is left out has its default.
    -Wno-missing-field-initializers)
endif()
# Nobody replaces our functions as a library is loaded. Unless it is told so, GCC inlines none that
# other files can call into position-independent code.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
# A seed must give the same run on each platform: no unsigned char, and no fused multiply-add. The
# CRC instructions are optional only in ARMv8.0, where nearly every processor has them too.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  add_compile_options(-fsigned-char -ffp-contract=off)
  if(NOT APPLE)
    add_compile_options(-march=armv8-a+crc)
  endif()
endif()
if(WIN32)  # Windows 10, and <windows.h> without the macros that collide with our names
  add_compile_definitions(_WIN32_WINNT=0x0A00 WIN32_LEAN_AND_MEAN NOMINMAX NOGDI)
  link_libraries(ws2_32 mswsock)
endif()
if(DYNAKV_WERROR)
  add_compile_options(-Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC 12 reports these inside its own <string>, <variant> and <vector> once it inlines
  # (GCC bug 105651 and relatives): off where all were false, and never fatal.
  # -Wsubobject-linkage takes each source of a unity build for a header.
  set(dynakv_unity_flags -Wno-subobject-linkage)
  add_compile_options(-Wno-restrict -Wno-maybe-uninitialized -Wno-error=array-bounds
                      -Wno-error=stringop-overflow -Wno-error=stringop-overread)
endif()

# Several sources are compiled as one: libraries as cmake/units.cmake groups them, programs 16 at a
# time. So a name in an unnamed namespace is used once in a layer. `./dev clang` compiles each file
# by itself: there a missing include shows.
option(DYNAKV_UNITY "compile several files at once" ON)
set(CMAKE_UNITY_BUILD ${DYNAKV_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 16)

# The ring has 2^14 slots, which is part of the stored format. With 2^8, a simulated cluster costs
# far less and its keys share slots more often.
if(DYNAKV_SMALL_RING)
  add_compile_definitions(DYNAKV_SLOT_BITS=8)
else()
  add_compile_definitions(DYNAKV_SLOT_BITS=14)
endif()
if(DYNAKV_CANARIES)
  add_compile_definitions(DYNAKV_CANARIES)
endif()
if(DYNAKV_ASSERTIONS)
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
endif()
if(DYNAKV_SANITIZE)
  add_compile_options(-fsanitize=${DYNAKV_SANITIZE} -fno-sanitize-recover=all
                      -fno-omit-frame-pointer)
  if(DYNAKV_SANITIZE MATCHES "address")
    # A null pointer that is used ends the run anyway, and no cast could misalign one. These checks
    # stand at each access and cost a quarter of the build (docs/internals/execution.md).
    add_compile_options(-fno-sanitize=null,alignment)
    # The optimiser meets several times the code here, and a hundred seeds win little by it.
    add_compile_options(-O1)
  endif()
  add_link_options(-fsanitize=${DYNAKV_SANITIZE})
  if(DYNAKV_SANITIZE STREQUAL "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-tsan)  # one warning for each fence inside Asio
  endif()
endif()
if(DYNAKV_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# A program that never touches RocksDB must not load it only because an adapter is in the archive.
if(NOT APPLE AND NOT WIN32)
  add_link_options(LINKER:--as-needed)
endif()

# NOHASHDIR and BASEDIR: neither the build folder nor the place of the checkout is part of the key,
# or the two builds, and two checkouts, would share nothing. Nor is -Werror, which developers'
# builds lack: an object that one of them has cached repeats its warnings, but does not fail.
find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_NOHASHDIR=1
                                  CCACHE_IGNOREOPTIONS=-Werror
                                  CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} ${CCACHE_PROGRAM})
endif()
