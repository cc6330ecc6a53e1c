# sim: a whole cluster in one process. coat_sim is the world, for unit tests too.
add_library(coat_sim STATIC
  course.c fail.c growth.c planted.c service.c trial.c waits.c
  checks/check.c checks/durable.c checks/history.c checks/homes.c
  checks/invariants.c checks/leases.c checks/lists.c checks/promises.c
  checks/replayed.c checks/restored.c checks/serial.c checks/shard_check.c
  checks/truth.c clients/archiver.c
  clients/asker.c clients/clients.c clients/sleeper.c
  clients/skew.c clients/users.c clients/workload.c clients/writers.c
  cluster/cluster.c cluster/cluster_copy.c cluster/cluster_digest.c
  cluster/cluster_due.c cluster/cluster_effects.c cluster/cluster_look.c
  cluster/cluster_loop.c cluster/cluster_nodes.c cluster/cluster_replicas.c
  cluster/cluster_scripts.c cluster/cluster_snapshot.c cluster/cluster_start.c
  cluster/cluster_stream.c cluster/disk.c cluster/disk_damage.c
  cluster/mem_store.c
  faults/backup.c faults/beside.c faults/faults.c faults/faults_disk.c
  faults/faults_forge.c faults/faults_loss.c faults/faults_move.c
  faults/faults_network.c faults/faults_node.c faults/faults_slots.c
  faults/outage.c faults/steward.c
  net/addresses.c net/frames.c net/network.c net/routing.c
  rows/model.c rows/row_archive.c rows/row_filter.c rows/row_id.c
  rows/row_backup.c rows/row_bank.c rows/row_cache.c rows/row_flush.c
  rows/row_collection.c rows/row_condition.c rows/row_count.c
  rows/row_evaluation.c rows/row_expiry.c rows/row_large.c rows/row_leftover.c
  rows/row_lock.c rows/row_pair.c rows/row_queue.c rows/row_scan.c
  rows/row_stream.c rows/row_tenant.c rows/row_token.c rows/row_watch.c
  rows/row_consumer.c rows/row_rename.c rows/rows.c rows/stored_calls.c
  standby/agent.c standby/blackout.c standby/bucket.c standby/cuts.c standby/loading.c
  standby/operator.c standby/readers.c standby/roles.c standby/scenario.c
  standby/shipping.c standby/world.c
  # Pure parts of the client library.
  ${root}/client/engine/order.c ${root}/client/engine/retry.c
  ${root}/client/engine/routes.c ${root}/client/stream/merge.c
  ${root}/client/stream/watch_moves.c ${root}/proto/given_up.c
  ${root}/client/agent/replay_split.c ${root}/proto/standby/standby_refusal.c
  ${root}/client/agent/follower.c ${root}/client/agent/follow/fetcher.c
  ${root}/client/agent/follow/page_sender.c
  ${root}/client/agent/follow/log_run.c ${root}/client/agent/switchover.c
  ${root}/client/agent/shipper.c ${root}/proto/op/scan_cover.c ${root}/proto/backup/restore_split.c)
target_link_libraries(coat_sim PUBLIC coat_agent coat_core coat_checker)

# For --redis and --library. As objects, these take the place of the parts of
# coat_shell, coat_rpc and libuv that do I/O: see redis/host.h.
add_library(coat_sim_redis OBJECT
  redis/app.c redis/cells.c redis/host.c redis/host_scripts.c
  redis/host_sockets.c
  redis/host_uv.c redis/nodes.c redis/reply.c redis/scenario.c
  redis/apps/caches.c redis/apps/conflicts.c redis/apps/generated.c
  redis/apps/resends.c
  redis/apps/mirrors.c
  redis/apps/flushes.c redis/apps/renames.c redis/apps/triples.c
  redis/apps/listings.c redis/apps/moments.c redis/apps/readers.c
  redis/apps/locks.c
  redis/apps/messages.c redis/apps/pipelines.c redis/apps/queues.c
  redis/apps/registers.c redis/apps/scans.c redis/apps/sentinels.c)
