# Tests of node/machine. Those linked with coat_sim run the state machine on
# the simulator's store; coat_caller runs Redis commands given as text.
add_library(coat_caller STATIC
  calls/caller.c calls/mock_host.c calls/mock_check.c)
target_link_libraries(coat_caller PUBLIC coat_machine)

coat_unit_tests(
  machine machine_needs
  history/event_log history/event_row history/leader_ids
  history/cut_log standby/catalog standby/role_log
  history/image_read history/trim standby/gate standby/read_only
  move/copy_run move/move_cleanup move/move_storm move/move_trees
  ops/machine_access ops/machine_condition ops/machine_copy ops/machine_expire
  history/replay
  ops/machine_import ops/machine_keyspace ops/machine_map ops/machine_move
  ops/machine_number ops/machine_part ops/machine_reclaim ops/machine_recover
  ops/machine_remember ops/machine_session ops/machine_sweep
  ops/machine_transact ops/machine_verify ops/machine_write
  state/expiry state/keyspaces state/locks state/parts state/reclaim
  state/sessions state/sessions_import state/tree_owner
  LIBS coat_sim)
coat_unit_tests(
  calls/merge_sort host/spill
  calls/args calls/call calls/dispatch calls/scratch_host
  collection/collection collection/packed collection/page collection/paged
  collection/bulk collection/pager collection/tree
  collection/deadline_index collection/field_deadlines
  types/assign types/float80 types/lcs types/number types/sort types/stream_id
  types/bitmap types/geo/geo types/geo/geo_search types/geo/geohash types/hyperloglog
  types/geo/trig same_bits
  types/bloom/bloom_commands types/bloom/bloom_value
  types/stream/stream types/stream/stream_consume
  types/stream/stream_export types/stream/stream_group
  types/stream/stream_info
  types/type_hash types/type_key types/type_list types/type_members
  types/hash_fields types/type_hash_expiry
  types/type_set types/type_stream types/type_string types/type_zset
  types/string/increx types/json/json types/json/json_index
  types/pause_points
  types/zset_combine types/zset_range
  LIBS coat_caller)
coat_unit_tests(
  command digest operations paged_string pause pause_threads read_hint
  scan_listing scan_run view
  move/copy_page move/move move/move_next
  state/due_filter state/guard_record state/sessions_index state/written
  LIBS coat_machine)
coat_unit_tests(
  host/apply_host host/overlay host/page_prefetch removal types/string/string_value
  calls/piece calls/read_call collection/long_member
  ops/machine_sweep_fields types/dump/restore types/stream/stream_delete
  flat_record ops/machine_assemble history/images history/images_record
  ops/machine_call ops/machine_evict ops/machine_once ops/machine_round
  history/image_bits standby/replay_page
  transfer txn/deferred
  txn/large_operands calls/script/script_guard
  txn/predict txn/remote txn/split txn/transact txn/txn_run
  large_elements level_11
  LIBS coat_caller coat_sim)
target_link_options(unit_node_machine_large_elements PRIVATE
  -Wl,--wrap=memcpy -Wl,--wrap=memmove)
# Without coat_sim, so that old_logs/mutate has little to build.
coat_unit_tests(old_logs/replay
  WITH ${root}/tests/sim/cluster/mem_store.c LIBS coat_machine)
target_compile_definitions(unit_node_machine_old_logs_replay PRIVATE
  OLD_LOGS="${CMAKE_CURRENT_SOURCE_DIR}/old_logs")

# Only for tests/run --full, because it compiles the state machine again.
get_target_property(counted coat_machine SOURCES)
list(TRANSFORM counted PREPEND ${root}/node/machine/)
file(GLOB json_sources ${root}/proto/json/*.c)
add_library(coat_counted OBJECT EXCLUDE_FROM_ALL ${counted} ${json_sources})
target_compile_options(coat_counted PRIVATE -O1 -g0 -Wno-error
  -fsanitize-coverage=trace-pc)
target_link_libraries(coat_counted PUBLIC coat_proto)
add_executable(work_per_turn EXCLUDE_FROM_ALL work_per_turn.c)
target_link_libraries(work_per_turn PRIVATE coat_counted test_runner coat_caller
  coat_sim coat_command_docs)
add_test(NAME work_per_turn COMMAND sh -c
  "'${CMAKE_COMMAND}' --build '${CMAKE_BINARY_DIR}' --target work_per_turn >&2 \
   && '$<TARGET_FILE:work_per_turn>'")
set_tests_properties(work_per_turn PROPERTIES TIMEOUT 900 LABELS full
  RUN_SERIAL ON)

# Only for tests/run --full, because the thread sanitizer does not start on every
# kernel. It needs just these files, and so no build folder of its own.
if(NOT COAT_SANITIZE)
  add_executable(pause_under_tsan EXCLUDE_FROM_ALL test_pause_threads.c
    ${root}/node/machine/pause.c ${root}/tests/unit/runner.c)
  target_compile_options(pause_under_tsan PRIVATE -fsanitize=thread)
  target_link_options(pause_under_tsan PRIVATE -fsanitize=thread)
  target_link_libraries(pause_under_tsan PRIVATE coat_proto PkgConfig::CMOCKA
    Threads::Threads)
  add_test(NAME pause_under_tsan COMMAND sh -c
    "'${CMAKE_COMMAND}' --build '${CMAKE_BINARY_DIR}' --target pause_under_tsan \
     >&2 && '$<TARGET_FILE:pause_under_tsan>'")
  set_tests_properties(pause_under_tsan PROPERTIES TIMEOUT 900 LABELS full
    RUN_SERIAL ON)
endif()

# Built on demand: ninja calls_bench (see tests/bench/README.md).
add_executable(calls_bench EXCLUDE_FROM_ALL
  ${CMAKE_SOURCE_DIR}/tests/bench/calls_bench.c)
target_link_libraries(calls_bench PRIVATE coat_machine coat_store)
if(COAT_JEMALLOC) # as the daemon
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(calls_bench PRIVATE PkgConfig::JEMALLOC)
endif()
