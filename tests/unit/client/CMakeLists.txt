# Tests of client/, one program per source file.
add_library(client_fake STATIC fake_cluster.c fake_operate.c fake_admin.c
  fake_stream.c fake_watch.c)
target_link_libraries(client_fake PUBLIC coat_client PkgConfig::CMOCKA)

foreach(t status options order settle leave retry routes request engine link map_fetch client
    reach session wait environment operate transact batch lock election keyspace)
  coat_unit_test(unit_client_${t} SOURCES test_${t}.c LIBS client_fake)
endforeach()
target_link_options(unit_client_map_fetch PRIVATE -Wl,--wrap=uv_now)
coat_unit_test(unit_client_link_silence SOURCES test_link_silence.c
  LIBS client_fake)
target_link_options(unit_client_link_silence PRIVATE
  -Wl,--wrap=uv_now,--wrap=conn_delivered)

# Scans and watches.
foreach(t cursor merge flow scan scan_tools watch watch_places watch_tools
    follow)
  coat_unit_test(unit_client_${t} SOURCES test_${t}.c LIBS client_fake)
endforeach()

# The command line's tests run the program as it is.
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

function(client_program_test name source)
  coat_unit_test(${name} SOURCES ${source} LIBS client_fake coat_cli)
  target_compile_definitions(${name} PRIVATE
    COATCHECK="$<TARGET_FILE:coatcheck>"
    EXAMPLE="$<TARGET_FILE:client_example>")
  add_dependencies(${name} coatcheck client_example)
endfunction()

foreach(t cli main report ask survey histogram bench cmd_keys cmd_status cmd_map
    cmd_cluster cmd_bench operands suggest parse words keys write_options cmd_many
    cmd_change cmd_txn cmd_lock shell cmd_help jsonl json_parts text_in csv
    fields rows columns progress beside cmd_load
    range_options near cmd_scan cmd_watch cmd_dump cmd_keyspace change_map
    cmd_group cmd_move cmd_recover cmd_replica cmd_upgrade meta plan cmd_plan cmd_pause
    current_map
    cmd_node part_file space_rows copies waiting wait_options)
  client_program_test(unit_client_cli_${t} cli/test_${t}.c)
endforeach()
foreach(t alarms cmd_health recover_read)
  client_program_test(unit_client_cli_${t} cli/test_${t}.c)
endforeach()
client_program_test(unit_client_example test_example.c)

# Backups: of files that the test writes, and of real daemons.
set(scratch ${CMAKE_SOURCE_DIR}/tests/unit/node/shell/scratch.c)
foreach(t backup_dir backup_chain)
  coat_unit_test(unit_client_cli_${t} SOURCES cli/test_${t}.c ${scratch}
    LIBS coat_cli)
endforeach()
foreach(t backup_take backup_give cmd_backup)
  coat_unit_test(unit_client_cli_${t} SOURCES cli/test_${t}.c
    LIBS coat_daemon_test coat_cli)
endforeach()
client_program_test(unit_client_cli_cmd_restore cli/test_cmd_restore.c)
target_link_libraries(unit_client_cli_cmd_restore PRIVATE coat_daemon_test)

# Collections in dumps, on the calls themselves.
coat_unit_test(unit_client_cli_collection_rows SOURCES
  cli/test_collection_rows.c LIBS coat_cli coat_caller)
coat_unit_test(unit_client_cli_cmd_load_until SOURCES
  cli/test_cmd_load_until.c LIBS coat_cli)

# Certificates.
foreach(t cert cmd_cert)
  client_program_test(unit_client_cli_${t} cli/test_${t}.c)
  target_sources(unit_client_cli_${t} PRIVATE ${scratch})
endforeach()

# Logins and users, with real daemons.
coat_unit_test(unit_client_login SOURCES test_login.c
  LIBS coat_daemon_test coat_client)
coat_unit_test(unit_client_cli_users SOURCES cli/test_users.c
  LIBS coat_daemon_test)

# Redis' commands, with real daemons.
coat_unit_test(unit_client_answer SOURCES test_answer.c LIBS coat_client)
coat_unit_test(unit_client_pieces SOURCES test_pieces.c
  ${CMAKE_SOURCE_DIR}/client/pieces.c LIBS coat_rpc coat_proto)
coat_unit_test(unit_client_run SOURCES test_run.c
  LIBS coat_daemon_test coat_client)
coat_unit_test(unit_client_cli_cmd_run SOURCES cli/test_cmd_run.c
  LIBS coat_daemon_test)

# What users copy from the manual compiles.
add_test(NAME unit_client_examples COMMAND
  ${CMAKE_CURRENT_SOURCE_DIR}/examples.py ${CMAKE_C_COMPILER}
  ${CMAKE_SOURCE_DIR}/client:${CMAKE_BINARY_DIR}
  ${CMAKE_SOURCE_DIR}/client/coatcheck.h
  ${CMAKE_SOURCE_DIR}/client/coatcheck_wait.h
  ${CMAKE_SOURCE_DIR}/client/coatcheck_run.h
  ${CMAKE_SOURCE_DIR}/client/coatcheck_stream.h ${CMAKE_SOURCE_DIR}/README.md)
set_tests_properties(unit_client_examples PROPERTIES TIMEOUT 600 LABELS unit)
