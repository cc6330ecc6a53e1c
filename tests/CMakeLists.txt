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
set(test_compile_options "$<$<CONFIG:Release>:-O0;-g0>")

# coat_test_program(NAME SOURCES...): there are some 800 of these, so in a
# release build their own code is not optimized and they have no debug
# information. The libraries under test are built as they are shipped.
function(coat_test_program name)
  add_executable(${name} ${ARGN})
  target_compile_options(${name} PRIVATE "${test_compile_options}")
  target_link_options(${name} PRIVATE ${test_link_options})
endfunction()

# coat_unit_test(NAME SOURCES... LIBS...): one cmocka program = one ctest.
function(coat_unit_test name)
  cmake_parse_arguments(A "" "" "SOURCES;LIBS" ${ARGN})
  coat_test_program(${name} ${A_SOURCES})
  target_link_libraries(${name} PRIVATE ${A_LIBS} PkgConfig::CMOCKA)
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS unit)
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
    add_test(NAME ${name}_corpus COMMAND ${name} ${A_CORPUS})
    set_tests_properties(${name}_corpus PROPERTIES TIMEOUT 600 LABELS fuzz)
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
add_test(NAME tidy COMMAND ${CMAKE_SOURCE_DIR}/tests/tidy
  --build ${CMAKE_BINARY_DIR})
add_test(NAME tidy_finds_each_mistake
  COMMAND ${CMAKE_SOURCE_DIR}/tests/tidy_test.py)
add_test(NAME lint_finds_each_mistake
  COMMAND ${CMAKE_SOURCE_DIR}/tests/lint_test.py)
add_test(NAME last_lines_tell_each_failure
  COMMAND ${CMAKE_SOURCE_DIR}/tests/failed_test.py)
add_test(NAME full_run_leaves_no_system_test_out
  COMMAND ${CMAKE_SOURCE_DIR}/tests/system/choice_test.py)
add_test(NAME only_a_release_build_is_shared
  COMMAND ${CMAKE_SOURCE_DIR}/tests/parts_test.sh)
set_tests_properties(tidy tidy_finds_each_mistake lint_finds_each_mistake
  PROPERTIES TIMEOUT 600 LABELS lint)
set_tests_properties(last_lines_tell_each_failure
  only_a_release_build_is_shared full_run_leaves_no_system_test_out
  PROPERTIES TIMEOUT 600 LABELS runner)

add_test(NAME container_fallback_decisions
  COMMAND ${CMAKE_SOURCE_DIR}/tests/fallback_test.py)
set_tests_properties(container_fallback_decisions
  PROPERTIES TIMEOUT 600 LABELS runner)

add_subdirectory(system)
