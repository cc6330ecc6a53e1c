# Unit tests of raft/. With COAT_RAFT_ASSERTED each is built a second time,
# against libraft with its assertions and sanitizers.
function(coat_raft_test name)
  coat_unit_test(${name} SOURCES ${ARGN} LIBS coat_raft PkgConfig::RAFT)
  if(COAT_RAFT_ASSERTED)
    coat_unit_test(${name}_asserted SOURCES ${ARGN} LIBS coat_raft_asserted)
    target_compile_definitions(${name}_asserted PRIVATE COAT_RAFT_ASSERTED=1)
  endif()
endfunction()

coat_raft_test(unit_raft_members test_members.c)
coat_raft_test(unit_raft_tail test_tail.c)
coat_raft_test(unit_raft_heap test_heap.c)
coat_raft_test(unit_raft_message test_message.c)
coat_raft_test(unit_raft_guard test_guard.c raw_raft.c)
coat_raft_test(unit_raft_guard_states test_guard_states.c raw_raft.c)
coat_raft_test(unit_raft_guard_late test_guard_late.c raw_raft.c)
foreach(part group group_effects group_start group_step group_send
    group_receive group_lead group_snapshot group_forgot group_quiesce
    group_retain group_suspect group_check group_lag)
  coat_raft_test(unit_raft_${part} test_${part}.c one.c)
endforeach()
coat_raft_test(unit_raft_group_cluster test_group_cluster.c cluster.c
  cluster_disk.c)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/wal/CMakeLists.txt)
  add_subdirectory(wal)
endif()
