# Tests of node/shell. scratch.c gives a test a directory of its own; bare.c
# puts the inside of a daemon into the test's process.

# With a daemon of the test's own as a child process (daemon.c), spoken to by
# frames (ask.c) and by the command line.
add_library(coat_daemon_test STATIC daemon.c ask.c peer.c scratch.c)
target_link_libraries(coat_daemon_test PUBLIC coat_shell Threads::Threads
  PkgConfig::CMOCKA)
target_compile_definitions(coat_daemon_test PRIVATE
  COATCHECKD="$<TARGET_FILE:coatcheckd>"
  COATCHECKD_FAILPOINTS="$<TARGET_FILE:coatcheckd_failpoints>"
  COATCHECK="$<TARGET_FILE:coatcheck>")
add_dependencies(coat_daemon_test coatcheckd coatcheckd_failpoints coatcheck)

coat_unit_tests(
  loop node start start_init stop
  datadir/damaged_data datadir/doubt datadir/removed datadir/replica_create
  datadir/replicas
  peer/greet peer/heal peer/items peer/join peer/join_probe peer/links
  peer/mail
  resources/activity resources/vitals
  security/users
  snapshot/checkpoints
  store/backups store/expiry_scan store/move_reader store/read/read_calls store/read/scans
  store/stores_failing
  LIBS coat_daemon_test)
coat_unit_tests(
  background log/log_json log/log_limit log/log_writer turns
  cold/read_pool cold/read_batches
  datadir/datadir datadir/files
  peer/send_limit peer/tunnel
  resources/memory/cgroup resources/memory/memory_limit resources/memory/memory_share
  resources/openfiles resources/threads resources/usage
  snapshot/adaptive_rate snapshot/partial_snapshot snapshot/rate_limit
  threads/main_loop
  wal/disk_probe wal/group_commit
  WITH scratch.c
  LIBS coat_shell)
coat_unit_tests(
  datadir/redis_mode
  datadir/orphan_stores datadir/salvage_files datadir/replica_id
  snapshot/installs
  store/read/page_fill store/read/string_pages
  store/fetched store/read/inline_reads store/readahead store/reopen store/stores
  store/verify
  wal/log_trim wal/logread wal/walfiles wal/walopen
  WITH bare.c scratch.c
  LIBS coat_shell)
coat_unit_tests(
  security/cert_reload security/certificates security/plaintext_check
  WITH scratch.c
  LIBS coat_shell coat_tls_test)
coat_unit_tests(resources/meter security/password_worker LIBS coat_shell)
coat_unit_tests(resources/keyspace_meter resources/slow_log LIBS coat_shell)
coat_unit_tests(settings/ignored_settings settings/shared_settings security/credential_watch
  LIBS coat_shell)
coat_unit_tests(resources/overload LIBS coat_shell)
coat_unit_tests(resources/idle resources/top_meter LIBS coat_shell)
coat_unit_tests(scripts/inline_scripts LIBS coat_shell coat_lua_rig)
coat_unit_tests(wal/disk WITH bare.c LIBS coat_daemon_test)
coat_unit_tests(failpoint WITH ${root}/node/shell/failpoint.c LIBS coat_base)
coat_unit_tests(
  scripts/libraries scripts/scripts
  WITH ${root}/tests/unit/node/front/redis/talk.c
  LIBS coat_daemon_test)
if(COAT_SYSTEMD)
  coat_unit_tests(systemd LIBS coat_daemon_test)
endif()
target_compile_definitions(unit_node_shell_failpoint PRIVATE COAT_FAILPOINTS)

if(COAT_JEMALLOC)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  coat_unit_tests(resources/memory/spill_file WITH scratch.c
    LIBS coat_shell PkgConfig::JEMALLOC)
endif()
target_link_options(unit_node_shell_resources_memory_memory_limit PRIVATE
  -Wl,--wrap=cgroup_memory_limit)
