cmake_minimum_required(VERSION 4.4)
project(coatcheck VERSION 0.6.0 LANGUAGES C)

# Options. CMakePresets.json sets them; see docs/internals/contributing.md.
option(COAT_SERVER "Build the daemon" ${PROJECT_IS_TOP_LEVEL})
option(COAT_CLI "Build the command line" ${PROJECT_IS_TOP_LEVEL})
option(COAT_PACKAGES "Build for Debian packages (deploy/install)" OFF)
option(COAT_WERROR "Treat warnings as errors" OFF)
option(COAT_TESTS "Build the tests" OFF)
option(COAT_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(COAT_JEMALLOC "Link the daemon with jemalloc" ON)
option(COAT_SYSTEMD "Notify systemd (sd_notify)" ON)
set(COAT_SANITIZE "" CACHE STRING "Sanitizers, as in -fsanitize=")
if(COAT_TESTS AND NOT (COAT_SERVER AND COAT_CLI AND PROJECT_IS_TOP_LEVEL))
  message(FATAL_ERROR
    "COAT_TESTS needs COAT_SERVER and COAT_CLI, and no project around this one")
endif()

set(oldest_GNU 16)
set(oldest_Clang 22) # for libFuzzer, and as a second opinion in tests
if(CMAKE_C_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_C_COMPILER_ID}}")
  message(FATAL_ERROR "Coatcheck needs GCC ${oldest_GNU} or Clang "
    "${oldest_Clang}, or later, but ${CMAKE_C_COMPILER} is "
    "${CMAKE_C_COMPILER_VERSION}. Set CC and use a new build folder, or see "
    "docs/reference/systems.md.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
# As a part of another project we change none of its settings.
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
  endif()
  if(NOT DEFINED CMAKE_C_COMPILER_LAUNCHER)
    set(CMAKE_C_COMPILER_LAUNCHER sh ${PROJECT_SOURCE_DIR}/deploy/deps/compile)
  endif()
endif()
# Assertions stay on in every build: they guard data.
foreach(t RELEASE RELWITHDEBINFO MINSIZEREL)
  string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_${t} "${CMAKE_C_FLAGS_${t}}")
endforeach()
set(CMAKE_C_FLAGS_RELEASE "-O2 -g")

add_compile_options(-Wall -Wextra -Wshadow -Wstrict-prototypes
  -Wmissing-prototypes -Wpointer-arith -Wwrite-strings -Wvla
  -Wno-missing-field-initializers -Wno-format-truncation -fno-strict-aliasing
  -fno-omit-frame-pointer)
# The parts of -fhardened, which Clang lacks and which conflicts with -fPIC.
# Local variables are not cleared: that would hide mistakes from valgrind.
add_compile_options(-fstack-protector-strong -fstack-clash-protection)
add_link_options(LINKER:-z,relro,-z,now)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-fcf-protection=branch)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  add_compile_options(-mbranch-protection=standard)
endif()
if(NOT COAT_SANITIZE) # which checks the same calls itself
  add_compile_options(
    "$<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=3>")
endif()
# Without this, `= {0}` clears only the first member of a union.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=unions>)
# GCC clears a struct of some hundred bytes by `rep stos`, which takes longer to
# begin than libc's memset takes in all.
include(CheckCCompilerFlag)
check_c_compiler_flag(-mstringop-strategy=libcall COAT_HAS_STRINGOP)
if(COAT_HAS_STRINGOP)
  add_compile_options(-mstringop-strategy=libcall)
endif()
# Unlike a distribution's GCC, that of the image gcc:16 needs flags for ASLR.
include(CheckSourceCompiles)
check_source_compiles(C "int main(void) { return !__PIE__; }" COAT_DEFAULT_PIE)
if(PROJECT_IS_TOP_LEVEL AND NOT COAT_DEFAULT_PIE)
  string(APPEND CMAKE_C_FLAGS " -fPIE") # before a target's -fPIC, which wins
  string(APPEND CMAKE_EXE_LINKER_FLAGS " -pie")
endif()
# Replicas must compute the same bits on every processor (decision 0136).
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-ffp-contract=off -fsigned-char)
endif()
add_compile_definitions(_GNU_SOURCE COAT_VERSION="${PROJECT_VERSION}")
if(COAT_WERROR)
  add_compile_options(-Werror)
endif()
if(COAT_SANITIZE)
  add_compile_options(-fsanitize=${COAT_SANITIZE} -fno-sanitize-recover=all)
  # Not -O0: tests take a third of the time, and still tell every line. What the
  # optimizer warns of in such code is often wrong: it ends no build.
  add_compile_options($<$<CONFIG:Debug>:-O1> -Wno-error)
  add_link_options(-fsanitize=${COAT_SANITIZE})
  set(COAT_JEMALLOC OFF)
endif()
if(COAT_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
include_directories(${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
include(deploy/deps/check.cmake)
if(COAT_CHECK_REPORT) # deploy/setup wants only the result of that check
  return()
endif()
include(GNUInstallDirs)
if(PROJECT_IS_TOP_LEVEL)
  include(CTest)
endif()

add_subdirectory(proto)
add_subdirectory(rpc)
if(COAT_SERVER)
  add_subdirectory(raft)
  add_subdirectory(node)
endif()
add_subdirectory(client)
if(PROJECT_IS_TOP_LEVEL)
  add_subdirectory(deploy/man)
endif()
if(COAT_PACKAGES)
  include(deploy/debian/packages.cmake)
endif()
if(COAT_TESTS)
  add_subdirectory(tests)
  # These are compiled elsewhere, but tests/lint needs their compile commands.
  file(GLOB deploy_sources deploy/*/*.c)
  add_library(deploy_sources OBJECT EXCLUDE_FROM_ALL ${deploy_sources})
  target_link_libraries(deploy_sources PRIVATE PkgConfig::RAFT)
endif()
