# coatcheck, the command line. Everything but main is a library for the tests.
pkg_check_modules(SMARTCOLS REQUIRED IMPORTED_TARGET smartcols)
pkg_check_modules(EDIT REQUIRED IMPORTED_TARGET libedit)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)

add_library(coat_cli STATIC
  cli.c cmd_help.c operands.c options.c parse.c password.c progress.c report.c
  shell.c suggest.c words.c
  admin/activity.c admin/slow_rows.c admin/top_rows.c
  admin/alarms.c admin/ask.c admin/change_map.c admin/copy_progress.c
  admin/current_map.c admin/meta_request.c admin/plan.c
  admin/slot_locks.c admin/survey.c admin/wait_options.c admin/waiting.c
  archive/cmd_archive.c archive/agent/agent.c archive/agent/calls.c
  archive/agent/contest.c archive/agent/upkeep.c archive/agent/upload_guard.c
  archive/agent/location.c archive/agent/maintenance.c archive/agent/prune.c
  archive/agent/primary.c archive/agent/shipping.c archive/agent/trouble.c
  archive/follow/following.c archive/follow/loading.c archive/follow/spool.c
  auth/cert.c auth/cert_file.c auth/cmd_cert.c auth/cmd_cert_show.c
  auth/cmd_role.c auth/cmd_user.c auth/user_list.c auth/users.c
  backup/backup_chain.c backup/backup_create.c backup/backup_dir.c
  backup/backup_proof.c backup/backup_restore.c backup/backup_session.c
  backup/backup_chunks.c backup/backup_series.c backup/backup_users.c
  backup/cmd_backup.c backup/cmd_restore.c backup/restore_setup.c
  backup/restore_run.c archive/archive_index.c archive/archive_plan.c
  archive/archive_reader.c archive/growth.c archive/moment.c archive/zone.c
  archive/time_gap.c
  archive/delete_burst.c archive/inspect_list.c archive/inspect_verify.c
  archive/inspect_salvage.c archive/agent/marker_watch.c
  archive/agent/presence.c archive/agent/successor.c
  cluster/cmd_cluster.c cluster/cmd_group.c cluster/cmd_group_change.c
  cluster/cmd_group_list.c cluster/cmd_group_merge.c
  cluster/cmd_group_replicas.c cluster/cmd_health.c
  cluster/compact.c
  cluster/cmd_map.c cluster/cmd_move.c cluster/cmd_node.c cluster/cmd_node_add.c
  cluster/cmd_node_change.c cluster/cmd_node_list.c cluster/cmd_node_wait.c
  cluster/cmd_plan.c cluster/recover/cmd_recover.c cluster/cmd_replica.c
  cluster/cmd_settings.c cluster/cmd_status.c cluster/cmd_upgrade.c
  admin/upgrade_changes.c
  cluster/cmd_slow.c cluster/cmd_top.c
  cluster/node_operand.c cluster/recover/recover_force.c cluster/recover/recover_read.c
  demo/cluster.c demo/cmd_demo.c demo/directory.c demo/nodes.c demo/output.c
  demo/process.c
  doctor/cmd_doctor.c doctor/facts.c
  dump/beside.c dump/cmd_dump.c dump/cmd_load.c dump/cmd_load_args.c
  dump/bitmap_rows.c
  dump/collection_rows_dump.c dump/collection_rows_load.c dump/hash_rows.c
  dump/hash_order.c dump/jsonl.c dump/keyspace_rows.c dump/level_row.c
  dump/library_rows.c
  dump/loader/load_checkpoint.c dump/loader/load_expiry.c
  dump/loader/load_partial.c dump/loader/load_repeats.c
  dump/loader/load_step.c dump/loader/loader.c
  dump/rdb/rdb_check.c dump/rdb/rdb_input.c dump/rdb/rdb_load.c
  dump/dump_scan.c dump/dump_snapshot.c
  dump/rdb/rdb_dump.c dump/rdb/rdb_output.c dump/rdb/spool.c
  file/atomic_file.c file/columns.c file/csv.c file/fields.c file/json_parts.c
  file/rows.c file/temp_file.c file/text_in.c
  kv/bench.c kv/cmd_bench.c kv/cmd_change.c kv/cmd_keys.c kv/cmd_keyspace.c
  kv/cmd_lock.c kv/cmd_lock_keeper.c kv/cmd_many.c kv/cmd_run.c kv/cmd_scan.c
  kv/cmd_txn.c kv/cmd_watch.c kv/histogram.c kv/key_hint.c kv/keys.c
  kv/range_options.c kv/write_options.c
  rescue/grants.c rescue/rescue.c rescue/staging.c rescue/target.c
  rescue/temp_node.c rescue/workspace.c rescue/write_back.c
  standby/cmd_standby.c standby/role_change.c standby/role_link.c
  standby/role_report.c standby/torn.c
  storage/directory.c storage/rclone.c storage/rclone_http.c storage/remote.c
  storage/storage.c storage/space.c)
target_link_libraries(coat_cli PUBLIC coat_agent coat_secret coat_view)
target_link_libraries(coat_cli PUBLIC coat_client PkgConfig::SMARTCOLS
  PkgConfig::JANSSON PkgConfig::EDIT PkgConfig::ZLIB m)

add_executable(coatcheck main.c)
target_link_libraries(coatcheck PRIVATE coat_cli)
install(TARGETS coatcheck RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR}
  COMPONENT cli)

# The manual page and the completions, made of what the program says itself.
set(cli_texts ${CMAKE_CURRENT_BINARY_DIR}/texts)
add_custom_command(
  OUTPUT ${cli_texts}/coatcheck.1 ${cli_texts}/coatcheck
         ${cli_texts}/_coatcheck ${cli_texts}/coatcheck.fish
  COMMAND ${CMAKE_COMMAND} -E make_directory ${cli_texts}
  COMMAND coatcheck help --man > ${cli_texts}/coatcheck.1
  COMMAND coatcheck completion bash > ${cli_texts}/coatcheck
  COMMAND coatcheck completion zsh > ${cli_texts}/_coatcheck
  COMMAND coatcheck completion fish > ${cli_texts}/coatcheck.fish
  DEPENDS coatcheck VERBATIM)
add_custom_target(coatcheck_texts ALL DEPENDS ${cli_texts}/coatcheck.1)
install(FILES ${cli_texts}/coatcheck.1 COMPONENT cli
  DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${cli_texts}/coatcheck COMPONENT cli
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
set(zsh_folder site-functions)
if(COAT_PACKAGES)
  set(zsh_folder vendor-completions) # below /usr, Debian's zsh looks there
endif()
install(FILES ${cli_texts}/_coatcheck COMPONENT cli
  DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/${zsh_folder})
install(FILES ${cli_texts}/coatcheck.fish COMPONENT cli
  DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
