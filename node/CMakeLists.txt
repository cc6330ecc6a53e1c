# node: the daemon. core is pure; store is RocksDB; shell and front do the I/O.
add_subdirectory(store)
add_subdirectory(machine)
add_subdirectory(core)
add_subdirectory(script)

pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(NODE_JSON REQUIRED IMPORTED_TARGET GLOBAL jansson)

add_library(coat_shell STATIC
  shell/background.c shell/frontends.c shell/failpoint.c
  shell/log/log_json.c shell/log/log_limit.c shell/log/log_writer.c
  shell/loop.c shell/node.c shell/scripts/scripts.c shell/start.c
  shell/scripts/inline_scripts.c shell/scripts/libraries.c shell/query/script_query.c
  shell/settings/ignored_settings.c shell/settings/shared_settings.c
  shell/start_init.c shell/stop.c shell/systemd.c shell/turns.c
  shell/loop_tour.c shell/post.c shell/threads/main_loop.c
  shell/cold/fetch_job.c shell/cold/prefetch.c shell/cold/read_pool.c
  shell/cold/read_batches.c shell/cold/script_prefetch.c
  shell/datadir/damaged_data.c shell/datadir/datadir.c shell/datadir/doubt.c
  shell/datadir/redis_mode.c shell/datadir/salvage_files.c
  shell/datadir/files.c shell/datadir/orphan_stores.c shell/datadir/removed.c
  shell/datadir/replica_create.c shell/datadir/replica_id.c
  shell/datadir/replicas.c
  shell/bootstrap/admin_request.c shell/bootstrap/bootstrap.c
  shell/bootstrap/init_step.c
  shell/peer/greet.c shell/peer/heal.c shell/peer/items.c shell/peer/join.c
  shell/peer/mail.c
  shell/peer/join_probe.c shell/peer/links.c shell/peer/locate.c
  shell/peer/routing.c shell/peer/tunnel.c
  shell/resources/idle.c
  shell/resources/activity.c shell/resources/keyspace_meter.c
  shell/resources/memory/spill_file.c
  shell/resources/memory/cgroup.c shell/resources/memory/memory_limit.c
  shell/resources/overload.c shell/resources/threads.c
  shell/resources/slow_log.c shell/resources/top_meter.c
  shell/resources/memory/memory_share.c shell/resources/meter.c
  shell/resources/openfiles.c shell/resources/usage.c shell/resources/vitals.c
  shell/security/cert_reload.c shell/security/certificates.c
  shell/security/credential_watch.c shell/security/initial_admin.c
  shell/security/password_worker.c shell/security/plaintext_check.c
  shell/security/users.c
  shell/snapshot/adaptive_rate.c shell/snapshot/checkpoints.c
  shell/snapshot/installs.c shell/snapshot/partial_snapshot.c
  shell/snapshot/rate_limit.c
  shell/store/backups.c shell/store/expiry_scan.c shell/store/fetched.c
  shell/history/image_reader.c shell/history/footprint_meter.c
  shell/resources/slot_meter.c
  shell/store/read/inline_reads.c shell/store/move_reader.c
  shell/store/read/read_calls.c shell/store/readahead.c
  shell/store/read/counts.c
  shell/store/reopen.c shell/store/read/scans.c shell/store/stores.c
  shell/store/read/page_fill.c shell/store/read/string_pages.c
  shell/store/verify.c shell/store/view_job.c shell/store/read/worker_reads.c
  shell/wal/disk.c shell/wal/disk_probe.c
  shell/wal/group_commit.c shell/wal/log_trim.c
  shell/wal/logread.c shell/wal/walfiles.c shell/wal/walopen.c)
target_link_libraries(coat_shell PUBLIC coat_script coat_secret coat_core
  coat_store coat_rpc coat_proto)
target_link_libraries(coat_shell PRIVATE PkgConfig::NODE_JSON)
if(COAT_SYSTEMD)
  pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
  target_compile_definitions(coat_shell PRIVATE COAT_SYSTEMD)
  target_link_libraries(coat_shell PRIVATE PkgConfig::SYSTEMD)
