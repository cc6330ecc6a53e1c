# Tests of proto/.
coat_unit_tests(
  alarm given_up identity slot slot_set
  archive/archive_file archive/lineage
  archive/archive archive/notice
  auth/access auth/login auth/rights auth/rights_required
  auth/command_rules auth/denials auth/channel_rules auth/old_rules
  backup/backup backup/backup_file backup/copy_item backup/restore
  backup/page_bits backup/restore_split
  base/crc base/decimal base/glob
  standby/diagnosis
  text/base64 text/json_scan text/unicode text/utf8
  call/answer call/call_check call/call_keys call/calls call/eval call/exec
  call/function call/takes
  codec/activity codec/top
  call/call_level call/call_plan call/copy_database call/score_text
  codec/codec codec/codec_fast codec/envelope codec/codec_operate
  codec/codec_plan codec/codec_stream codec/join codec/map_codec
  codec/slot_ranges
  json/doc json/jsonpath
  map/claims map/founding
  map/map map/map_change map/map_group map/map_initial map/map_move
  map/map_recover map/map_zones map/recover map/slot_balance standby/standby
  merge/txn_merge op/key_filter
  op/await op/keyspace op/operation op/operation_check op/round op/scan
  op/guard op/scan_cover op/value_type op/watch
  rdb/bloom rdb/rdb rdb/rdb_io rdb/rdb_module
  LIBS coat_proto)
coat_unit_tests(call/table/command_docs call/table/syntax
  LIBS coat_command_docs)
coat_unit_tests(
  base/arena base/blob base/bytes base/hash_table base/latency_buckets base/log
  base/sorted base/status
  LIBS coat_base)
target_compile_definitions(unit_proto_alarm PRIVATE ROOT="${CMAKE_SOURCE_DIR}")

# For people: ninja rights_bench (see tests/bench/README.md).
add_executable(rights_bench EXCLUDE_FROM_ALL
  ${CMAKE_SOURCE_DIR}/tests/bench/rights_bench.c)
target_link_libraries(rights_bench PRIVATE coat_secret)
