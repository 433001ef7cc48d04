# Limits Ninja to as many compilers as fit in the available memory. Other generators ignore this.
set(dynakv_compiler_mib 1850)  # the mean of the peaks for the two largest units

cmake_host_system_information(RESULT dynakv_memory_mib QUERY AVAILABLE_PHYSICAL_MEMORY)
# In a container, that is the memory of the host. The limit is that of cgroup v1 or v2.
set(dynakv_limit_files /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory.max)
if(EXISTS /proc/self/cgroup)
  file(STRINGS /proc/self/cgroup dynakv_cgroup REGEX "^0::")
  string(REPLACE "0::" "/sys/fs/cgroup" dynakv_cgroup "${dynakv_cgroup}")
  list(APPEND dynakv_limit_files ${dynakv_cgroup}/memory.max)
endif()
foreach(file IN LISTS dynakv_limit_files)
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
