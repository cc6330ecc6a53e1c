# The state machine turns log entries into writes, without a clock or I/O.
add_library(coat_machine STATIC
  host/apply_host.c command.c digest.c machine.c machine_needs.c operations.c
  host/overlay.c host/page_prefetch.c paged_string.c pause.c read_hint.c scan_run.c view.c
  ../store/layout.c ../store/write_set.c
  host/spill.c calls/merge_sort.c
  calls/args.c calls/call.c calls/dispatch.c calls/piece.c calls/read_call.c
  calls/scratch_host.c calls/scratch_rows.c calls/script/script_context.c
  calls/script/script_run.c calls/script/script_scan.c calls/script/script_store.c
  calls/script/library_set.c calls/script/library_store.c calls/scratch_trees.c
  calls/script/script_flush.c
  calls/script/script_guard.c
  collection/collection.c collection/packed.c collection/page.c
  collection/bulk.c collection/deadline_index.c collection/field_deadlines.c
  collection/paged.c collection/pager.c collection/tree.c
  collection/tree_change.c collection/long_member.c collection/removal.c
  machine_load.c history/history.c
  history/image_row.c history/images.c history/images_record.c
  history/leader_ids.c
  history/event_log.c history/event_row.c
  history/cut_log.c standby/catalog.c standby/role_log.c
  history/image_read.c history/trim.c
  standby/replay_page.c standby/replay_state.c standby/torn_read.c
  move/copy_page.c move/copy_run.c move/move.c move/move_cleanup.c
  move/move_next.c
  flat_record.c ops/machine_assemble.c
  ops/machine_access.c ops/machine_call.c ops/machine_condition.c
  ops/machine_copy.c ops/machine_expire.c ops/machine_import.c
  ops/machine_evict.c ops/machine_flush.c state/eviction.c
  ops/machine_keyspace.c ops/machine_map.c ops/machine_move.c
  ops/machine_number.c ops/machine_part.c ops/machine_reclaim.c
  ops/machine_recover.c ops/machine_remember.c ops/machine_round.c
  ops/machine_session.c ops/machine_sweep.c ops/machine_transact.c ops/machine_tree.c
  ops/machine_verify.c ops/machine_write.c
  standby/gate.c standby/read_only.c standby/write_fence.c
  state/expiry.c state/keyspaces.c state/locks.c state/parts.c state/reclaim.c
  state/sessions.c state/sessions_import.c state/sessions_index.c
  state/due_filter.c state/tree_owner.c state/written.c
  ops/machine_once.c state/guard_record.c ops/no_change.c ops/machine_stage.c
  txn/deferred.c txn/split_pages.c txn/transfer.c types/assign_pages.c
  txn/lock_read.c txn/predict.c txn/remote_peek.c txn/remote_time.c
  txn/remote.c txn/split.c txn/transact.c txn/txn_run.c
  types/assign.c types/float80.c types/lcs.c types/number.c types/sort.c types/stream_id.c
  types/stream/stream.c types/stream/stream_consume.c types/stream/stream_export.c
  types/stream/stream_delete.c types/stream/stream_group.c types/stream/stream_info.c
  types/dump/dump.c types/dump/restore.c types/string/string_value.c
  types/string/increx.c
  types/json/json_array.c types/json/json_call.c types/json/json_index.c
  types/json/json_read.c types/json/json_scalar.c types/json/json_seek.c
  types/json/json_summary.c types/json/json_value.c types/json/json_write.c
  types/bitmap.c types/geo/geo.c types/geo/geo_search.c types/geo/geohash.c
  types/hyperloglog.c types/geo/trig.c
  types/type_hash.c types/type_key.c types/type_list.c types/type_members.c
  types/bloom/bloom_commands.c types/bloom/bloom_value.c
  types/hash_fields.c types/type_hash_expiry.c
  types/type_set.c types/type_stream.c types/type_string.c types/type_zset.c
  types/zset_combine.c types/zset_range.c)
target_link_libraries(coat_machine PUBLIC coat_proto m)
# Forbid fused multiply-adds, so that all replicas compute the same results:
# they round differently, and only some CPUs have them.
set_source_files_properties(
  types/geo/geo.c types/geo/geo_search.c types/geo/geohash.c types/hyperloglog.c
  types/geo/trig.c PROPERTIES COMPILE_OPTIONS -ffp-contract=off)
