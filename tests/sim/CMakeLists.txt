# sim: a whole cluster in one process. coat_sim is the world, for unit tests too.
set(COAT_SIM_SOURCES fail.c cluster.c cluster_loop.c cluster_effects.c cluster_start.c
  cluster_replicas.c cluster_nodes.c cluster_snapshot.c cluster_stream.c cluster_copy.c
  cluster_look.c
  cluster_due.c cluster_digest.c network.c disk.c mem_store.c faults.c faults_node.c faults_network.c
  faults_disk.c faults_forge.c faults_loss.c faults_move.c faults_slots.c beside.c backup.c disk_damage.c
  workload.c clients.c callers.c writers.c history.c check.c invariants.c lists.c durable.c
  promises.c planted.c trial.c course.c asker.c rows.c row_count.c row_condition.c row_bank.c
  row_expiry.c row_lock.c row_scan.c row_watch.c row_tenant.c row_large.c truth.c steward.c
  homes.c row_backup.c restored.c users.c model.c stored_calls.c row_collection.c row_queue.c
  row_leftover.c sleeper.c)
list(APPEND COAT_SIM_SOURCES cluster_scripts.c row_evaluation.c)
# Pure parts of the client library.
list(APPEND COAT_SIM_SOURCES ${CMAKE_SOURCE_DIR}/client/routes.c
  ${CMAKE_SOURCE_DIR}/client/retry.c ${CMAKE_SOURCE_DIR}/client/order.c
  ${CMAKE_SOURCE_DIR}/client/merge.c ${CMAKE_SOURCE_DIR}/proto/given_up.c
  ${CMAKE_SOURCE_DIR}/client/follow.c ${CMAKE_SOURCE_DIR}/proto/scan_cover.c)
add_library(coat_sim STATIC ${COAT_SIM_SOURCES})
target_link_libraries(coat_sim PUBLIC coat_core coat_checker)

add_executable(sim_run main.c attempt.c shrink.c)
target_link_libraries(sim_run PRIVATE coat_sim)

# The same sources again, in two more builds of the pure libraries.
set(again_sources)
foreach(target coat_raft coat_wal coat_machine coat_core coat_sim)
  get_target_property(sources ${target} SOURCES)
  get_target_property(dir ${target} SOURCE_DIR)
  foreach(source ${sources})
    if(NOT IS_ABSOLUTE ${source})
      set(source ${dir}/${source})
    endif()
    list(APPEND again_sources ${source})
  endforeach()
endforeach()

# One can be told to make mistakes (proto/base/planted.h): the simulator has to
# find each of them. Optimised always, as it is many seeds.
add_library(coat_planted STATIC EXCLUDE_FROM_ALL ${again_sources})
target_compile_definitions(coat_planted PUBLIC COAT_PLANT=1)
target_compile_options(coat_planted PUBLIC -O2)
target_link_libraries(coat_planted PUBLIC coat_checker coat_proto
  PkgConfig::RAFT)
add_executable(sim_planted EXCLUDE_FROM_ALL main.c attempt.c shrink.c)
target_link_libraries(sim_planted PRIVATE coat_planted)
add_executable(sim_table EXCLUDE_FROM_ALL table.c unit_row.c attempt.c)
target_link_libraries(sim_table PRIVATE coat_planted)
# Unit tests that show what no simulated cluster can.
function(planted_test folder test)
  list(TRANSFORM ARGN PREPEND ${CMAKE_SOURCE_DIR}/)
  add_executable(planted_${test} EXCLUDE_FROM_ALL unit_with_plant.c
    ${CMAKE_SOURCE_DIR}/tests/unit/${folder}/test_${test}.c ${ARGN})
  target_link_libraries(planted_${test} PRIVATE coat_planted PkgConfig::CMOCKA)
  add_dependencies(sim_table planted_${test})
endfunction()
foreach(test group group_send group_receive group_forgot guard_states)
  planted_test(raft ${test} tests/unit/raft/one.c tests/unit/raft/raw_raft.c)
endforeach()
foreach(test blocked hello hold placement replies readpath rest scan_moving
    waiting)
  planted_test(node/core ${test})
endforeach()
foreach(test spread members roster verify tenancy recover group_life)
  planted_test(node/core/jobs ${test})
endforeach()
planted_test(node/core evaluations)
planted_test(node/machine machine_call tests/unit/node/machine/calls/caller.c)
planted_test(node/core/replica snapshots)
planted_test(node/core/watch marks)
foreach(test scan_run machine_map machine_sweep sessions view move_storm reclaim)
  planted_test(node/machine ${test})
endforeach()
planted_test(raft/wal recovery_unread tests/unit/raft/wal/disk.c
  tests/unit/raft/wal/story.c)
planted_test(proto given_up)
planted_test(client order)
planted_test(node/shell turns node/shell/turns.c)
target_link_libraries(planted_turns PRIVATE PkgConfig::LIBUV)

# One with a libraft that has its assertions and sanitizers (raft/README.md).
if(COAT_RAFT_ASSERTED)
  add_library(coat_sim_asserted STATIC EXCLUDE_FROM_ALL ${again_sources})
  target_compile_options(coat_sim_asserted PUBLIC -O1
    -fsanitize=address,undefined -fno-sanitize-recover=all)
  target_link_options(coat_sim_asserted PUBLIC -fsanitize=address,undefined)
  target_include_directories(coat_sim_asserted BEFORE PUBLIC
    ${COAT_RAFT_ASSERTED}/include)
  target_link_libraries(coat_sim_asserted PUBLIC coat_checker coat_proto
    ${COAT_RAFT_ASSERTED}/lib/libraft.a)
  add_executable(sim_run_asserted EXCLUDE_FROM_ALL main.c attempt.c shrink.c)
  target_link_libraries(sim_run_asserted PRIVATE coat_sim_asserted)
endif()

# Under sanitizers these would take many minutes and show nothing more.
if(NOT COAT_SANITIZE)
  # A fixed sample for every run: two seeds of each kind of trial.
  function(sim_sample name)
    add_test(NAME sim_sample_${name} COMMAND sim_run --seeds 2 ${ARGN})
    set_tests_properties(sim_sample_${name} PROPERTIES TIMEOUT 600 LABELS sim
      COST 20)
  endfunction()
  sim_sample(storms --seed 1)
  sim_sample(moves --seed 3 --moves)
  sim_sample(slots --seed 5 --slots)
  sim_sample(groups --seed 7 --regroup)
  sim_sample(types --seed 9 --types)
  sim_sample(users --seed 11 --users 300)
  sim_sample(failing_stores --seed 13 --reads-stall --writes-fail)

  # For tests/run --full, which builds sim_table.
  include(ProcessorCount)
  ProcessorCount(processors)
  add_test(NAME sim_planted_bugs COMMAND sim_table
    ${CMAKE_CURRENT_SOURCE_DIR}/planted.txt --jobs ${processors} --quiet)
  # What has failed once.
  add_test(NAME sim_kept COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kept
    $<TARGET_FILE:sim_run> ${CMAKE_CURRENT_SOURCE_DIR}/kept.txt)
  # Two runs of one seed must do the same; with --long both compilers, too.
  add_test(NAME sim_hashes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/hashes
    $<TARGET_FILE:sim_run>)
  # No time limit: each trial has its own, and a search may take many trials.
  set_tests_properties(sim_planted_bugs sim_kept sim_hashes PROPERTIES
    TIMEOUT 0 LABELS full)
endif()
