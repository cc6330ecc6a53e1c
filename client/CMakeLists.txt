# client: the library (shared, static, pkg-config, CMake package) and the CLI.

# enum coat_status is written from the one list of statuses.
set(status_h ${PROJECT_BINARY_DIR}/coatcheck_status.h)
set(status_list ${PROJECT_SOURCE_DIR}/proto/base/status.h)
add_custom_command(
  OUTPUT ${status_h}
  COMMAND ${CMAKE_COMMAND} -DIN=${status_list} -DOUT=${status_h}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/status.cmake
  DEPENDS ${status_list} status.cmake VERBATIM)
add_custom_target(coat_status_header DEPENDS ${status_h})

# The library's own objects, for the tests, the CLI and both libraries.
add_library(coat_client STATIC
  answer.c batch.c client.c election.c environment.c keyspace.c lock.c operate.c
  embedded.c loop.c options.c run.c session.c status.c transact.c wait.c
  json/document.c engine/across.c
  engine/cert_reload.c engine/detail.c engine/engine.c engine/fail_fast.c
  engine/failover.c engine/fallback.c engine/handshake.c
  engine/leave.c engine/link.c engine/login.c engine/map_fetch.c engine/order.c
  engine/outcome/reporter.c
  engine/primary/choice.c engine/primary/primary.c engine/primary/probe.c
  engine/pieces.c engine/request.c engine/retry.c engine/routes.c
  engine/settle.c engine/sleep.c engine/timing/catch_up.c engine/timing/pacer.c
  stream/cursor.c stream/flow.c stream/listing.c stream/merge.c
  stream/scan.c stream/scan_tools.c
  stream/watch.c stream/watch_moves.c stream/watch_positions.c
  stream/watch_anchors.c stream/watch_tools.c)
add_dependencies(coat_client coat_status_header)
set_target_properties(coat_client PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_link_libraries(coat_client PUBLIC coat_rpc)

# libcoatcheck.so: only coat_* is visible.
add_library(coatcheck_shared SHARED $<TARGET_OBJECTS:coat_client>)
add_dependencies(coatcheck_shared coat_status_header)
set_target_properties(coatcheck_shared PROPERTIES OUTPUT_NAME coatcheck
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/coatcheck.map)
target_link_libraries(coatcheck_shared PRIVATE coat_rpc)
# nodelete: after a dlclose() the thread of a look-up that hangs still returns to
# its code (rpc/net/lookup.h).
target_link_options(coatcheck_shared PRIVATE
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/coatcheck.map
  -Wl,--exclude-libs,ALL -Wl,-z,nodelete)

include(static.cmake)
include(install.cmake)
include(embed.cmake)
if(COAT_CLI OR COAT_SERVER)
  add_subdirectory(view)
endif()
if(COAT_CLI)
  add_subdirectory(agent)
  add_subdirectory(cli)
endif()
