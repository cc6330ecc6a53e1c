# tests: unit tests mirror the tree; each folder of tests/unit has its own list.
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

# gold links a test program two to three times as fast as the default linker.
include(CheckLinkerFlag)
set(test_link_options "$<$<CONFIG:Release>:LINKER:-S>")
if(NOT CMAKE_EXE_LINKER_FLAGS MATCHES -fuse-ld)
  check_linker_flag(C -fuse-ld=gold COAT_HAS_GOLD)
  if(COAT_HAS_GOLD)
    list(APPEND test_link_options -fuse-ld=gold)
  endif()
endif()
# Line numbers are enough for the simulator and the tools of the system tests.
add_compile_options($<$<CONFIG:Release>:-g1>)
set(test_compile_options "$<$<CONFIG:Release>:-O0;-g0;-U_FORTIFY_SOURCE>")

# coat_test_program(NAME SOURCES...): there are some 800 of these, so in a
# release build their own code is not optimized and they have no debug
# information. The libraries under test are built as they are shipped.
function(coat_test_program name)
  add_executable(${name} ${ARGN})
  target_compile_options(${name} PRIVATE "${test_compile_options}")
  target_link_options(${name} PRIVATE ${test_link_options})
endfunction()

# Sets elapsed_NAME, in tenths of a second, and slots_NAME for each measured
# test. tests/run gives CTest three slots per processor.
set(kind release)
if(COAT_SANITIZE)
  set(kind asan)
endif()
file(STRINGS costs.txt rows REGEX "^${kind}/")
foreach(row IN LISTS rows)
  string(REPLACE . "" row "${row}")
  string(REGEX MATCH "/([^ ]+) ([0-9]+) ([0-9]+)" row "${row}")
  set(elapsed_${CMAKE_MATCH_1} ${CMAKE_MATCH_3})
  math(EXPR slots_${CMAKE_MATCH_1}
    "1 + 5 * ${CMAKE_MATCH_2} / (2 * ${CMAKE_MATCH_3})")
endforeach()
file(STRINGS slow_units.txt slow_units REGEX "^[^#]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
  costs.txt slow_units.txt)

# What the CTest tests of the default run need, and what the unit tests and
# corpora of every tier need.
add_custom_target(default_test_programs)
add_custom_target(unit_test_programs)
add_dependencies(default_test_programs coat_status_header coatcheck_shared
  coatcheck_static)
add_dependencies(unit_test_programs coat_status_header)

# coat_test(NAME LABEL COMMAND...): a ctest. The longest start first, and each
# takes as many slots as its CPU time needs.
function(coat_test name labels program)
  if(TARGET ${program} AND labels MATCHES "unit|fuzz")
    add_dependencies(unit_test_programs ${program})
  endif()
  if(name IN_LIST slow_units)
    list(APPEND labels ci)
  elseif(TARGET ${program})
    add_dependencies(default_test_programs ${program})
  endif()
  if(NOT DEFINED slots_${name})
    set(slots_${name} 2)
    set(elapsed_${name} 1)
  endif()
  add_test(NAME ${name} COMMAND ${program} ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS "${labels}"
    PROCESSORS ${slots_${name}} COST ${elapsed_${name}})
endfunction()

# An archive, so that a program with its own main() does not get this one.
add_library(test_runner STATIC unit/runner.c)
target_link_libraries(test_runner PUBLIC PkgConfig::CMOCKA)

# coat_unit_test(NAME SOURCES... LIBS...): one cmocka program = one ctest.
function(coat_unit_test name)
  cmake_parse_arguments(A "" "" "SOURCES;LIBS" ${ARGN})
  coat_test_program(${name} ${A_SOURCES})
  target_link_libraries(${name} PRIVATE test_runner ${A_LIBS})
  coat_test(${name} unit ${name})
  if(COAT_SANITIZE MATCHES thread)
    # RocksDB is not built with it: what its locks and counters order cannot be
    # seen. Our own accesses all are.
    set_tests_properties(${name} PROPERTIES ENVIRONMENT
      "TSAN_OPTIONS=ignore_noninstrumented_modules=1")
  endif()
endfunction()

# coat_unit_tests(DIR/NAME... WITH sources... LIBS...): a program for each
# DIR/test_NAME.c. Its name is its path: unit_node_core_peer_hello. The
# programs share the objects of the WITH sources.
set(root ${CMAKE_SOURCE_DIR})
function(coat_unit_tests)
  cmake_parse_arguments(A "" "" "WITH;LIBS" ${ARGN})
  list(LENGTH A_UNPARSED_ARGUMENTS count)
  set(shared "")
  foreach(test ${A_UNPARSED_ARGUMENTS})
    file(RELATIVE_PATH name ${root}/tests ${CMAKE_CURRENT_SOURCE_DIR}/${test})
    string(REPLACE / _ name ${name})
    string(REGEX REPLACE "([^/]+)$" "test_\\1.c" source ${test})
    if(A_WITH AND count GREATER 1 AND NOT shared)
      set(shared with_${name})
      add_library(${shared} OBJECT ${A_WITH})
      target_compile_options(${shared} PRIVATE "${test_compile_options}")
      target_link_libraries(${shared} PRIVATE ${A_LIBS} PkgConfig::CMOCKA)
      set(A_WITH $<TARGET_OBJECTS:${shared}>)
    endif()
    coat_unit_test(${name} SOURCES ${source} ${A_WITH} LIBS ${A_LIBS})
  endforeach()
endfunction()

add_library(corpus_replay OBJECT fuzz/replay.c)

# coat_fuzz(NAME SOURCES... LIBS... CORPUS dir): a libFuzzer target when
# COAT_FUZZ is on; always a ctest that replays the committed corpus.
function(coat_fuzz name)
  cmake_parse_arguments(A "" "CORPUS" "SOURCES;LIBS" ${ARGN})
  if(COAT_FUZZ)
    add_executable(${name} ${A_SOURCES})
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  else()
    coat_test_program(${name} ${A_SOURCES} $<TARGET_OBJECTS:corpus_replay>)
    coat_test(${name}_corpus fuzz ${name} ${A_CORPUS})
  endif()
  target_link_libraries(${name} PRIVATE ${A_LIBS})
endfunction()

add_subdirectory(check)
add_subdirectory(sim)
foreach(part check proto rpc raft node client)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${part}/CMakeLists.txt)
    add_subdirectory(unit/${part})
  endif()
endforeach()
add_subdirectory(fuzz)
add_subdirectory(memory)

# tidy: layers, sizes, banned calls, headers, symbols; tests/tidy_rules.py.
coat_test(tidy lint ${root}/tests/tidy --build ${CMAKE_BINARY_DIR})
coat_test(tidy_finds_each_mistake lint ${root}/tests/tidy_test.py)
coat_test(lint_finds_each_mistake lint ${root}/tests/lint_test.py)

coat_test(last_lines_tell_each_failure runner ${root}/tests/failed_test.py)
coat_test(full_run_leaves_no_test_out runner
  ${root}/tests/system/choice_test.py ${CMAKE_BINARY_DIR})
coat_test(a_reused_port_is_plain runner ${root}/tests/system/ports_test.py)
coat_test(failures_name_their_cause runner
  ${root}/tests/system/harness_test.py)
coat_test(full_run_can_be_resumed runner ${root}/tests/full/main_test.py)
coat_test(only_a_release_build_is_shared runner ${root}/tests/parts_test.sh)
coat_test(container_fallback_decisions runner ${root}/tests/fallback_test.py)

add_subdirectory(system)
