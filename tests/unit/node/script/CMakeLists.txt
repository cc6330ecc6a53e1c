# Unit tests of node/script, and of the parts of node/machine that run scripts.
add_library(coat_lua_rig STATIC lua_rig.c)
target_link_libraries(coat_lua_rig PUBLIC coat_script coat_caller)
foreach(what interpreter sandbox builtins patterns values redis_api json msgpack
    structs shebang sha sources subscribers library)
  coat_unit_test(unit_node_script_${what} SOURCES test_${what}.c
    LIBS coat_lua_rig)
endforeach()
foreach(what script_context script_store script_run script_scan
    library_set library_store)
  coat_unit_test(unit_node_machine_calls_script_${what}
    SOURCES ../machine/calls/script/test_${what}.c LIBS coat_lua_rig)
endforeach()
