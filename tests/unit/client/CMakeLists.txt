# Tests of client/, one program per source file.
add_library(client_fake STATIC fake_cluster.c fake_operate.c fake_admin.c
  fake_stream.c fake_watch.c)
target_link_libraries(client_fake PUBLIC coat_client PkgConfig::CMOCKA)

pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET libuv)
add_executable(client_example ${CMAKE_SOURCE_DIR}/client/example.c)
target_include_directories(client_example PRIVATE ${CMAKE_SOURCE_DIR}/client)
target_link_libraries(client_example PRIVATE coatcheck_shared PkgConfig::LIBUV)

add_executable(client_example_mirror ${CMAKE_SOURCE_DIR}/client/example_mirror.c)
target_include_directories(client_example_mirror PRIVATE ${CMAKE_SOURCE_DIR}/client)
target_link_libraries(client_example_mirror PRIVATE coatcheck_shared)

add_executable(client_example_pool ${CMAKE_SOURCE_DIR}/client/example_pool.c)
target_include_directories(client_example_pool PRIVATE ${CMAKE_SOURCE_DIR}/client)
target_link_libraries(client_example_pool PRIVATE coatcheck_shared pthread)

add_executable(client_example_worker ${CMAKE_SOURCE_DIR}/client/example_worker.c)
target_link_libraries(client_example_worker PRIVATE Coatcheck::coatcheck)

add_executable(client_example_epoll ${CMAKE_SOURCE_DIR}/client/example_epoll.c)
target_include_directories(client_example_epoll PRIVATE ${CMAKE_SOURCE_DIR}/client)
target_link_libraries(client_example_epoll PRIVATE coatcheck_shared)

# For tests that run the command line, or the example, as a program.
add_library(coat_program_test INTERFACE)
target_link_libraries(coat_program_test INTERFACE client_fake coat_cli)
target_compile_definitions(coat_program_test INTERFACE
  COATCHECK="$<TARGET_FILE:coatcheck>"
  EXAMPLE="$<TARGET_FILE:client_example>")
add_dependencies(coat_program_test coatcheck client_example)

coat_unit_tests(
  example
  cli/cli cli/cmd_help cli/main cli/operands cli/options cli/parse cli/progress
  cli/report cli/shell cli/suggest cli/words
  cli/admin/alarms cli/admin/ask cli/admin/change_map cli/admin/copy_progress
  cli/admin/current_map cli/admin/meta_request cli/admin/plan cli/admin/survey
  view/node_load view/shared_settings
  cli/admin/upgrade_changes
  cli/admin/slot_locks cli/admin/wait_options cli/admin/waiting
  cli/cluster/cmd_cluster cli/cluster/cmd_group cli/cluster/cmd_health
  cli/cluster/cmd_map cli/cluster/cmd_move cli/cluster/cmd_node
  cli/cluster/cmd_plan cli/cluster/recover/cmd_recover cli/cluster/cmd_replica
  cli/cluster/cmd_settings cli/cluster/cmd_status cli/cluster/cmd_upgrade
  cli/cluster/recover/recover_read
  view/doctor/checks cli/doctor/cmd_doctor cli/doctor/following
  cli/dump/beside cli/dump/cmd_dump cli/dump/cmd_load cli/dump/jsonl
  cli/dump/rdb/rdb cli/dump/rdb/rdb_output
  cli/dump/keyspace_rows
  cli/dump/library_rows
  cli/file/atomic_file cli/file/columns cli/file/csv cli/file/fields
  cli/file/json_parts cli/file/rows cli/file/temp_file cli/file/text_in
  cli/kv/bench cli/kv/cmd_bench cli/kv/cmd_change cli/kv/cmd_keys
  cli/kv/cmd_keyspace cli/kv/cmd_lock cli/kv/cmd_many cli/kv/cmd_scan
  cli/kv/cmd_txn cli/kv/cmd_watch cli/kv/histogram cli/kv/key_hint cli/kv/keys
  cli/kv/range_options cli/kv/write_options
  LIBS coat_program_test)
