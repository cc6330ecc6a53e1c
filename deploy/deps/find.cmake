# find.cmake - the searches of check.cmake. Each sets `problem` in its caller if
# it finds nothing usable. Only success is cached, so that configuring again
# sees what has been installed since.
option(COAT_RAFT_PROBE "Test libraft's behavior when configuring" ON)

function(coat_find_module prefix module minimum)
  pkg_check_modules(${prefix} QUIET ${module})
  set(${prefix}_LINK_LIBRARIES ${${prefix}_LINK_LIBRARIES} PARENT_SCOPE)
  set(version "${${prefix}_VERSION}")
  if(NOT ${prefix}_FOUND)
    set(problem "not found" PARENT_SCOPE)
  elseif(NOT minimum STREQUAL "-" AND version VERSION_LESS minimum)
    set(problem "found ${version}, need ${minimum} or later" PARENT_SCOPE)
    unset(${prefix}_FOUND CACHE)
  endif()
endfunction()

# Finds protoc-c, or else protoc with the C plugin: newer releases of
# protobuf-c may have only the plugin.
function(coat_find_protoc_c)
  find_program(PROTOC_C protoc-c)
  find_program(COAT_PROTOC_PLUGIN protoc-gen-c)
  if(COAT_PROTOC_PLUGIN)
    find_program(PROTOC_C protoc)
  endif()
  if(NOT PROTOC_C)
    set(problem "not found" PARENT_SCOPE)
  endif()
endfunction()

function(coat_find_python3)
  find_program(COAT_PYTHON python3)
  if(NOT COAT_PYTHON)
    set(problem "not found" PARENT_SCOPE)
  endif()
endfunction()