endif()

# How clients come in. The shell knows it by a table (shell/frontend.h).
add_library(coat_front STATIC
  front/audit.c front/authorize.c front/backpressure.c front/doors.c
  front/health.c front/logins.c front/once_id.c front/throttle.c
  front/limits/limiter.c front/limits/pacing.c front/redis/admin/limits.c
  front/http/access.c front/http/exposition.c front/http/http.c
  front/http/authenticate.c front/http/exchange.c front/http/intake.c
  front/http/json_text.c front/http/probes.c front/http/sessions.c
  front/http/metrics/history.c
  front/http/metrics.c front/http/process.c front/http/routes.c
  front/http/claim.c
  front/http/idempotency.c front/http/server.c front/http/submission.c
  front/http/redis/commands.c front/http/redis/handler.c
  front/http/redis/reply.c front/http/redis/request.c
  front/http/outcomes.c
  front/native/activity.c front/native/outcomes.c front/native/planner.c
  front/native/admin.c front/native/auth.c front/native/backpressure.c
  front/native/join.c front/native/native.c front/native/reserved_connections.c
  front/native/relay.c front/native/relay_target.c front/native/replies.c
  front/native/status.c front/native/traffic.c front/native/resends.c
  front/native/translate.c front/native/watch.c
  front/redis/coat/changes.c front/redis/coat/library.c front/pool.c
  front/redis/coat/changes_query.c front/redis/coat/mirror_scan.c
  front/redis/commands/abandoned.c
  front/redis/across.c front/redis/commands/admission.c
  front/redis/reply/answer.c front/redis/reply/outage.c
  front/redis/backpressure.c front/redis/call.c
  front/redis/cmd.c front/redis/database.c front/redis/dedup.c
  front/redis/reply/errors.c front/redis/keys.c front/redis/listen.c
  front/redis/reply/pieces.c front/redis/reread.c front/redis/reply/results.c
  front/redis/redis.c front/redis/retry.c front/redis/retry_order.c
  front/redis/role.c
  front/redis/retry_queue.c front/redis/stopping.c front/redis/table.c
  front/redis/void.c
  front/redis/pipeline/batch.c front/redis/pipeline/collect.c
  front/redis/pipeline/chain.c front/redis/pipeline/redirect.c
  front/redis/pipeline/launch.c front/redis/pipeline/memory_wait.c
  front/redis/pipeline/order.c
  front/redis/pipeline/reads.c front/redis/pipeline/rule.c
  front/redis/admin/acl.c front/redis/admin/acl_change.c
  front/redis/admin/acl_rules.c front/redis/admin/auth.c
  front/redis/admin/client_filter.c front/redis/admin/gateway.c
  front/redis/admin/query.c
  front/redis/admin/client_list.c front/redis/admin/cluster.c
  front/redis/admin/ignored_config.c front/redis/admin/info.c
  front/redis/admin/kill.c front/redis/admin/meta.c front/redis/admin/rights.c
  front/redis/admin/durability.c front/redis/admin/server.c
  front/redis/reply/docs.c front/redis/reply/tips.c
  front/redis/blocking/attempts.c front/redis/blocking/key_batches.c
  front/redis/blocking/waits.c
  front/redis/commands/bits.c front/redis/commands/block.c
  front/block_args.c front/redis/commands/cursor.c
  front/redis/commands/exec.c front/redis/commands/several.c
  front/redis/commands/flush.c
  front/redis/coat/guards.c
  front/redis/coat/write_guard.c
  front/redis/commands/key.c front/redis/commands/key_walk.c
  front/redis/commands/key_walk_moment.c front/redis/commands/multi.c
  front/redis/commands/random_key.c front/redis/admin/share.c
  front/redis/commands/scan.c
  front/redis/commands/scan_page.c front/redis/commands/script.c
  front/redis/commands/function.c
  front/redis/coat/lock.c
  front/redis/commands/string.c front/redis/commands/watch.c
  front/redis/sentinel/commands.c front/redis/sentinel/events.c
  front/redis/sentinel/names.c front/redis/sentinel/report.c
  front/redis/sentinel/sentinel.c front/redis/sentinel/view.c
  front/redis/sentinel/watcher.c front/redis/sentinel/assignments.c
  front/redis/stats/arguments.c front/redis/stats/lookups.c
  front/redis/stats/monitor.c front/redis/stats/slowlog.c
  front/redis/stats/outcomes.c
  front/redis/stats/stats.c front/redis/stats/totals.c
  front/redis/stats/traffic.c
  front/redis/pubsub/broadcast.c front/redis/pubsub/broadcast_message.c
  front/redis/pubsub/channels.c front/redis/pubsub/deliveries.c
  front/redis/pubsub/notify.c front/redis/pubsub/notify_flags.c
  front/redis/pubsub/notify_set.c front/redis/pubsub/publish.c
  front/redis/pubsub/pubsub.c front/redis/pubsub/push.c
  front/redis/pubsub/holdback.c front/redis/pubsub/reporter.c
  front/redis/pubsub/interest.c front/redis/pubsub/recipients.c
  front/redis/tracking/access.c front/redis/tracking/command.c
  front/redis/feed/feed.c front/redis/feed/requests.c
  front/redis/feed/event_order.c front/redis/feed/stranded.c
  front/redis/feed/event_shares.c
  front/redis/tracking/invalidate.c front/redis/tracking/shared_feed.c
  front/redis/tracking/key_table.c front/redis/tracking/prefixes.c
  front/redis/tracking/tracking.c
  front/redis/pubsub/slow_peers.c)
