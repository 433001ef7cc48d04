# Limits Ninja to as many compilers as fit in the available memory. Other generators ignore this.
set(dynakv_compiler_mib 1800)  # the peak for the largest unit

cmake_host_system_information(RESULT dynakv_memory_mib QUERY AVAILABLE_PHYSICAL_MEMORY)
# In a container, that is the memory of the host. These files have the limit in cgroup v2 and v1.
foreach(file /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes)
  if(EXISTS ${file})
    file(STRINGS ${file} dynakv_limit REGEX "^[0-9]+$")
    if(dynakv_limit)
      math(EXPR dynakv_limit "${dynakv_limit} >> 20")
      if(dynakv_limit LESS dynakv_memory_mib)
        set(dynakv_memory_mib ${dynakv_limit})
      endif()
    endif()
  endif()
endforeach()

math(EXPR dynakv_compilers "${dynakv_memory_mib} / ${dynakv_compiler_mib}")
if(dynakv_compilers LESS 1)
  set(dynakv_compilers 1)
endif()
set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${dynakv_compilers})
set(CMAKE_JOB_POOL_COMPILE compilers)
