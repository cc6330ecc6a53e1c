# coatcheck, the command line. Everything but main is a library for the tests.
pkg_check_modules(SMARTCOLS REQUIRED IMPORTED_TARGET smartcols)
pkg_check_modules(EDIT REQUIRED IMPORTED_TARGET libedit)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)

add_library(coat_cli STATIC cli.c report.c ask.c survey.c histogram.c bench.c
  operands.c suggest.c parse.c words.c keys.c near.c write_options.c
  range_options.c jsonl.c text_in.c json_parts.c csv.c fields.c rows.c columns.c
  progress.c beside.c cmd_keys.c cmd_many.c cmd_change.c
  cmd_scan.c cmd_watch.c cmd_load.c cmd_dump.c cmd_txn.c cmd_run.c
  cmd_lock.c cmd_lock_keeper.c
  cmd_keyspace.c cmd_status.c cmd_map.c cmd_cluster.c cmd_bench.c shell.c cmd_help.c)
target_sources(coat_cli PRIVATE alarms.c cmd_health.c)
target_sources(coat_cli PRIVATE part_file.c space_rows.c collection_rows.c
  cmd_load_args.c cmd_load_partial.c cmd_load_place.c cmd_load_until.c)
# Certificates.
target_sources(coat_cli PRIVATE cert.c cert_file.c cmd_cert.c cmd_cert_show.c)
# Users, and logging in.
target_sources(coat_cli PRIVATE password.c users.c user_list.c cmd_user.c
  cmd_role.c backup_users.c)
target_link_libraries(coat_cli PUBLIC coat_secret)
# Backups of whole clusters.
target_sources(coat_cli PRIVATE backup_dir.c backup_chain.c backup_take.c
  current_map.c backup_session.c backup_proof.c backup_give.c cmd_backup.c cmd_restore.c)
# Nodes and replicas come and go.
target_sources(coat_cli PRIVATE change_map.c meta.c plan.c copies.c waiting.c wait_options.c
  cmd_plan.c cmd_pause.c cmd_upgrade.c cmd_replica.c
  cmd_group.c cmd_move.c cmd_recover.c recover_force.c recover_read.c)
target_sources(coat_cli PRIVATE cmd_node.c cmd_node_list.c cmd_node_add.c
  cmd_node_change.c cmd_node_wait.c)
# Groups come and go.
target_sources(coat_cli PRIVATE cmd_group_replicas.c cmd_group_change.c
  cmd_group_list.c group_slots.c)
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