target_link_libraries(coat_front PUBLIC coat_shell coat_command_docs)
include(front/http/console/console.cmake)

# The REST API for keys is built on the client library.
target_sources(coat_front PRIVATE
  front/http/kv/backlog.c
  front/http/kv/format.c front/http/kv/key.c front/http/kv/openapi.c
  front/http/kv/delete_range.c front/http/kv/lock.c front/http/kv/txn.c
  front/http/kv/pool.c front/http/kv/query.c front/http/kv/scan.c
  front/http/kv/streams.c front/http/kv/watch.c front/http/kv/keyed_write.c)
target_link_libraries(coat_front PRIVATE coat_client)

set(program main.c config.c config_defaults.c config_file.c settings.c)
add_executable(coatcheckd ${program})
target_compile_definitions(coatcheckd PRIVATE
  COAT_LIBRAFT="${RAFT_VERSION}" COAT_ROCKSDB="${ROCKSDB_VERSION}")
target_link_libraries(coatcheckd PRIVATE coat_front PkgConfig::YAML)
if(COAT_JEMALLOC)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(coatcheckd PRIVATE PkgConfig::JEMALLOC)
  set_source_files_properties(shell/resources/memory/spill_file.c PROPERTIES
    COMPILE_DEFINITIONS COAT_JEMALLOC
    INCLUDE_DIRECTORIES "${JEMALLOC_INCLUDE_DIRS}")
endif()
install(TARGETS coatcheckd RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR}
  COMPONENT daemon)

# The same daemon with failpoints (shell/failpoint.h), for tests alone. Only the
# shell has any. Its sources that include that header are compiled again, and
# take the place of their objects in coat_shell. Run CMake again after adding
# such an include.
if(COAT_TESTS)
  get_target_property(shell coat_shell SOURCES)
  get_target_property(shell_libraries coat_shell LINK_LIBRARIES)
  add_executable(coatcheckd_failpoints ${program})
  foreach(source ${shell})
    file(STRINGS ${source} included REGEX "^#include.*/failpoint.h")
    if(included)
      target_sources(coatcheckd_failpoints PRIVATE ${source})
    endif()
  endforeach()
  target_compile_definitions(coatcheckd_failpoints PRIVATE COAT_FAILPOINTS
    $<TARGET_PROPERTY:coat_shell,COMPILE_DEFINITIONS>
    $<TARGET_PROPERTY:coatcheckd,COMPILE_DEFINITIONS>)
  target_link_libraries(coatcheckd_failpoints PRIVATE coat_front
    ${shell_libraries} PkgConfig::YAML)
endif()
