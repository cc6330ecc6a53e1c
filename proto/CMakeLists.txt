# proto: what two processes must agree on. base/ includes libc only.
add_library(coat_base STATIC base/status.c base/bytes.c base/blob.c
  base/arena.c base/hashed.c base/log.c)
set_property(TARGET coat_base PROPERTY POSITION_INDEPENDENT_CODE ON)

find_program(PROTOC_C NAMES protoc-c REQUIRED)
set(pb ${CMAKE_CURRENT_BINARY_DIR})
add_custom_command(
  OUTPUT ${pb}/client.pb-c.c ${pb}/client.pb-c.h
  COMMAND ${PROTOC_C} --c_out=${pb} --proto_path=${CMAKE_CURRENT_SOURCE_DIR}
          ${CMAKE_CURRENT_SOURCE_DIR}/client.proto
  DEPENDS client.proto)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

# Generated code is not held to our warnings.
add_library(coat_pb OBJECT ${pb}/client.pb-c.c)
target_compile_options(coat_pb PRIVATE -w)
set_property(TARGET coat_pb PROPERTY POSITION_INDEPENDENT_CODE ON)

target_link_libraries(coat_pb PUBLIC PkgConfig::PROTOBUF_C)

add_library(coat_proto STATIC crc.c slot.c codec.c codec_fast.c codec_map.c
  codec_operate.c codec_stream.c decimal.c glob.c operation.c
  operation_check.c scan.c scan_cover.c watch.c keyspace.c identity.c given_up.c map.c
  join.c map_change.c map_codec.c map_initial.c map_move.c
  slot_set.c place_slots.c codec_plan.c recover.c map_recover.c claims.c
  $<TARGET_OBJECTS:coat_pb>)
target_sources(coat_proto PRIVATE alarm.c)
target_sources(coat_proto PRIVATE map_group.c)
# Users, and what they may do.
target_sources(coat_proto PRIVATE access.c access_change.c rights.c login.c
  rights_lack.c)
# Redis' commands as operations.
target_sources(coat_proto PRIVATE answer.c calls.c exec.c call_keys.c
  call_check.c)
# Waiting until there is something.
target_sources(coat_proto PRIVATE await.c)
# Scripts.
target_sources(coat_proto PRIVATE eval.c)
# Backups, and how they come back.
target_sources(coat_proto PRIVATE copy_item.c backup.c backup_file.c restore.c)
add_dependencies(coat_proto coat_pb)
set_property(TARGET coat_proto PROPERTY POSITION_INDEPENDENT_CODE ON)
target_link_libraries(coat_proto PUBLIC coat_base PkgConfig::ISAL
  PkgConfig::XXHASH PkgConfig::PROTOBUF_C)
