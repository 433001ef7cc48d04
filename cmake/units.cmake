# Unity builds: which sources are compiled together. A compiler spends most of its time on headers
# and on the templates that they instantiate, so larger units shorten a whole build, and smaller
# ones the rebuild after a change.
#
#   Quick     one unit for each layer
#   Release   two units for each layer: its HOT sources and its COLD ones
#   others    the units below, each of which holds sources that share their headers

# dynakv_unit(<name> HOT|COLD <pattern>...): the sources below cpp/dynakv whose paths begin with a
# pattern, unless an earlier unit has them. COLD: gets and puts do not spend their time there, so a
# release build compiles the unit with -O1, which takes a quarter less time.
function(dynakv_unit name temperature)
  list(JOIN ARGN "|" pattern)
  set(dynakv_units ${dynakv_units} ${name} PARENT_SCOPE)
  set(dynakv_unit_pattern_${name} "/cpp/dynakv/(${pattern})" PARENT_SCOPE)
  set(dynakv_unit_temperature_${name} ${temperature} PARENT_SCOPE)
endfunction()

dynakv_unit(planner COLD "domain/layout/(claims|dead_|hosts|layout_|next_|pla|shares|slot_)")
dynakv_unit(messages HOT protocol/config/ protocol/messages/)
dynakv_unit(storage HOT protocol/machine/ protocol/routing/ protocol/storage/)
dynakv_unit(membership COLD protocol/membership/)
dynakv_unit(requests HOT protocol/operations/ protocol/requests/)
dynakv_unit(strong HOT protocol/containers/ protocol/strong/ domain/strong/)
dynakv_unit(repair COLD protocol/repair/)
dynakv_unit(client HOT protocol/client/)
dynakv_unit(wire HOT adapters/wire/)
dynakv_unit(beast HOT adapters/beast/)
dynakv_unit(lua HOT adapters/lua/)
dynakv_unit(simulator COLD sim/)
dynakv_unit(admin COLD "node/disk/(backup|last_backup|restore|store)" "node/http/[a-z]+_page"
            "node/observe/(health_findings|metrics)" "node/support/(node_options|resources)")
dynakv_unit(loops HOT node/net/ node/server/ node/client/)
dynakv_unit(api HOT node/api/)
dynakv_unit(resp HOT node/resp/)
dynakv_unit(calls HOT
            "bindings/[a-z]+/(bind_(batch|client|errors|results)|client_|explain_|results)")
dynakv_unit(tools COLD bindings/)
dynakv_unit(rest HOT ".")

# More sources are divided evenly, which bounds the compiler's memory and the time of a rebuild.
set(dynakv_unit_size_max 32)

# dynakv_add_units(<target> <source>...): adds the sources to the target, grouped into units.
function(dynakv_add_units target)
  if(CMAKE_BUILD_TYPE STREQUAL Quick)
    target_sources(${target} PRIVATE ${ARGN})
    set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
    return()
  endif()
  set(left ${ARGN})
  set(HOT)
  set(COLD)
  foreach(unit IN LISTS dynakv_units)
    set(own ${left})
    list(FILTER own INCLUDE REGEX "${dynakv_unit_pattern_${unit}}")
    list(FILTER left EXCLUDE REGEX "${dynakv_unit_pattern_${unit}}")
    list(APPEND ${dynakv_unit_temperature_${unit}} ${own})
    list(LENGTH own count)
    math(EXPR parts "(${count} + ${dynakv_unit_size_max} - 1) / ${dynakv_unit_size_max}")
    set(index 0)
    foreach(source IN LISTS own)
      math(EXPR part "${index} * ${parts} / ${count}")
      math(EXPR index "${index} + 1")
      set(group ${unit}${part})
      if(CMAKE_BUILD_TYPE STREQUAL Release)
        set(group all)
      endif()
      set_property(SOURCE ${source} PROPERTY UNITY_GROUP ${target}_${group})
    endforeach()
  endforeach()
  target_sources(${target} PRIVATE ${HOT})
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  if(COLD)
    # A source with flags of its own would leave its unit, so these get a target of their own.
    add_library(${target}_cold OBJECT ${COLD})
    set_target_properties(${target}_cold PROPERTIES UNITY_BUILD_MODE GROUP)
    foreach(property INCLUDE_DIRECTORIES COMPILE_DEFINITIONS COMPILE_OPTIONS)
      set_property(TARGET ${target}_cold PROPERTY ${property}
                   $<TARGET_PROPERTY:${target},${property}>)
    endforeach()
    target_compile_options(${target}_cold PRIVATE $<$<CONFIG:Release>:-O1>)
    if(DYNAKV_FUZZ)  # their loops over all slots would report each comparison to the fuzzer
      target_compile_options(${target}_cold PRIVATE -fno-sanitize-coverage=trace-cmp)
    endif()
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:${target}_cold>)
  endif()
endfunction()
