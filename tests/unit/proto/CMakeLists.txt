# Tests of proto/ and proto/base/, one program per source file.
foreach(t bytes arena blob sorted hashed status log durations)
  coat_unit_test(unit_proto_base_${t} SOURCES base/test_${t}.c LIBS coat_base)
endforeach()
foreach(t crc slot codec codec_fast codec_operate codec_map codec_stream
    decimal glob operation operation_check scan scan_cover watch map map_change join
    map_initial map_codec map_move slot_set place_slots codec_plan keyspace
    identity given_up recover map_recover claims)
  coat_unit_test(unit_proto_${t} SOURCES test_${t}.c LIBS coat_proto)
endforeach()
coat_unit_test(unit_proto_map_group SOURCES test_map_group.c LIBS coat_proto)
foreach(t answer call_check calls exec)
  coat_unit_test(unit_proto_${t} SOURCES test_${t}.c LIBS coat_proto)
endforeach()
foreach(t access rights login call_keys)
  coat_unit_test(unit_proto_${t} SOURCES test_${t}.c LIBS coat_proto)
endforeach()
coat_unit_test(unit_proto_eval SOURCES test_eval.c LIBS coat_proto)
coat_unit_test(unit_proto_alarm SOURCES test_alarm.c LIBS coat_proto)
target_compile_definitions(unit_proto_alarm PRIVATE ROOT="${CMAKE_SOURCE_DIR}")
coat_unit_test(unit_proto_await SOURCES test_await.c LIBS coat_proto)
foreach(t copy_item backup backup_file restore)
  coat_unit_test(unit_proto_${t} SOURCES test_${t}.c LIBS coat_proto)
endforeach()

# For people: ninja rights_bench (see tests/bench/README.md).
add_executable(rights_bench EXCLUDE_FROM_ALL
  ${CMAKE_SOURCE_DIR}/tests/bench/rights_bench.c)
target_link_libraries(rights_bench PRIVATE coat_secret)
