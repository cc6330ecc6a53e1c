# What leaders do unasked: functions first, then with whole shards.
foreach(what roster places planner planner_spare outlook asked move_item
    move_pages objection space)
  coat_unit_test(unit_node_core_jobs_${what} SOURCES test_${what}.c
    LIBS coat_core)
endforeach()
foreach(what reaper leaving quota tenancy spread admit leaders members facts
    controller verify mover recover restore users reclaimer)
  coat_unit_test(unit_node_core_jobs_${what} SOURCES test_${what}.c
    LIBS coat_sim)
endforeach()

# Groups that come and go.
coat_unit_test(unit_node_core_jobs_groups SOURCES test_groups.c
  LIBS coat_core)
coat_unit_test(unit_node_core_jobs_group_life SOURCES test_group_life.c
  LIBS coat_sim)

# What is around them is left out: the test stands for it.
set(jobs ${CMAKE_SOURCE_DIR}/node/core/jobs)
coat_unit_test(unit_node_core_jobs_jobs SOURCES test_jobs.c
  ${jobs}/jobs.c ${jobs}/reaper.c ${jobs}/leaving.c ${jobs}/quota.c
  ${jobs}/tenancy.c ${jobs}/spread.c ${CMAKE_SOURCE_DIR}/node/core/effects.c
  LIBS coat_machine coat_proto)

# For people: ninja planner_bench (see tests/bench/README.md).
add_executable(planner_bench EXCLUDE_FROM_ALL
  ${CMAKE_SOURCE_DIR}/tests/bench/planner_bench.c)
target_link_libraries(planner_bench PRIVATE coat_core)
