# Tests of node/front. coat_daemon_test runs a daemon (../shell/daemon.h);
# redis/talk.c speaks to it byte by byte; redis/staged.c puts a Redis frontend
# into the test's own process.
coat_unit_tests(
  http/http
  redis/call redis/listen redis/reply/pieces redis/redis redis/stopping
  redis/commands/abandoned
  redis/admin/auth redis/admin/client_list redis/admin/ignored_config
  redis/admin/kill redis/admin/server
  redis/commands/bits redis/commands/block redis/commands/key
  redis/commands/key_walk redis/commands/multi redis/commands/rename
  redis/commands/scan redis/commands/scan_page redis/commands/script
  redis/commands/flush redis/commands/function
  redis/commands/string redis/commands/watch
  redis/pubsub/notify redis/pubsub/pubsub redis/pubsub/push
  redis/tracking/command
  WITH redis/talk.c
  LIBS coat_daemon_test)
coat_unit_tests(
  audit backpressure health throttle
  limits/pacing
  http/metrics http/process http/query http/routes
  http/json_text http/sessions
  native/resends native/translate
  http/redis/reply http/redis/request
  http/console/history
  redis/reply/answer redis/dedup redis/keys redis/retry redis/retry_order
  redis/void
  redis/admin/acl_rules
  redis/blocking/key_batches
  block_args redis/commands/cursor
  redis/pipeline/chain redis/pipeline/rule
  redis/pubsub/broadcast_message redis/pubsub/channels redis/pubsub/notify_flags
  redis/pubsub/holdback redis/pubsub/slow_peers
  redis/pubsub/interest redis/pubsub/recipients
  redis/sentinel/names redis/sentinel/report redis/sentinel/view
  redis/sentinel/watcher redis/sentinel/assignments
  redis/feed/feed redis/feed/feed_order redis/feed/event_order
  redis/tracking/key_table redis/tracking/prefixes once_id
  LIBS coat_front)
coat_unit_tests(
  authorize logins
  native/admin native/backpressure native/native native/reserved_connections
  native/status native/watch
  LIBS coat_daemon_test)
coat_unit_tests(
  redis/backpressure redis/database
  WITH redis/talk.c redis/staged.c
  LIBS coat_daemon_test coat_front)
target_link_options(unit_node_front_redis_backpressure PRIVATE
  -Wl,--wrap=conn_set_share)
coat_unit_tests(
  redis/across redis/commands/admission redis/reread
  redis/coat/guards redis/coat/write_guard
  doors
  redis/admin/cluster redis/pipeline/redirect
  redis/commands/several redis/admin/share redis/reply/outage
  redis/commands/exec redis/pipeline/memory_wait
  redis/pubsub/deliveries
  redis/tracking/tracking
  WITH redis/staged.c
  LIBS coat_front)
coat_unit_tests(
  redis/pubsub/broadcast
  WITH redis/talk.c ${root}/node/front/redis/pubsub/broadcast_message.c
  LIBS coat_daemon_test)

target_link_options(unit_node_front_native_resends PRIVATE
  -Wl,--wrap=progress_reported,--wrap=progress_list_groups,--wrap=shard_map
  -Wl,--wrap=conn_send,--wrap=conn_pending,--wrap=conn_quantum
  -Wl,--wrap=conn_pause,--wrap=conn_resume)
target_link_options(unit_node_front_redis_retry_order PRIVATE
  -Wl,--wrap=redis_submit,--wrap=conn_closing
  -Wl,--wrap=conn_pending,--wrap=conn_set_pending)
target_link_options(unit_node_front_redis_admin_cluster PRIVATE
  -Wl,--wrap=shard_leader_node,--wrap=shard_peers_up)
target_link_options(unit_node_front_redis_admin_share PRIVATE
  -Wl,--wrap=shard_leader_node,--wrap=vitals_reaches_majority)
target_link_options(unit_node_front_redis_pipeline_redirect PRIVATE
  -Wl,--wrap=detector_suspects_node)
target_link_options(unit_node_front_redis_reply_outage PRIVATE
  -Wl,--wrap=conn_peer_has_ended)
target_link_options(unit_node_front_redis_pubsub_deliveries PRIVATE
  -Wl,--wrap=conn_sent)
target_link_options(unit_node_front_redis_pipeline_memory_wait PRIVATE
  -Wl,--wrap=conn_prefer,--wrap=conn_has_stalled)
foreach(t across commands_admission reread commands_several tracking_tracking
        reply_outage pipeline_redirect commands_exec pipeline_memory_wait)
  foreach(f authorize_request shard_leader_node shard_clock conn_memory
          turns_within)
    target_link_options(unit_node_front_redis_${t} PRIVATE -Wl,--wrap=${f})
  endforeach()
endforeach()
foreach(t backpressure pubsub_deliveries database admin_cluster across reread
        commands_admission commands_several tracking_tracking
        admin_share pipeline_redirect reply_outage commands_exec
        pipeline_memory_wait)
  foreach(f conn_begin_bytes conn_end_bytes conn_pending conn_set_pending
          conn_closing conn_close conn_peer conn_pause conn_resume node_now
          shard_map authorize_internal links_send_message progress_reported
          progress_of_owner conn_batch_max conn_quantum
          progress_reported_for conn_gather conn_hold links_reach_all)
    target_link_options(unit_node_front_redis_${t} PRIVATE -Wl,--wrap=${f})
  endforeach()
endforeach()
target_link_options(unit_node_front_redis_void PRIVATE -Wl,--wrap=authorize_internal)
get_target_property(answering unit_node_front_redis_across LINK_OPTIONS)
target_link_options(unit_node_front_redis_coat_guards PRIVATE ${answering}
  -Wl,--wrap=conn_peer_has_ended)
target_link_options(unit_node_front_doors PRIVATE ${answering}
  -Wl,--wrap=shard_leader_changes,--wrap=conn_peer_has_ended
  -Wl,--wrap=post_to,--wrap=admin_error,--wrap=detector_suspects_node)
