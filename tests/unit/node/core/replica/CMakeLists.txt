# Unit tests of node/core/replica: one per concept, then within whole clusters.
foreach(what proposals reads clock)
  coat_unit_test(unit_node_core_replica_${what} SOURCES test_${what}.c
    LIBS coat_core)
endforeach()
coat_unit_test(unit_node_core_replica_journal SOURCES test_journal.c
  ${CMAKE_SOURCE_DIR}/tests/unit/raft/wal/disk.c LIBS coat_core)
foreach(what replica apply snapshots switch damaged_sender inspect)
  coat_unit_test(unit_node_core_replica_${what} SOURCES test_${what}.c
    LIBS coat_sim)
endforeach()

# What is above replica/ is left out: a call to it does not link.
set(core ${CMAKE_SOURCE_DIR}/node/core)
coat_unit_test(unit_node_core_replica_alone SOURCES test_alone.c
  ${core}/replica/replica.c ${core}/replica/apply.c
  ${core}/replica/inspect.c
  ${core}/replica/snapshots_send.c ${core}/replica/snapshots_receive.c
  ${core}/replica/proposals.c ${core}/replica/reads.c ${core}/replica/clock.c
  ${core}/replica/expect.c ${core}/effects.c ${core}/peer_item.c ${core}/peers.c
  ${core}/rounds.c ${core}/state.c
  LIBS coat_machine coat_raft coat_wal coat_proto)
