# Unit tests of node/machine.
foreach(what command operations view written sessions_index scan_run digest
    move move_next copy_page machine_foresee)
  coat_unit_test(unit_node_machine_${what} SOURCES test_${what}.c
    LIBS coat_machine)
endforeach()

# These step the machine against the simulator's store.
foreach(what machine machine_copy machine_needs machine_condition
    machine_write machine_number machine_expire machine_transact sessions
    expiry keyspaces machine_session machine_sweep machine_keyspace
    machine_remember machine_part parts machine_map machine_access machine_verify
    machine_move machine_recover sessions_import copy_run waste move_storm machine_import)
  coat_unit_test(unit_node_machine_${what} SOURCES test_${what}.c
    LIBS coat_sim)
endforeach()

# The life of trees.
foreach(what tree_owner reclaim machine_reclaim move_trees)
  coat_unit_test(unit_node_machine_${what} SOURCES test_${what}.c
    LIBS coat_sim)
endforeach()

# Calls, as they are typed.
add_library(coat_caller STATIC calls/caller.c)
target_link_libraries(coat_caller PUBLIC coat_machine)
function(coat_call_tests)
  foreach(what ${ARGN})
    coat_unit_test(unit_node_machine_calls_${what} SOURCES calls/test_${what}.c
      LIBS coat_caller)
  endforeach()
endfunction()
# ... applied by a machine, and looked at in its store
foreach(what desk host machine_call scout)
  coat_unit_test(unit_node_machine_${what} SOURCES test_${what}.c
    LIBS coat_caller coat_sim)
endforeach()
coat_unit_test(unit_node_machine_calls_look SOURCES calls/test_look.c
  LIBS coat_caller coat_sim)
coat_unit_test(unit_node_machine_calls_piece SOURCES calls/test_piece.c
  LIBS coat_caller coat_sim)
# ... keys and strings
coat_call_tests(number words type_key type_string lcs sort)

# ... collections; hashes, sets and lists
target_sources(coat_caller PRIVATE calls/shelf.c calls/shelf_check.c)
coat_call_tests(page pager tree packed paged collection extended type_hash
  type_set type_list type_members)

# ... sorted sets and streams
coat_call_tests(call draft run type_zset zset_range zset_combine type_stream
  stream_id)

# For people: ninja calls_bench (see tests/bench/README.md).
add_executable(calls_bench EXCLUDE_FROM_ALL
  ${CMAKE_SOURCE_DIR}/tests/bench/calls_bench.c)
target_link_libraries(calls_bench PRIVATE coat_machine coat_store)
if(COAT_JEMALLOC) # as the daemon
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(calls_bench PRIVATE PkgConfig::JEMALLOC)
endif()
