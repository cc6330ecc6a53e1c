# Tests of node/shell; each gets a directory of its own from scratch.c.
set(scratch ${CMAKE_CURRENT_SOURCE_DIR}/scratch.c)
foreach(t files datadir turns openfiles lines log_writer background halves pace gather heed usage
        memory_share bookmarks crowding)
  coat_unit_test(unit_node_shell_${t} SOURCES test_${t}.c ${scratch}
    LIBS coat_shell)
endforeach()
foreach(t renewal exposure security)
  coat_unit_test(unit_node_shell_${t} SOURCES test_${t}.c ${scratch}
    LIBS coat_shell coat_tls_test)
endforeach()
# With the inside of a daemon in the test's own process (bare.c).
foreach(t walfiles walopen stores owner log_trim logread fetched
        installs verify near ahead leftovers reopen)
  coat_unit_test(unit_node_shell_${t} SOURCES test_${t}.c bare.c ${scratch}
    LIBS coat_shell)
endforeach()
# With a daemon of the test's own as a child process (daemon.c), spoken to by
# frames (ask.c) and by the command line.
add_library(coat_daemon_test STATIC daemon.c ask.c peer.c ${scratch})
target_link_libraries(coat_daemon_test PUBLIC coat_shell Threads::Threads
  PkgConfig::CMOCKA)
target_compile_definitions(coat_daemon_test PRIVATE
  COATCHECKD="$<TARGET_FILE:coatcheckd>"
  COATCHECKD_FAILPOINTS="$<TARGET_FILE:coatcheckd_failpoints>"
  COATCHECK="$<TARGET_FILE:coatcheck>")
add_dependencies(coat_daemon_test coatcheckd coatcheckd_failpoints coatcheck)
foreach(t node loop stop start start_init links greet heal doubt items
        checkpoints looks scans copies backups expiry_scan replicas relics
        join meet removed birth stores_failing)
  coat_unit_test(unit_node_shell_${t} SOURCES test_${t}.c
    LIBS coat_daemon_test)
  # They make logs of 32 MiB segments and sync them, many times, and wait for
  # elections: ctest begins with what costs most, so that nothing is left behind.
  set_tests_properties(unit_node_shell_${t} PROPERTIES TIMEOUT 600 COST 10)
endforeach()
# What is counted, and how a node is doing.
coat_unit_test(unit_node_shell_meter SOURCES test_meter.c LIBS coat_shell)
coat_unit_test(unit_node_shell_vitals SOURCES test_vitals.c
  LIBS coat_daemon_test)
if(COAT_SYSTEMD)
  coat_unit_test(unit_node_shell_service SOURCES test_service.c
    LIBS coat_daemon_test)
endif()
# Both.
coat_unit_test(unit_node_shell_disk SOURCES test_disk.c bare.c
  LIBS coat_daemon_test)
# Failpoints are only in builds for tests: compiled here.
coat_unit_test(unit_node_shell_failpoint SOURCES test_failpoint.c
  ${CMAKE_SOURCE_DIR}/node/shell/failpoint.c LIBS coat_base)
target_compile_definitions(unit_node_shell_failpoint PRIVATE COAT_FAILPOINTS)
# Users, and their passwords.
coat_unit_test(unit_node_shell_users SOURCES test_users.c LIBS coat_daemon_test)
coat_unit_test(unit_node_shell_secrets SOURCES test_secrets.c LIBS coat_shell)
coat_unit_test(unit_node_shell_scripts SOURCES test_scripts.c
  ../front/redis/talk.c LIBS coat_daemon_test)
