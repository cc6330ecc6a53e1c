coat_fuzz(fuzz_peer_item SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_peer_item.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/peer_item)
coat_fuzz(fuzz_command SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_command.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/command)
coat_fuzz(fuzz_parts SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_parts.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/parts)
coat_fuzz(fuzz_reclaim SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_reclaim.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/reclaim)
coat_fuzz(fuzz_hello SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_hello.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/hello)
coat_fuzz(fuzz_discovery SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_discovery.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/discovery)
coat_fuzz(fuzz_router SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_router.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/router)

coat_fuzz(fuzz_await SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_await.c
  LIBS coat_proto CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/await)
coat_fuzz(fuzz_question SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_question.c
  ${CMAKE_SOURCE_DIR}/node/front/redis/pubsub/broadcast_message.c
  ${CMAKE_SOURCE_DIR}/node/front/redis/pubsub/channels.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/question)
coat_fuzz(fuzz_sentinel_report
  SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_sentinel_report.c
  ${CMAKE_SOURCE_DIR}/node/front/redis/sentinel/names.c
  ${CMAKE_SOURCE_DIR}/node/front/redis/sentinel/report.c
  ${CMAKE_SOURCE_DIR}/node/front/redis/sentinel/assignments.c
  ${CMAKE_SOURCE_DIR}/node/front/redis/sentinel/view.c
  ${CMAKE_SOURCE_DIR}/rpc/net/address.c
  LIBS coat_proto CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/sentinel_report)
coat_fuzz(fuzz_pieces SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_pieces.c
  ${CMAKE_SOURCE_DIR}/node/front/redis/reply/answer.c
  LIBS coat_rpc coat_proto CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/pieces)
# Scripts, and what their libraries parse.
coat_fuzz(fuzz_script SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_script.c
  LIBS coat_lua_rig CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/script)

# The daemon's settings file, and the files of a data directory.
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
coat_fuzz(fuzz_config SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_config.c
  ${CMAKE_SOURCE_DIR}/node/config.c ${CMAKE_SOURCE_DIR}/node/config_file.c
  ${CMAKE_SOURCE_DIR}/node/config_defaults.c ${CMAKE_SOURCE_DIR}/node/settings.c
  LIBS coat_shell PkgConfig::YAML
  CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/config)
coat_fuzz(fuzz_datadir SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_datadir.c
  LIBS coat_shell CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/datadir)
coat_fuzz(fuzz_sessions SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_sessions.c
  LIBS coat_core CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/sessions)

# Calls, on a host of the unit tests.
coat_fuzz(fuzz_calls SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_calls.c
  ${CMAKE_SOURCE_DIR}/tests/unit/node/machine/calls/caller.c
  ${CMAKE_SOURCE_DIR}/tests/unit/node/machine/calls/mock_host.c
  ${CMAKE_SOURCE_DIR}/tests/unit/node/machine/calls/mock_check.c
  LIBS coat_machine CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/calls)

coat_fuzz(fuzz_upstash SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_upstash.c
  ${CMAKE_SOURCE_DIR}/node/front/http/json_text.c
  ${CMAKE_SOURCE_DIR}/node/front/http/redis/commands.c
  ${CMAKE_SOURCE_DIR}/node/front/http/redis/reply.c
  ${CMAKE_SOURCE_DIR}/node/front/http/redis/request.c
  LIBS coat_rpc_pure PkgConfig::NODE_JSON coat_proto
  CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/upstash)
coat_fuzz(fuzz_json SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_json.c
  ${CMAKE_SOURCE_DIR}/tests/unit/node/machine/calls/caller.c
  ${CMAKE_SOURCE_DIR}/tests/unit/node/machine/calls/mock_host.c
  ${CMAKE_SOURCE_DIR}/tests/unit/node/machine/calls/mock_check.c
  LIBS coat_machine
  CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/json)
