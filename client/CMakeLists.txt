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

# The sources of the public functions.
set(client_sources
  answer.c batch.c client.c election.c environment.c keyspace.c lock.c operate.c
  loop.c options.c run.c session.c status.c transact.c wait.c
  engine/across.c engine/batch/atomic_batch.c stream/acquire.c
  engine/login/cert_reload.c engine/detail.c engine/engine.c engine/fail_fast.c
  engine/failover.c engine/fallback.c engine/login/handshake.c
  engine/leave.c engine/link.c engine/login/login.c engine/map_fetch.c engine/order.c
  engine/nearest.c engine/once.c engine/outcome/reporter.c
  engine/primary/choice.c engine/primary/primary.c engine/primary/probe.c
  engine/pieces.c engine/request.c engine/retry.c engine/routes.c
  engine/settle.c engine/sleep.c engine/timing/catch_up.c engine/timing/pacer.c
  stream/command.c stream/cursor.c stream/flow.c stream/listing.c stream/merge.c
  stream/position.c stream/scan.c stream/scan_snapshot.c stream/scan_tools.c
  stream/snapshot.c
  stream/watch.c stream/watch_moves.c stream/watch_positions.c
  stream/watch_anchors.c stream/watch_tools.c stream/watch_whole.c)

# For the daemon, the CLI and the tests.
add_library(coat_client STATIC ${client_sources} embedded.c json/document.c)
add_dependencies(coat_client coat_status_header)
set_target_properties(coat_client PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_link_libraries(coat_client PUBLIC coat_rpc)

include(library.cmake)
include(install.cmake)
include(embed.cmake)
if(COAT_CLI OR COAT_SERVER)
  add_subdirectory(view)
endif()
if(COAT_CLI)
  add_subdirectory(agent)
  add_subdirectory(cli)
endif()
