# hammer, recorder, ledger, candidate, pipeline: the clients of the system tests, on the
# public library alone.
add_executable(hammer programs/hammer.c)
target_link_libraries(hammer PRIVATE coat_client)
add_executable(recorder programs/record.c)
target_link_libraries(recorder PRIVATE coat_client)
add_executable(ledger programs/ledger.c)
target_link_libraries(ledger PRIVATE coat_client)
add_executable(candidate programs/candidate.c)
target_link_libraries(candidate PRIVATE coat_client)
add_executable(pipeline programs/pipeline.c)
target_link_libraries(pipeline PRIVATE coat_client)
add_executable(burst programs/burst.c)
target_link_libraries(burst PRIVATE coat_client)
add_executable(careless_host programs/careless_host.c)
target_link_libraries(careless_host PRIVATE Coatcheck::coatcheck pthread)
# Stands for an older library: four rows are cut from its table of commands.
foreach(part a_to_c d_to_h s_to_z)
  set(table proto/call/table/${part}.def)
  file(READ ${CMAKE_SOURCE_DIR}/${table} rows)
  string(REGEX REPLACE "CALL[(](HINCRBY|HGETALL|SMOVE|BRPOP)," "COMMAND(" rows
    "${rows}")
  file(GENERATE OUTPUT old_table/${table} CONTENT "${rows}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
    ${CMAKE_SOURCE_DIR}/${table})
endforeach()
add_executable(old_client programs/old_client.c
  ${CMAKE_SOURCE_DIR}/proto/call/calls.c)
target_include_directories(old_client BEFORE PRIVATE
  ${CMAKE_CURRENT_BINARY_DIR}/old_table)
target_link_libraries(old_client PRIVATE coat_client)
# Changes a value of a store that no daemon has open.
add_executable(alter programs/alter.c)
target_link_libraries(alter PRIVATE coat_store)
# Counts the trees in one.
add_executable(count_trees programs/count_trees.c)
target_link_libraries(count_trees PRIVATE coat_store)
# A Redis client in C, for the Redis door: hiredis as it is packaged.
pkg_check_modules(HIREDIS IMPORTED_TARGET hiredis)
if(HIREDIS_FOUND)
  add_executable(redis_hiredis clients/hiredis.c)
  target_link_libraries(redis_hiredis PRIVATE PkgConfig::HIREDIS)
endif()
# Many watches of one process: tests/bench/data.py.
add_executable(watchers ${CMAKE_SOURCE_DIR}/tests/bench/watchers.c)
target_link_libraries(watchers PRIVATE coat_client)
# The load of tests/bench/storage/ycsb.py.
add_executable(ycsb_client ${CMAKE_SOURCE_DIR}/tests/bench/storage/ycsb_client.c)
target_link_libraries(ycsb_client PRIVATE coat_client m)
# The load of tests/bench/jobs.py.
add_executable(job_load ${CMAKE_SOURCE_DIR}/tests/bench/job_load.c)
target_link_libraries(job_load PRIVATE ssl crypto)
# The load of tests/bench/overload.py and percentiles.py.
add_executable(open_load ${CMAKE_SOURCE_DIR}/tests/bench/open_load.c)
target_link_libraries(open_load PRIVATE coat_client ssl crypto)
# The load of tests/bench/peers.py.
add_executable(peer_load
  ${CMAKE_SOURCE_DIR}/tests/bench/peer_load.c
  ${CMAKE_SOURCE_DIR}/tests/bench/peer_coatcheck.c
  ${CMAKE_SOURCE_DIR}/tests/bench/peer_consul.c
  ${CMAKE_SOURCE_DIR}/tests/bench/peer_etcd.c
  ${CMAKE_SOURCE_DIR}/tests/bench/peer_zookeeper.c)
target_link_libraries(peer_load PRIVATE coat_client)
# An emulated volume: tests/bench/cloud.py.
add_library(slow_disk MODULE
  ${CMAKE_SOURCE_DIR}/tests/bench/emulation/slow_disk.c)
# The daemons' time in tests/bench/instructions.py.
add_library(driven_clock MODULE
  ${CMAKE_SOURCE_DIR}/tests/bench/emulation/driven_clock.c)
# Counts reads in flight: test_cold_reads.py. Shells load it too.
add_library(read_depth MODULE
  ${CMAKE_SOURCE_DIR}/tests/bench/emulation/read_depth.c)
target_compile_options(read_depth PRIVATE -fno-sanitize=all)
target_link_options(read_depth PRIVATE -fno-sanitize=all)
# Records syncs: failures/power.py, which loads it too.
add_library(power_loss MODULE programs/power_loss.c)
target_compile_options(power_loss PRIVATE -fno-sanitize=all)
target_link_options(power_loss PRIVATE -fno-sanitize=all)
# Fails reads, writes and syncs: failures/test_disk_errors.py.
add_library(failing_disk MODULE programs/failing_disk.c)
target_compile_options(failing_disk PRIVATE -fno-sanitize=all)
target_link_options(failing_disk PRIVATE -fno-sanitize=all)
# Tests compile these against an installed library. This target only gives
# tests/lint their compile commands.
add_library(installed_library_users OBJECT EXCLUDE_FROM_ALL
  programs/paused_watch.c programs/stream_consumer.c releases/7/application.c)
target_link_libraries(installed_library_users PRIVATE Coatcheck::coatcheck)

# All that tests/system/run needs.
add_custom_target(system_test_programs)
add_dependencies(system_test_programs coatcheckd coatcheckd_failpoints coatcheck
  coatcheck_shared coatcheck_static coatcheck_texts coatcheckd_manual hammer
  recorder ledger candidate pipeline alter count_trees watchers coat_check burst
  client_example_epoll client_example_mirror client_example_pool read_depth
  power_loss failing_disk client_example_worker old_client careless_host)
if(HIREDIS_FOUND)
  add_dependencies(system_test_programs redis_hiredis)
endif()
