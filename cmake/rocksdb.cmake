# Finds a supported RocksDB. The version comes from the header, before find_package(): old packages
# have no CMake configuration, or fail inside it, and that error would hide the cause.
file(STRINGS ${ROCKSDB_INCLUDE_DIR}/rocksdb/version.h dynakv_rocksdb
     REGEX "^#define ROCKSDB_(MAJOR|MINOR|PATCH) ")
list(TRANSFORM dynakv_rocksdb REPLACE "^[^0-9]+([0-9]+).*" "\\1")
list(JOIN dynakv_rocksdb "." dynakv_rocksdb)

# The leading spaces keep CMake from breaking the lines.
if(dynakv_rocksdb VERSION_LESS 7.8)
  message(FATAL_ERROR " RocksDB ${dynakv_rocksdb} is too old; DynaKV needs 7.8 or newer")
elseif(dynakv_rocksdb VERSION_GREATER_EQUAL 8.1 AND dynakv_rocksdb VERSION_LESS 8.5.1)
  set(dynakv_bug "can lose records of corrupt SST files in compactions (rocksdb#11782)")
  message(FATAL_ERROR " RocksDB ${dynakv_rocksdb} ${dynakv_bug}; use 7.8 to 8.0, or 8.5.1 or newer")
endif()

find_package(RocksDB REQUIRED CONFIG)
set(dynakv_compiler "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}")
message(STATUS "Building with RocksDB ${dynakv_rocksdb} and ${dynakv_compiler}")
