# Unity builds: which sources are compiled together. A compiler spends most of its time on headers
# and on the templates that they instantiate, so a unit holds sources that share them. Sources that
# use the same messages are then also the only ones to be recompiled when one of those changes.

# Each pattern selects the sources of one unit; the first match counts. The other sources of a
# library are taken in order.
set(dynakv_units
    "/domain/layout/"
    "/protocol/(config|messages)/"
    "/protocol/(machine|routing|storage)/"
    "/protocol/(identity|membership)/"
    "/protocol/(operations|requests)/"
    "/protocol/repair/"
    "/protocol/client/"
    "/adapters/wire/"
    "/adapters/beast/"
    "/node/(support|disk)/"
    "/node/(net|server|client)/"
    "/node/(observe|http)/"
    "/node/api/"
    "/bindings/(bind_client|bind_errors|bind_results|client_handle|explain_fields|results)\\.")
set(dynakv_unit_size_max 28)

# dynakv_group(<name> <source>...): assigns the sources of one library to units.
function(dynakv_group name)
  set(left ${ARGN})
  foreach(pattern IN LISTS dynakv_units ITEMS "/")
    set(own ${left})
    list(FILTER own INCLUDE REGEX "/cpp/dynakv.*${pattern}")
    list(FILTER left EXCLUDE REGEX "/cpp/dynakv.*${pattern}")
    list(LENGTH own count)
    math(EXPR parts "(${count} + ${dynakv_unit_size_max} - 1) / ${dynakv_unit_size_max}")
    string(REGEX MATCH "^/[a-z]+/\\(?([a-z_]+)" matched "${pattern}")
    set(index 0)
    foreach(source IN LISTS own)
      math(EXPR part "${index} * ${parts} / ${count}")
      math(EXPR index "${index} + 1")
      set_property(SOURCE ${source} PROPERTY UNITY_GROUP ${name}_${CMAKE_MATCH_1}${part})
    endforeach()
  endforeach()
endfunction()
