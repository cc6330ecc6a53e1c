# Views of a cluster, shared by the command line and the daemon's console.
pkg_check_modules(VIEW_JSON REQUIRED IMPORTED_TARGET GLOBAL jansson)

add_library(coat_view STATIC activity.c group_slots.c history.c json.c locks.c
  node_load.c plan.c shared_settings.c status.c survey.c top.c users.c
  doctor/checks.c doctor/findings.c)
target_link_libraries(coat_view PUBLIC coat_proto coat_rpc_pure
  PkgConfig::VIEW_JSON m)
