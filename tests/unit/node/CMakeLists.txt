add_subdirectory(store)
add_subdirectory(machine)
add_subdirectory(script)
add_subdirectory(core)
add_subdirectory(shell)
add_subdirectory(front)

pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
coat_unit_tests(main LIBS coat_daemon_test)
coat_unit_tests(doors WITH front/redis/talk.c LIBS coat_daemon_test)
coat_unit_tests(
  config
  WITH shell/scratch.c ${root}/node/config.c ${root}/node/config_file.c
    ${root}/node/config_defaults.c ${root}/node/settings.c
  LIBS coat_shell PkgConfig::YAML)
