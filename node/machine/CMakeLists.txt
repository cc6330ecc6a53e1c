# machine: entries to writes, deterministic. No clock, no I/O.
add_library(coat_machine STATIC
  command.c expiry.c keyspaces.c machine.c machine_condition.c
  machine_copy.c machine_expire.c machine_keyspace.c machine_map.c
  machine_access.c
  machine_needs.c machine_foresee.c
  machine_number.c machine_part.c machine_remember.c machine_session.c
  machine_sweep.c machine_transact.c machine_verify.c digest.c machine_write.c operations.c parts.c
  scan_run.c
  sessions.c sessions_index.c view.c written.c
  # slots that move
  copy_page.c copy_run.c machine_import.c machine_recover.c machine_move.c move.c move_next.c
  sessions_import.c waste.c
  # what is left of dead trees
  tree_owner.c reclaim.c machine_reclaim.c
  # pure files of the store: key layout and write sets
  ${CMAKE_SOURCE_DIR}/node/store/layout.c
  ${CMAKE_SOURCE_DIR}/node/store/write_set.c)
target_link_libraries(coat_machine PUBLIC coat_proto)

# Calls: what they run on.
target_sources(coat_machine PRIVATE calls/call.c calls/run.c calls/draft.c
  calls/look.c desk.c host.c machine_call.c machine_tree.c scout.c)

# ... scripts.
target_sources(coat_machine PRIVATE calls/rehearsal.c calls/scene.c
  calls/shelf.c calls/listing.c)

# ... keys and strings.
target_sources(coat_machine PRIVATE calls/number.c calls/words.c
  calls/type_key.c calls/type_string.c calls/lcs.c calls/sort.c)

# ... collections; hashes, sets and lists.
target_sources(coat_machine PRIVATE calls/page.c calls/pager.c calls/tree.c
  calls/tree_change.c calls/packed.c calls/paged.c calls/collection.c
  calls/extended.c calls/type_hash.c calls/type_set.c calls/type_list.c
  calls/type_members.c calls/piece.c)

# ... sorted sets and streams.
target_sources(coat_machine PRIVATE calls/type_zset.c calls/zset_range.c
  calls/zset_combine.c calls/type_stream.c calls/stream_id.c)

target_link_libraries(coat_machine PUBLIC m)