# Runs raft_probe.c, unless this library has already passed it.
function(coat_probe_libraft)
  set(source ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/raft_probe.c)
  set(key "")
  foreach(file ${source} ${PROJECT_SOURCE_DIR}/raft/libraft_abi.h
      ${COAT_DEP_raft_LINK_LIBRARIES})
    if(IS_ABSOLUTE ${file} AND EXISTS ${file})
      file(SHA1 ${file} digest)
      string(APPEND key ${digest})
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    endif()
  endforeach()
  if(key STREQUAL COAT_RAFT_PASSED)
    return()
  endif()
  if(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
    set(problem "cannot be tested in a cross build: set \
CMAKE_CROSSCOMPILING_EMULATOR, or COAT_RAFT_PROBE=OFF" PARENT_SCOPE)
    return()
  endif()

  message(STATUS "Testing libraft's behavior")
  set(includes ${PROJECT_SOURCE_DIR} ${COAT_DEP_raft_INCLUDE_DIRS})
  try_run(COAT_RAFT_EXIT COAT_RAFT_COMPILED ${PROJECT_BINARY_DIR} ${source}
    CMAKE_FLAGS "-DINCLUDE_DIRECTORIES=${includes}"
    LINK_LIBRARIES ${COAT_DEP_raft_LINK_LIBRARIES}
    COMPILE_OUTPUT_VARIABLE log RUN_OUTPUT_VARIABLE output)
  if(NOT COAT_RAFT_COMPILED)
    string(REGEX MATCH "(error:|undefined )[^\n]*" output "${log}")
    set(problem "lacks the interface of cowsql's raft: ${output}" PARENT_SCOPE)
  elseif(NOT COAT_RAFT_EXIT EQUAL 0)
    string(REGEX MATCH "[^\n]+" output "${output}\nthe probe crashed")
    set(problem "does not behave like release 0.22.1: ${output}" PARENT_SCOPE)
  else()
    set(COAT_RAFT_PASSED ${key} CACHE INTERNAL "")
  endif()
endfunction()

# Points pkg-config at the libraft that deploy/setup has built, if there is one.
# Sets COAT_RAFT_PRIVATE to its folder, or to nothing.
function(coat_prefer_private_libraft)
  set(folder ${PROJECT_SOURCE_DIR}/build-libraft)
  if(EXISTS ${folder}/raft.pc AND NOT CMAKE_CROSSCOMPILING)
    string(JOIN : path ${folder} $ENV{PKG_CONFIG_PATH})
    set(ENV{PKG_CONFIG_PATH} ${path})
  else()
    set(folder "")
  endif()
  if(NOT folder STREQUAL "${COAT_RAFT_PRIVATE}") # forget the other library
    foreach(name COAT_DEP_raft_FOUND pkgcfg_lib_COAT_DEP_raft_raft
        RAFT_FOUND pkgcfg_lib_RAFT_raft RAFT_STATIC)
      unset(${name} CACHE)
    endforeach()
  endif()
  set(COAT_RAFT_PRIVATE "${folder}" CACHE INTERNAL "")
endfunction()

function(coat_find_libraft minimum)
  coat_prefer_private_libraft()
  coat_find_module(COAT_DEP_raft raft ${minimum})
  if(COAT_RAFT_PROBE AND NOT problem)
    coat_probe_libraft()
  endif()
  if(problem)
    unset(COAT_DEP_raft_FOUND CACHE)
    unset(pkgcfg_lib_COAT_DEP_raft_raft CACHE)
    set(problem "${problem}" PARENT_SCOPE)
  endif()
endfunction()

# Defines coat_rocksdb. Not every RocksDB has a pkg-config file, and some of
# those files hold flags for C++, so it only supplies hints.
function(coat_find_rocksdb minimum)
  pkg_check_modules(COAT_DEP_rocksdb QUIET rocksdb)
  find_path(COAT_ROCKSDB_INCLUDE rocksdb/version.h
    HINTS ${COAT_DEP_rocksdb_INCLUDE_DIRS} NO_CACHE)
  find_library(COAT_ROCKSDB_LIBRARY rocksdb
    HINTS ${COAT_DEP_rocksdb_LIBRARY_DIRS} NO_CACHE)
  if(NOT COAT_ROCKSDB_INCLUDE OR NOT COAT_ROCKSDB_LIBRARY)
    set(problem "not found" PARENT_SCOPE)
    return()
  endif()
  file(STRINGS ${COAT_ROCKSDB_INCLUDE}/rocksdb/version.h version
    REGEX "^#define ROCKSDB_(MAJOR|MINOR|PATCH) ")
  string(REGEX MATCHALL "[0-9]+" version "${version}")
  list(JOIN version . version)
  if(version VERSION_LESS minimum)
    set(problem "found ${version}, need ${minimum} or later" PARENT_SCOPE)
    unset(COAT_DEP_rocksdb_FOUND CACHE)
    return()
  endif()
  set(COAT_ROCKSDB_INCLUDE ${COAT_ROCKSDB_INCLUDE} CACHE PATH "Has rocksdb/")
  set(COAT_ROCKSDB_LIBRARY ${COAT_ROCKSDB_LIBRARY} CACHE FILEPATH "librocksdb")
  set(ROCKSDB_VERSION ${version} CACHE INTERNAL "") # the daemon logs it
  add_library(coat_rocksdb INTERFACE IMPORTED)
  target_include_directories(coat_rocksdb INTERFACE ${COAT_ROCKSDB_INCLUDE})
  target_link_libraries(coat_rocksdb INTERFACE ${COAT_ROCKSDB_LIBRARY})
endfunction()

# Defines PkgConfig::COAT_LUA. Not LuaJIT, whose loops cannot be interrupted.
function(coat_find_lua_5_1)
  pkg_search_module(COAT_LUA QUIET IMPORTED_TARGET
    lua5.1 lua-5.1 lua51 lua=5.1.5)
  if(NOT COAT_LUA_FOUND)
    set(problem "not found" PARENT_SCOPE)
  endif()
endfunction()

# Debian and Ubuntu package a Lua module as a library. Elsewhere it is only the
# file that `require` loads, which can be linked too. Defines coat_<library>.
macro(coat_find_lua_module variable library module)
  find_library(${variable} NAMES ${library} HINTS ${COAT_LUA_LIBRARY_DIRS})
  find_file(${variable} NAMES lib64/lua/5.1/${module} lib/lua/5.1/${module}
    PATHS $ENV{HOME}/.luarocks)
  add_library(coat_${library} INTERFACE IMPORTED)
  if(NOT ${variable})
    set(problem "not found" PARENT_SCOPE)
  elseif(${variable} MATCHES "/${module}$")
    # The module has no soname, so CMake would turn a plain path into -lbit.
    target_link_libraries(coat_${library} INTERFACE "-Wl,${${variable}}")
  else()
    target_link_libraries(coat_${library} INTERFACE ${${variable}})
  endif()
endmacro()

function(coat_find_lua_cjson)
  coat_find_lua_module(COAT_LUA_CJSON lua5.1-cjson cjson.so)
endfunction()

function(coat_find_lua_bitop)
  coat_find_lua_module(COAT_LUA_BITOP lua5.1-bitop bit.so)
endfunction()

# Finds Chart.js as a classic script (not an ES module), which the console
# needs. The file's name depends on the major version.
function(coat_find_chart_js minimum)
  if(NOT COAT_CHART_JS)
    set(COAT_CHART_JS "$ENV{COAT_CHART_JS}")
  endif()
  if(NOT COAT_CHART_JS)
    set(COAT_CHART_JS NOTFOUND)
    find_file(COAT_CHART_JS NAMES chart.umd.min.js chart.umd.js chart.min.js
      PATH_SUFFIXES share/javascript/chart.js share/nodejs/chart.js/dist
        lib/node_modules/chart.js/dist
      NO_CMAKE_FIND_ROOT_PATH NO_CACHE)
  endif()
  if(NOT EXISTS "${COAT_CHART_JS}" OR IS_DIRECTORY "${COAT_CHART_JS}")
    set(problem "not found" PARENT_SCOPE)
    unset(COAT_CHART_JS CACHE)
    return()
  endif()
  file(READ ${COAT_CHART_JS} banner LIMIT 1000)
  if(banner MATCHES "Chart\\.js v([0-9.]+)" AND
      CMAKE_MATCH_1 VERSION_LESS minimum)
    set(problem "found ${CMAKE_MATCH_1}, need ${minimum} or later" PARENT_SCOPE)
    return()
  endif()
  set(COAT_CHART_JS ${COAT_CHART_JS} CACHE FILEPATH
    "Chart.js 3 or 4, as a classic script" FORCE)
endfunction()