coat_unit_tests(
  batch client election environment keyspace lock operate options session status
  embedded loop transact wait
  engine/engine engine/fail_fast engine/leave engine/link engine/link_silence
  engine/map_fetch engine/order engine/request engine/retry engine/routes
  engine/failover engine/fallback engine/settle engine/sleep
  engine/once engine/outages engine/batch/atomic_batch
  engine/outcome/reporter engine/primary/primary
  engine/timing/catch_up engine/timing/pacer
  stream/cursor stream/flow stream/listing stream/merge
  stream/acquire stream/scan stream/scan_tools
  stream/watch stream/watch_moves stream/watch_positions stream/watch_tools
  stream/watch_anchors stream/watch_pause
  LIBS client_fake)
coat_unit_tests(
  cli/backup/restore_run
  cli/backup/backup_create cli/backup/backup_restore cli/backup/cmd_backup
  LIBS coat_daemon_test coat_cli)
coat_unit_tests(
  cli/archive/archive_index cli/archive/archive_plan cli/archive/archive_reader
  cli/archive/inspect cli/archive/moment
  cli/archive/agent/location cli/archive/agent/prune
  cli/archive/agent/upload_guard cli/storage/space
  cli/backup/backup_chain cli/backup/backup_dir cli/backup/backup_series
  cli/backup/backup_chunks cli/storage/storage
  WITH ${root}/tests/unit/node/shell/scratch.c
  LIBS coat_cli)
coat_unit_tests(
  cli/auth/cert cli/auth/cmd_cert
  WITH ${root}/tests/unit/node/shell/scratch.c
  LIBS coat_program_test)
coat_unit_tests(engine/login/login run LIBS coat_daemon_test coat_client)
coat_unit_tests(cli/auth/users cli/kv/cmd_run LIBS coat_daemon_test)
coat_unit_tests(cli/backup/cmd_restore LIBS coat_program_test coat_daemon_test)
coat_unit_tests(cli/dump/collection_rows LIBS coat_cli coat_caller)
coat_unit_tests(cli/dump/hash_rows LIBS coat_cli)
coat_unit_tests(cli/dump/hash_order cli/dump/loader/load_expiry
  cli/dump/loader/load_repeats LIBS coat_cli)
coat_unit_tests(answer LIBS coat_client)
coat_unit_tests(
  engine/pieces
  WITH ${root}/client/engine/pieces.c
  LIBS coat_rpc coat_proto)

target_link_options(unit_client_engine_map_fetch PRIVATE
  -Wl,--wrap=uv_now,--wrap=uv_hrtime)
target_link_options(unit_client_engine_link_silence PRIVATE
  -Wl,--wrap=uv_now,--wrap=uv_hrtime,--wrap=conn_delivered)

if(CMAKE_BUILD_TYPE STREQUAL Release AND NOT COAT_SANITIZE)
  coat_test(unit_client_thin unit ${CMAKE_CURRENT_SOURCE_DIR}/thin.py
    $<TARGET_FILE:coatcheck_shared> ${CMAKE_BINARY_DIR}/client/libcoatcheck.a)
endif()

# What users copy from the manual compiles.
coat_test(unit_client_examples unit
  ${CMAKE_CURRENT_SOURCE_DIR}/examples.py ${CMAKE_C_COMPILER}
  ${CMAKE_SOURCE_DIR}/client:${CMAKE_BINARY_DIR}
  ${CMAKE_SOURCE_DIR}/client/coatcheck.h
  ${CMAKE_SOURCE_DIR}/client/coatcheck_wait.h
  ${CMAKE_SOURCE_DIR}/client/coatcheck_run.h
  ${CMAKE_SOURCE_DIR}/client/coatcheck_loop.h
  ${CMAKE_SOURCE_DIR}/client/coatcheck_stream.h
  ${CMAKE_SOURCE_DIR}/docs/tutorial/c-client.md)
target_link_options(unit_client_cli_backup_backup_create PRIVATE
  -Wl,--wrap=backup_request_encode)
target_link_options(unit_client_cli_backup_restore_run PRIVATE
  -Wl,--wrap=restore_split_log)

coat_unit_tests(
  agent/follower agent/promotion agent/replay_split agent/retention
  agent/rivals agent/shipper agent/site agent/switchover
  LIBS coat_agent)
