# Installs the licences of all code in a portable wheel: shared, static and header-only libraries.
# The texts are Debian's. SKBUILD_METADATA_DIR is the wheel's .dist-info.

# dynakv_install_licence(<name> <file pattern>)
function(dynakv_install_licence name pattern)
  file(GLOB found ${pattern})
  if(found)
    list(GET found 0 licence)
    file(REAL_PATH ${licence} licence)
    install(FILES ${licence} DESTINATION ${SKBUILD_METADATA_DIR}/licenses RENAME ${name}.txt)
  elseif(DYNAKV_REQUIRE_LICENCES)
    message(SEND_ERROR "The licence of ${name} is missing: no file matches ${pattern}")
  endif()
endfunction()

set(packages libssl libfmt libspdlog libasio libcereal libabsl libxxhash libexpected nlohmann-json3
             rapidjson)
if(DYNAKV_ROCKSDB)
  list(APPEND packages librocksdb libsnappy libbz2 liblz4 libzstd libgflags)
endif()
if(DYNAKV_LUA)
  list(APPEND packages liblua5 lua-bitop)
endif()
foreach(package IN LISTS packages)
  string(REPLACE liblua5 liblua5.1 folder ${package})
  dynakv_install_licence(${package} /usr/share/doc/${folder}*/copyright)
endforeach()
# libboost-dev is a metapackage, whose copyright file does not cover Boost.
dynakv_install_licence(libboost /usr/share/doc/libboost[0-9]*-dev/copyright)
dynakv_install_licence(pybind11 ${pybind11_INCLUDE_DIR}/../../pybind11-*.dist-info/licenses/LICENSE)
# Debian's files refer to these texts instead of including them.
foreach(text Apache-2.0 CC0-1.0)
  dynakv_install_licence(${text} /usr/share/common-licenses/${text})
endforeach()
