# proto: what two processes must agree on. base/ includes nothing else of ours.
add_library(coat_base STATIC
  base/arena.c base/blob.c base/bytes.c base/hash_table.c base/headroom.c
  base/log.c base/status.c)
set_property(TARGET coat_base PROPERTY POSITION_INDEPENDENT_CODE ON)
# With -fPIC alone, GCC inlines only static functions.
target_compile_options(coat_base PRIVATE -fno-semantic-interposition)

set(pb ${CMAKE_CURRENT_BINARY_DIR})
add_custom_command(
  OUTPUT ${pb}/client.pb-c.c ${pb}/client.pb-c.h
         ${pb}/envelope.pb-c.c ${pb}/envelope.pb-c.h
  COMMAND ${PROTOC_C} --c_out=${pb} --proto_path=${CMAKE_CURRENT_SOURCE_DIR}
          ${CMAKE_CURRENT_SOURCE_DIR}/client.proto
          ${CMAKE_CURRENT_SOURCE_DIR}/envelope.proto
  DEPENDS client.proto envelope.proto)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

# Generated code is not held to our warnings.
add_library(coat_pb OBJECT ${pb}/client.pb-c.c ${pb}/envelope.pb-c.c)
target_compile_options(coat_pb PRIVATE -w -ffunction-sections -fdata-sections)
set_property(TARGET coat_pb PROPERTY POSITION_INDEPENDENT_CODE ON)

target_link_libraries(coat_pb PUBLIC PkgConfig::PROTOBUF_C)

add_library(coat_proto STATIC
  alarm.c given_up.c identity.c slot.c slot_set.c
  archive/archive.c
  auth/access.c auth/access_change.c auth/login.c auth/rights.c
  auth/rights_required.c auth/command_rules.c auth/command_table.c
  auth/denials.c auth/channel_rules.c auth/old_rules.c
  backup/backup.c backup/backup_file.c backup/copy_item.c backup/restore.c
  backup/page_bits.c backup/restore_split.c
  archive/images.c archive/notice.c standby/replay.c standby/replay_torn.c
  archive/archive_file.c archive/archive_name.c archive/lineage.c
  base/crc.c base/decimal.c base/glob.c base/invariant.c
  call/answer.c call/call_check.c call/call_keys.c call/calls.c call/eval.c
  call/call_plan.c call/copy_database.c call/takes.c
  call/call_level.c call/exec.c call/function.c call/score_text.c
  codec/activity.c codec/top.c
  codec/codec.c codec/codec_fast.c codec/codec_operate.c
  codec/codec_plan.c codec/codec_stream.c codec/envelope.c codec/join.c
  codec/map_codec.c codec/slot_ranges.c
  json/doc.c json/doc_edit.c json/doc_parse.c json/jsonpath.c
  json/jsonpath_select.c
  map/claims.c map/founding.c
  map/map.c map/map_change.c map/map_group.c map/map_initial.c
  map/map_move.c map/map_recover.c map/recover.c map/slot_balance.c
  map/map_role.c map/map_zones.c
  standby/diagnosis.c
  standby/standby.c standby/standby_refusal.c standby/role_table.c
  merge/txn_merge.c op/key_filter.c
  op/await.c op/guard.c op/keyspace.c op/operation.c op/operation_check.c
  op/round.c op/scan.c op/scan_cover.c op/snapshot.c op/value_type.c op/watch.c
  rdb/bloom.c
  rdb/rdb_file.c rdb/rdb_io.c rdb/rdb_pack.c rdb/rdb_stream.c rdb/rdb_value.c
  rdb/rdb_cbor.c rdb/rdb_module.c rdb/rdb_template.c rdb/rdb_writer.c
  text/base64.c text/json_scan.c text/unicode.c text/utf8.c
  $<TARGET_OBJECTS:coat_pb>)
add_dependencies(coat_proto coat_pb)
set_property(TARGET coat_proto PROPERTY POSITION_INDEPENDENT_CODE ON)
target_compile_options(coat_proto PRIVATE -fno-semantic-interposition)
target_link_libraries(coat_proto PUBLIC coat_base PkgConfig::ISAL
  PkgConfig::XXHASH PkgConfig::PROTOBUF_C)
if(COAT_SANITIZE)
  set_source_files_properties(base/invariant.c PROPERTIES
    COMPILE_DEFINITIONS COAT_SANITIZED)
endif()

add_library(coat_command_docs STATIC
  call/table/command_docs.c call/table/syntax.c)
target_link_libraries(coat_command_docs PUBLIC coat_proto)
