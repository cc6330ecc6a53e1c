# libcoatcheck.so and libcoatcheck.a. Their sources are compiled separately,
# most for size, and the linker drops whatever no public function reaches.

# All that the libraries may contain from other directories. A reference to
# anything else fails the link.
set(from_rpc
  calls.c conn.c conn_backlog.c conn_count.c conn_fairness.c conn_input.c
  conn_reserve.c conn_set.c conn_slow.c dial_queue.c dialer.c frame.c
  net/address.c net/descriptors.c net/lookup.c net/nosigpipe.c net/pipe.c
  net/tcp.c
  tls/tls.c tls/tls_context.c tls/tls_flaws.c tls/tls_handshake.c tls/tls_hub.c
  tls/tls_pem.c tls/tls_verify.c)
set(from_proto
  given_up.c identity.c slot.c slot_set.c auth/access.c
  base/arena.c base/blob.c base/bytes.c base/crc.c base/decimal.c base/glob.c
  base/headroom.c base/log.c base/status.c
  call/answer.c call/call_check.c call/call_keys.c call/call_level.c
  call/call_plan.c call/calls.c call/eval.c call/exec.c call/function.c
  call/copy_database.c call/takes.c
  codec/codec.c codec/codec_fast.c codec/codec_operate.c codec/codec_stream.c
  codec/envelope.c codec/join.c codec/map_codec.c codec/slot_ranges.c
  map/map.c map/map_move.c map/map_recover.c map/map_role.c
  op/await.c op/guard.c op/keyspace.c op/operation.c op/operation_check.c
  op/round.c op/scan.c op/scan_cover.c op/snapshot.c op/value_type.c op/watch.c
  merge/txn_merge.c
  text/base64.c)
list(TRANSFORM from_rpc PREPEND ${PROJECT_SOURCE_DIR}/rpc/)
list(TRANSFORM from_proto PREPEND ${PROJECT_SOURCE_DIR}/proto/)

add_library(coat_thin OBJECT ${client_sources} ${from_rpc} ${from_proto})
add_dependencies(coat_thin coat_status_header coat_pb)
set_target_properties(coat_thin PROPERTIES POSITION_INDEPENDENT_CODE ON
  EXPORT_COMPILE_COMMANDS OFF)
target_compile_definitions(coat_thin PRIVATE COAT_LIBRARY)
target_compile_options(coat_thin PRIVATE -ffunction-sections -fdata-sections
  -fno-semantic-interposition -fno-plt $<$<NOT:$<CONFIG:Debug>>:-Os>)
# Every request passes through these, and -Os would inline hardly anything.
set(for_speed client.c engine/engine.c engine/fallback.c engine/link.c
  engine/order.c engine/request.c engine/routes.c ../rpc/calls.c ../rpc/conn.c
  ../rpc/frame.c ../proto/identity.c ../proto/base/crc.c
  ../proto/codec/codec_fast.c ../proto/codec/codec_operate.c
  ../proto/op/operation.c)
if(CMAKE_BUILD_TYPE STREQUAL Release AND NOT COAT_SANITIZE)
  set_source_files_properties(${for_speed} PROPERTIES COMPILE_OPTIONS -O2)
endif()
# Applications call the library on small stacks: see STACK in coatcheck.h.
if(NOT COAT_SANITIZE)
  target_compile_options(coat_thin PRIVATE -Wframe-larger-than=5120 -Walloca)
endif()
pkg_check_modules(COAT_CODECS REQUIRED QUIET IMPORTED_TARGET libprotobuf-c
  libisal)
set(thin_needs PkgConfig::COAT_CODECS PkgConfig::LIBUV PkgConfig::OPENSSL
  Threads::Threads)
target_link_libraries(coat_thin PRIVATE ${thin_needs})
set(thin_objects $<TARGET_OBJECTS:coat_thin> $<TARGET_OBJECTS:coat_pb>)

# libcoatcheck.so: only coat_* is visible.
add_library(coatcheck_shared SHARED ${thin_objects})
set_target_properties(coatcheck_shared PROPERTIES OUTPUT_NAME coatcheck
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/coatcheck.map)
target_link_libraries(coatcheck_shared PRIVATE ${thin_needs})
# nodelete: after a dlclose() the thread of a look-up that hangs still returns to
# its code (rpc/net/lookup.h).
target_link_options(coatcheck_shared PRIVATE
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/coatcheck.map
  -Wl,--exclude-libs,ALL -Wl,-z,nodelete -Wl,--gc-sections)
if(COAT_SANITIZE)
  # Sanitizers keep all global data alive, and with it all that it refers to.
  set(kept_alive $<TARGET_FILE:coat_proto> $<TARGET_FILE:coat_base>)
  target_link_libraries(coatcheck_shared PRIVATE coat_proto)
else()
  target_link_options(coatcheck_shared PRIVATE -Wl,-z,defs)
endif()
if(CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_BUILD_TYPE STREQUAL Release AND
   NOT COAT_SANITIZE)
  # The objects keep their machine code too, for the static library.
  target_compile_options(coat_thin PRIVATE -flto -ffat-lto-objects)
  target_link_options(coatcheck_shared PRIVATE -flto -flto-partition=one -Os
    -fno-plt -ffunction-sections -fdata-sections)
endif()
include(CheckLinkerFlag)
check_linker_flag(C "-Wl,--fatal-warnings,-z,pack-relative-relocs" COAT_HAS_RELR)
if(COAT_HAS_RELR)
  target_link_options(coatcheck_shared PRIVATE -Wl,-z,pack-relative-relocs)
endif()

# libcoatcheck.a: one object whose other symbols are local, so that a program
# can have names like ours.
set(static_a ${CMAKE_CURRENT_BINARY_DIR}/libcoatcheck.a)
set(whole_o ${CMAKE_CURRENT_BINARY_DIR}/coatcheck_whole.o)
set(static_o ${CMAKE_CURRENT_BINARY_DIR}/coatcheck.o)
add_custom_command(
  OUTPUT ${static_a}
  COMMAND ${CMAKE_LINKER} -r --unique=.text.* --unique=.data.*
          --unique=.rodata.* -o ${whole_o} ${thin_objects} ${kept_alive}
  COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=coat_[!_]*
          --remove-section=.gnu.lto_* --remove-section=.gnu.debuglto_* ${whole_o}
  COMMAND ${CMAKE_LINKER} -r --gc-sections --gc-keep-exported -o ${static_o}
          ${whole_o}
  COMMAND ${CMAKE_COMMAND} -E rm -f ${static_a}
  COMMAND ${CMAKE_AR} qcs ${static_a} ${static_o}
  DEPENDS coat_thin coat_pb ${thin_objects} ${kept_alive}
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(coatcheck_static ALL DEPENDS ${static_a})
