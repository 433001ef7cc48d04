# The Python of another platform, which CMake cannot run to ask it. packaging/cross.sh sets:
#
#   DYNAKV_PYTHON_INCLUDES   the folders with pybind11's and Python's headers
#   DYNAKV_PYTHON_LIBRARY    on Windows, Python's import library
#   DYNAKV_MODULE_SUFFIX     the end of an extension's file name
add_library(pybind11::module INTERFACE IMPORTED)
target_include_directories(pybind11::module INTERFACE ${DYNAKV_PYTHON_INCLUDES})
list(GET DYNAKV_PYTHON_INCLUDES 0 pybind11_INCLUDE_DIR)
if(APPLE)  # Zig's linker crashes on -bundle, and Python loads either kind
  set(CMAKE_SHARED_MODULE_CREATE_CXX_FLAGS -shared)
endif()

function(dynakv_add_foreign_module name)
  add_library(${name} MODULE)
  set_target_properties(${name} PROPERTIES PREFIX "" SUFFIX ${DYNAKV_MODULE_SUFFIX})
  target_link_libraries(${name} PRIVATE ${DYNAKV_PYTHON_LIBRARY})
  if(APPLE)  # the interpreter supplies its symbols, and OpenSSL lies beside the module
    target_link_options(${name} PRIVATE LINKER:-undefined,dynamic_lookup LINKER:-rpath,@loader_path)
  endif()
endfunction()
