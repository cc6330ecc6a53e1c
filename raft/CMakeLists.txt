# raft: one replicated group on libraft's I/O-free core, and the log on disk.
# Older versions of libraft can lose acknowledged writes: refuse them.
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET GLOBAL raft>=0.22.1)
if(COAT_PACKAGES AND NOT COAT_RAFT_PRIVATE) # a private one is always static
  # Debian 12 has it only in its backports: who installs shall not need them.
  find_library(RAFT_STATIC libraft.a HINTS ${RAFT_LIBDIR} REQUIRED)
  set_property(TARGET PkgConfig::RAFT PROPERTY INTERFACE_LINK_LIBRARIES
    ${RAFT_STATIC})
endif()

set(COAT_RAFT_SOURCES
  group.c group_check.c group_effects.c group_forgot.c group_lag.c group_lead.c
  group_work.c
  group_quiesce.c group_receive.c group_retain.c group_send.c group_snapshot.c
  group_start.c group_step.c group_suspect.c guard.c heap.c members.c message.c
  tail.c)
add_library(coat_raft STATIC ${COAT_RAFT_SOURCES})
set_property(TARGET coat_raft PROPERTY POSITION_INDEPENDENT_CODE ON)
target_link_libraries(coat_raft PUBLIC coat_base PRIVATE PkgConfig::RAFT)

# The same against a libraft built with assertions and sanitizers, for tests
# only: tests/raft_asserted DIR makes one, COAT_RAFT_ASSERTED=DIR/prefix uses it.
set(COAT_RAFT_ASSERTED "" CACHE PATH "Prefix of a libraft with assertions")
if(COAT_RAFT_ASSERTED)
  list(TRANSFORM COAT_RAFT_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/
    OUTPUT_VARIABLE sources)
  add_library(coat_raft_asserted STATIC EXCLUDE_FROM_ALL ${sources})
  target_compile_options(coat_raft_asserted PUBLIC
    -fsanitize=address,undefined -fno-sanitize-recover=all)
  target_link_options(coat_raft_asserted PUBLIC -fsanitize=address,undefined)
  target_include_directories(coat_raft_asserted BEFORE PUBLIC
    ${COAT_RAFT_ASSERTED}/include)
  target_link_libraries(coat_raft_asserted PUBLIC coat_base
    ${COAT_RAFT_ASSERTED}/lib/libraft.a)
endif()

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/wal/CMakeLists.txt)
  add_subdirectory(wal)
endif()
