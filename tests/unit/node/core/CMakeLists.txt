# Unit tests of node/core: one per concept, then whole clusters in one process.
foreach(what rounds forwards chains peer_item hello lineage effects state
    held)
  coat_unit_test(unit_node_core_${what} SOURCES test_${what}.c LIBS coat_core)
endforeach()

add_subdirectory(replica)
add_subdirectory(jobs)
add_subdirectory(watch)

# Whole clusters of real shards: tests/sim.
foreach(what shard requests propose replies sent peers inbox readpath
    shard_status shard_cluster timekeeper operations_cluster loss
    stalled_reads)
  coat_unit_test(unit_node_core_${what} SOURCES test_${what}.c
    LIBS coat_sim)
endforeach()

# The longest by far where it is sanitized: first, not last.
set_tests_properties(unit_node_core_shard_cluster PROPERTIES COST 50)

foreach(what calls_cluster scan_cluster scan_moving)
  coat_unit_test(unit_node_core_${what} SOURCES test_${what}.c LIBS coat_sim)
endforeach()

foreach(what parked large owners waiting blocked rest rejoin backlog)
  coat_unit_test(unit_node_core_${what} SOURCES test_${what}.c LIBS coat_sim)
endforeach()

# Scripts.
foreach(what evaluations evaluation_order)
  coat_unit_test(unit_node_core_${what} SOURCES test_${what}.c LIBS coat_sim)
endforeach()

coat_unit_test(unit_node_core_vitals SOURCES test_vitals.c LIBS coat_sim)

# Replicas come and go.
coat_unit_test(unit_node_core_placement SOURCES test_placement.c
  LIBS coat_core)
coat_unit_test(unit_node_core_dropping SOURCES test_dropping.c LIBS coat_sim)
coat_unit_test(unit_node_core_hold SOURCES test_hold.c LIBS coat_sim)