target_sources(coat_sim_redis PRIVATE
  library/network.c library/program.c library/scenario.c redis/host_admin.c
  library/stale_reads.c library/workloads/documents.c
  library/workloads/counters.c library/workloads/locks.c
  library/workloads/positions.c library/workloads/waiters.c
  library/workloads/queues.c library/workloads/registers.c
  library/workloads/scans.c library/workloads/snapshots.c
  library/workloads/renewals.c library/workloads/streams.c
  library/workloads/batches.c library/workloads/transactions.c
  library/workloads/moments.c library/backlog.c library/workloads/repeats.c
  library/workloads/timeouts.c library/workloads/watches.c)
target_link_libraries(coat_sim_redis PUBLIC coat_front coat_client)
target_link_options(coat_sim_redis PUBLIC
  LINKER:--wrap=clock_gettime,--wrap=descriptors_loop_init
  LINKER:--wrap=lookup_new,--wrap=tcp_connect)

set(run_sources main.c attempt.c coverage.c shrink.c)
add_executable(sim_run ${run_sources})
target_link_libraries(sim_run PRIVATE coat_sim coat_sim_redis)
# The files that mark paths are compiled again to count them (paths.h). Run CMake
# again after adding that include to a file.
if(NOT COAT_SANITIZE)
  add_library(coat_paths OBJECT)
  file(GLOB_RECURSE sources ${root}/node/*.c)
  foreach(source ${sources})
    file(STRINGS ${source} included REGEX "^#include.*/path_count.h")
    if(included)
      target_sources(coat_paths PRIVATE ${source})
    endif()
  endforeach()
  target_compile_options(coat_paths PRIVATE "${test_compile_options}"
    -include ${CMAKE_CURRENT_SOURCE_DIR}/paths.h)
  target_compile_definitions(coat_paths PUBLIC COUNTS_PATHS=1)
  target_link_libraries(coat_paths PUBLIC coat_front)
  target_link_libraries(sim_run PRIVATE coat_paths)
endif()

# The same sources again, for another build of the pure libraries.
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
target_link_libraries(coat_planted PUBLIC coat_checker coat_agent m
  PkgConfig::RAFT)
# Of the frontend and the library, only the files with planted bugs are compiled
# again. Run CMake again after adding that include to a file.
add_library(coat_front_planted OBJECT EXCLUDE_FROM_ALL)
get_target_property(sources coat_front SOURCES)
list(FILTER sources INCLUDE REGEX "^front/redis/")
list(TRANSFORM sources PREPEND ${root}/node/)
get_target_property(library_sources coat_client SOURCES)
list(TRANSFORM library_sources PREPEND ${root}/client/)
list(REMOVE_ITEM library_sources ${again_sources})
foreach(source ${sources} ${library_sources})
  file(STRINGS ${source} included REGEX "^#include.*/planted.h")
  if(included)
    target_sources(coat_front_planted PRIVATE ${source})
  endif()
endforeach()
target_compile_definitions(coat_front_planted PRIVATE COAT_PLANT=1)
target_link_libraries(coat_front_planted PUBLIC coat_front coat_client)
# Link all of it, or a file of coat_proto could pull in that library's copy of
# a source, which has no planted bugs.
set(all_planted -Wl,--whole-archive coat_planted -Wl,--no-whole-archive
  coat_front_planted coat_sim_redis)
add_executable(sim_planted EXCLUDE_FROM_ALL ${run_sources})
target_link_libraries(sim_planted PRIVATE ${all_planted})
add_executable(sim_table EXCLUDE_FROM_ALL table.c unit_row.c attempt.c)
target_link_libraries(sim_table PRIVATE ${all_planted})
# Unit tests that show what no simulated cluster can.
function(planted_tests)
  cmake_parse_arguments(A "" "" "WITH;LIBS" ${ARGN})
  list(TRANSFORM A_WITH PREPEND ${root}/)
  if(NOT A_LIBS)
    set(A_LIBS coat_planted)
  endif()
  foreach(test ${A_UNPARSED_ARGUMENTS})
    cmake_path(GET test FILENAME name)
    cmake_path(GET test PARENT_PATH folder)
    add_executable(planted_${name} EXCLUDE_FROM_ALL unit_with_plant.c
      ${root}/tests/unit/${folder}/test_${name}.c ${A_WITH})
    target_link_libraries(planted_${name} PRIVATE test_runner ${A_LIBS})
    add_dependencies(sim_table planted_${name})
  endforeach()
endfunction()
planted_tests(
  client/engine/order node/core/backup_barrier node/core/control/group_life
  node/core/history/cut_hold node/machine/history/cut_log
  node/core/history/trimmer node/machine/history/image_read
  node/core/jobs/members node/core/jobs/members_next node/core/jobs/recover
  node/core/jobs/spread node/core/jobs/tenancy node/core/jobs/verify
  node/core/order/wait_slot node/core/peer/hello node/core/peer/quiesce
  node/core/peer/lease node/core/peer/failover
  node/core/placement node/core/replica/snapshots node/core/request/blocked
  node/core/request/forward/forward_term node/machine/history/leader_ids
  node/core/request/read/read_queue node/core/request/forward/slot_hints
  node/core/request/read/readpath node/core/request/replies
  node/core/request/script/script_queue node/core/request/read/snapshot_reads
  node/core/watch/stream_reads node/machine/history/event_log
  node/machine/move/move_storm
  node/machine/ops/machine_map node/machine/ops/machine_sweep
  node/machine/history/replay
  node/machine/scan_run node/machine/state/reclaim node/machine/state/sessions
  node/machine/state/locks node/machine/view)
planted_tests(node/core/control/raise node/core/control/resizing)
planted_tests(node/core/order/write_bursts LIBS ${all_planted})
planted_tests(node/front/redis/retry_order WITH node/front/redis/retry_order.c
  LIBS coat_front coat_planted)
target_link_options(planted_retry_order PRIVATE
  -Wl,--wrap=redis_submit,--wrap=conn_closing
  -Wl,--wrap=conn_pending,--wrap=conn_set_pending)
planted_tests(client/agent/shipper client/agent/follower proto/given_up)
planted_tests(node/core/standby/role_driver node/machine/standby/role_log)
planted_tests(
  node/shell/turns
  WITH node/shell/turns.c)
planted_tests(
  node/machine/ops/machine_call node/machine/ops/machine_round
  node/core/txn/participant node/core/txn/pass_time node/core/txn/short_round
  node/machine/txn/remote node/core/txn/round_cut node/core/txn/lanes
  node/core/txn/flusher node/core/txn/receipts node/core/unlogged
  node/core/order/recount node/core/replica/replay_work
  node/machine/history/images node/machine/history/images_record
  node/machine/standby/gate node/machine/standby/read_only
  node/core/standby/demotion
  node/core/standby/open_reads node/machine/standby/replay_page
  WITH tests/unit/node/machine/calls/caller.c)
planted_tests(
  raft/group raft/group_forgot raft/group_receive raft/group_send
  raft/guard_states
  WITH tests/unit/raft/one.c tests/unit/raft/raw_raft.c)
planted_tests(
  raft/wal/recovery_unread
  WITH tests/unit/raft/wal/disk.c tests/unit/raft/wal/story.c)
target_link_libraries(planted_turns PRIVATE PkgConfig::LIBUV)

# One with a libraft that has its assertions and sanitizers (raft/README.md).
if(COAT_RAFT_ASSERTED)
  add_executable(sim_run_asserted EXCLUDE_FROM_ALL ${run_sources})
  # These come first, because coat_sim brings the ordinary libraries along.
  target_link_libraries(sim_run_asserted PRIVATE -Wl,--whole-archive
    coat_raft_asserted -Wl,--no-whole-archive
    ${COAT_RAFT_ASSERTED}/lib/libraft.a coat_sim coat_sim_redis)
endif()

# Under sanitizers these would take many minutes and show nothing more.
if(NOT COAT_SANITIZE)
  # A fixed sample for every run: two seeds of each kind of trial.
  function(sim_sample name)
    coat_test(sim_sample_${name} sim sim_run --seeds 2 ${ARGN})
  endfunction()
  sim_sample(storms --seed 1)
  sim_sample(moves --seed 3 --moves)
  sim_sample(slots --seed 5 --slots)
  sim_sample(groups --seed 7 --regroup)
  sim_sample(types --seed 9 --types)
  sim_sample(users --seed 11 --users 300)
  sim_sample(failing_stores --seed 13 --reads-stall --writes-fail)
  sim_sample(across --seed 15 --across)
  sim_sample(eviction --seed 17 --evict)
  sim_sample(streams --seed 1 --streams --seeds 1)
  sim_sample(archive --seed 1 --archive --seeds 1)
  sim_sample(standby --seed 17 --standby --seeds 1)
  sim_sample(redis --seed 0 --redis --seeds 27) # each workload in three trials
  # These two run in CI, and must take every path of paths.h.
  sim_sample(redis_more --seed 820 --redis --seeds 150 --paths)
  sim_sample(across_paths --seed 34 --across --seeds 21 --rounds 1 --paths)
  sim_sample(redis_flushes --seed 972 --redis --seeds 7)
  sim_sample(redis_mirrors --seed 784 --redis --seeds 3)
  sim_sample(redis_listings --seed 900 --redis --seeds 3)
  sim_sample(redis_locks --seed 800 --redis --seeds 11)
  sim_sample(redis_moments --seed 883 --redis --seeds 3)
  sim_sample(library --seed 0 --library --seeds 11) # each workload
  sim_sample(library_more --seed 9 --library --seeds 63) # in CI
  sim_sample(addresses --seed 19 --addresses)
  sim_sample(retention --seed 21 --retain --moves)
  sim_sample(service --seed 0 --service all --seeds 13) # each row once

  add_executable(sim_matrix matrix/cell.c matrix/clients.c matrix/matrix.c)
  target_link_libraries(sim_matrix PRIVATE coat_sim coat_sim_redis)
  target_link_options(sim_matrix PRIVATE LINKER:--wrap=sim_evaluated)
  coat_test(sim_sample_matrix sim sim_matrix) # in CI

  # For tests/run --full. tests/full/jobs.py adds the planted bugs.
  include(ProcessorCount)
  ProcessorCount(processors)
  add_test(NAME sim_service COMMAND sim_run --service all --seed 13 --seeds 390
    --jobs ${processors})
  add_test(NAME sim_retention COMMAND sim_run --retain --seed 23 --seeds 100
    --jobs ${processors})
  add_test(NAME sim_archive COMMAND sim_run --archive --seed 2 --seeds 60
    --jobs ${processors})
  add_test(NAME sim_standby COMMAND sim_run --standby --seed 18 --seeds 70
    --jobs ${processors})
  add_test(NAME sim_matrix COMMAND sim_matrix .)
  # What has failed once.
  add_test(NAME sim_kept COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kept
    $<TARGET_FILE:sim_run> ${CMAKE_CURRENT_SOURCE_DIR}/kept.txt)
  # Two runs of one seed must do the same; with --long both compilers, too.
  add_test(NAME sim_hashes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/hashes
    $<TARGET_FILE:sim_run>)
  set_tests_properties(sim_kept sim_hashes sim_service sim_retention sim_archive
    sim_standby sim_matrix PROPERTIES TIMEOUT 3600 LABELS full RUN_SERIAL ON)
endif()
