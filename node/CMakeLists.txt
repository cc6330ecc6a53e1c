# node: the daemon. core is pure; store is RocksDB; shell and front do the I/O.
add_subdirectory(store)
add_subdirectory(machine)
add_subdirectory(core)
add_subdirectory(script)

pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)

add_library(coat_shell STATIC shell/node.c shell/lines.c shell/log_writer.c shell/loop.c
  shell/stop.c shell/turns.c shell/files.c shell/openfiles.c shell/datadir.c
  shell/walfiles.c shell/walopen.c shell/disk.c shell/logread.c
  shell/log_trim.c shell/stores.c shell/fetched.c shell/expiry_scan.c shell/verify.c
  shell/usage.c shell/memory_share.c shell/scans.c shell/copies.c shell/checkpoints.c
  shell/installs.c shell/halves.c shell/looks.c shell/bookmarks.c
  shell/background.c shell/pace.c shell/heed.c shell/failpoint.c shell/links.c
  shell/doubt.c shell/heal.c shell/greet.c shell/items.c shell/start.c
  shell/start_init.c shell/owner.c shell/relics.c shell/replicas.c
  shell/doors.c shell/gather.c shell/leftovers.c shell/reopen.c)
# What is counted, and how the node is doing.
target_sources(coat_shell PRIVATE shell/meter.c shell/vitals.c)
# What systemd is told.
target_sources(coat_shell PRIVATE shell/service.c)
# Who reads the stores' files, and when.
target_sources(coat_shell PRIVATE shell/near.c shell/ahead.c)
# TLS, and where it is missing.
target_sources(coat_shell PRIVATE shell/security.c shell/renewal.c
  shell/exposure.c)
# Threads that run scripts.
target_sources(coat_shell PRIVATE shell/scripts.c)
target_link_libraries(coat_shell PUBLIC coat_script)
# Views that backups are made of.
target_sources(coat_shell PRIVATE shell/backups.c)
# Users, and their passwords.
target_sources(coat_shell PRIVATE shell/users.c shell/secrets.c)
target_link_libraries(coat_shell PUBLIC coat_secret)
# Nodes and groups come and go.
target_sources(coat_shell PRIVATE shell/birth.c)
target_sources(coat_shell PRIVATE shell/join.c shell/meet.c
  shell/removed.c)
target_link_libraries(coat_shell PUBLIC coat_core coat_store coat_rpc
  coat_proto)
if(COAT_SYSTEMD)
  pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
  target_compile_definitions(coat_shell PRIVATE COAT_SYSTEMD)
  target_link_libraries(coat_shell PRIVATE PkgConfig::SYSTEMD)
endif()

# How clients come in. The shell knows it by a table (shell/door.h).
add_library(coat_front STATIC front/doors.c front/backpressure.c
  front/native/native.c front/native/backpressure.c front/native/guests.c
  front/native/translate.c front/native/admin.c front/native/status.c
  front/native/watch.c front/native/join.c)
# Who may do what.
target_sources(coat_front PRIVATE front/guard.c front/logins.c front/throttle.c
  front/audit.c front/native/auth.c front/redis/auth.c front/redis/rights.c
  front/redis/acl.c front/redis/acl_rules.c front/redis/acl_change.c)
target_sources(coat_front PRIVATE front/health.c front/http/http.c
  front/http/pages.c front/http/access.c front/http/metrics.c
  front/http/exposition.c front/http/process.c)
target_link_libraries(coat_shell PUBLIC resolv) # base64; failpoints get it so
target_sources(coat_front PRIVATE front/redis/redis.c front/redis/cmd.c
  front/redis/retry.c front/redis/behind.c front/redis/keys.c
  front/redis/dedup.c front/redis/void.c front/redis/backpressure.c front/redis/database.c
  front/redis/table.c front/redis/meta.c front/redis/string.c
  front/redis/key.c front/redis/move.c front/redis/bits.c
  front/redis/object.c front/redis/scan.c front/redis/page.c
  front/redis/walk.c
  front/redis/cursor.c front/redis/tour.c front/redis/server.c
  front/redis/info.c front/redis/cluster.c front/redis/stopping.c)
target_sources(coat_front PRIVATE front/redis/answer.c front/redis/call.c
  front/redis/multi.c front/redis/watch.c front/redis/redis_texts.c
  front/redis/tuning.c front/redis/pieces.c)
# Messages, and commands that block.
target_sources(coat_front PRIVATE front/redis/channels.c front/redis/question.c
  front/redis/everywhere.c front/redis/publish.c front/redis/pubsub.c
  front/redis/push.c front/redis/letters.c front/redis/notify.c
  front/redis/notify_set.c front/redis/block_words.c front/redis/block.c
  front/redis/kill.c front/redis/deliveries.c front/redis/lateness.c)
# EVAL and SCRIPT.
target_sources(coat_front PRIVATE front/redis/script.c)
target_link_libraries(coat_front PUBLIC coat_shell)

add_executable(coatcheckd main.c config.c config_file.c)
target_compile_definitions(coatcheckd PRIVATE
  COAT_LIBRAFT="${RAFT_VERSION}" COAT_ROCKSDB="${ROCKSDB_VERSION}")
target_link_libraries(coatcheckd PRIVATE coat_front PkgConfig::YAML)
if(COAT_JEMALLOC)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(coatcheckd PRIVATE PkgConfig::JEMALLOC)
endif()
install(TARGETS coatcheckd RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR}
  COMPONENT daemon)

# The same daemon with failpoints (shell/failpoint.h), for tests alone. Only the
# shell has any: its objects take the place of those in coat_shell.
if(COAT_TESTS)
  get_target_property(shell coat_shell SOURCES)
  add_executable(coatcheckd_failpoints main.c config.c config_file.c ${shell})
  target_compile_definitions(coatcheckd_failpoints PRIVATE COAT_FAILPOINTS
    $<TARGET_PROPERTY:coat_shell,COMPILE_DEFINITIONS>
    $<TARGET_PROPERTY:coatcheckd,COMPILE_DEFINITIONS>)
  target_link_libraries(coatcheckd_failpoints PRIVATE coat_front
    $<TARGET_PROPERTY:coat_shell,LINK_LIBRARIES> PkgConfig::YAML)
endif()
