# Debian packages, by CPack: one for each component, and one with the debug
# symbols of each that has a program. deploy/install configures and runs this.
set(COAT_MAINTAINER "The Coatcheck authors <authors@coatcheck.invalid>"
  CACHE STRING "Whom the packages name as their maintainer")
if(NOT CMAKE_INSTALL_PREFIX STREQUAL "/usr" OR NOT COAT_CLI)
  message(FATAL_ERROR
    "COAT_PACKAGES needs CMAKE_INSTALL_PREFIX=/usr and COAT_CLI")
endif()
# Without dpkg-shlibdeps, CPack would create packages with no dependencies.
find_program(DPKG_SHLIBDEPS dpkg-shlibdeps REQUIRED)
set(debian ${CMAKE_CURRENT_LIST_DIR})
set(made ${PROJECT_BINARY_DIR}/debian)

# Debug symbols are found by build ID, which not every GCC adds by default.
foreach(program coatcheckd coatcheck coatcheck_shared)
  if(TARGET ${program})
    target_link_options(${program} PRIVATE -Wl,-z,relro,-z,now,--build-id)
  endif()
endforeach()

# ---- the version, ordered by commit time and then by Debian release ----

execute_process(COMMAND git -c safe.directory=* log -1 "--format=%ct;%h"
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE commit
  OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(commit AND EXISTS ${PROJECT_SOURCE_DIR}/.git)
  list(POP_FRONT commit seconds)
else() # a copy without its history
  string(TIMESTAMP seconds %s UTC)
  set(commit copy)
endif()
execute_process(COMMAND env LC_ALL=C date -u -d @${seconds}
  "+%Y%m%d%H%M%S;%Y;%a, %d %b %Y %T +0000" OUTPUT_VARIABLE date
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
list(POP_FRONT date stamp year)
cmake_host_system_information(RESULT release QUERY DISTRIB_VERSION_ID)
set(version ${PROJECT_VERSION}+${stamp}.${commit}+deb${release})

# ---- package contents ----

if(EXISTS ${PROJECT_SOURCE_DIR}/LICENSE)
  file(READ ${PROJECT_SOURCE_DIR}/LICENSE licence)
else()
  set(licence "The authors have not chosen a licence yet.\n")
endif()
file(WRITE ${made}/copyright
  "Coatcheck\nCopyright ${year} The Coatcheck authors\n\n${licence}")
file(WRITE ${made}/changelog
  "coatcheck (${version}) unstable; urgency=medium\n\n"
  "  * Built from the sources (${commit}); git's log has the changes.\n\n"
  " -- ${COAT_MAINTAINER}  ${date}\n")

macro(coat_package component name section description)
  string(TOUPPER ${component} upper)
  list(APPEND CPACK_COMPONENTS_ALL ${component})
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name})
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section})
  set(CPACK_DEBIAN_${upper}_DESCRIPTION "${description}")
  install(FILES ${made}/copyright ${made}/changelog
    DESTINATION share/doc/${name} COMPONENT ${component})
endmacro()

set(about "Coatcheck is a replicated, strongly consistent key-value cluster.")
coat_package(cli coatcheck-client database
  "command line of the Coatcheck key-value cluster\n${about}
This package has the program that reads and writes keys, and that sets up,
watches, changes and backs up a cluster.")
set(CPACK_DEBIAN_CLI_PACKAGE_SUGGESTS rclone)

coat_package(library libcoatcheck${PROJECT_VERSION_MAJOR} libs
  "client library of the Coatcheck key-value cluster\n${about}
This package has the shared library for programs that use one.")

coat_package(development libcoatcheck-dev libdevel
  "headers of the client library of Coatcheck\n${about}
This package has headers, manual pages, the static library, and the files
for pkg-config and CMake.")
# Depend on the packages that provide the modules our pkg-config file requires.
set(needs "libcoatcheck${PROJECT_VERSION_MAJOR} (= ${version})")
foreach(module IN LISTS COAT_PUBLIC_MODULES)
  execute_process(COMMAND dpkg-query --search */pkgconfig/${module}.pc
    OUTPUT_VARIABLE owner COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCH "^[^:]+" owner "${owner}")
  list(APPEND needs ${owner})
endforeach()
list(REMOVE_DUPLICATES needs)
list(JOIN needs ", " CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS)

if(COAT_SERVER)
  if(NOT COAT_SYSTEMD)
    message(FATAL_ERROR "the package's unit needs a daemon with COAT_SYSTEMD")
  endif()
  coat_package(daemon coatcheck-server database
    "node of the Coatcheck key-value cluster\n${about}
This package has the daemon, of which each machine of a cluster runs one,
and its service.")
  set(CPACK_DEBIAN_DAEMON_PACKAGE_DEPENDS
    "systemd-standalone-sysusers | systemd | systemd-sysusers")
  set(CPACK_DEBIAN_DAEMON_PACKAGE_RECOMMENDS coatcheck-client)
  set(CPACK_DEBIAN_DAEMON_PACKAGE_CONTROL_EXTRA ${debian}/conffiles
    ${debian}/postinst ${debian}/prerm ${debian}/postrm)

  set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME daemon)
  install(FILES ${debian}/coatcheckd.yaml DESTINATION /etc/coatcheck)
  install(FILES ${debian}/production.yaml DESTINATION share/coatcheck)
  install(FILES ${debian}/needrestart.conf RENAME coatcheck.conf
    DESTINATION /etc/needrestart/conf.d)
  install(FILES ${debian}/sysusers.conf RENAME coatcheck.conf
    DESTINATION lib/sysusers.d)
  set(units ${debian}/coatcheckd.service ${debian}/coatcheck-backup.service
    ${debian}/coatcheck-backup.timer ${debian}/coatcheck-archive.service)
  # Debian 12 keeps systemd units below /lib, Debian 13 below /usr/lib.
  if(release VERSION_EQUAL 12)
    install(FILES ${units} DESTINATION /lib/systemd/system)
  else()
    install(FILES ${units} DESTINATION lib/systemd/system)
  endif()
  install(CODE "execute_process(
    COMMAND \"${PROJECT_SOURCE_DIR}/deploy/copy-manual\"
      \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share/doc/coatcheck-server\"
    COMMAND_ERROR_IS_FATAL ANY)")
  # Avoid share/doc, which minimal systems do not install.
  set(monitoring ${PROJECT_SOURCE_DIR}/deploy/monitoring)
  install(FILES ${monitoring}/alerts.yml ${monitoring}/dashboard.json
    ${monitoring}/prometheus.yml DESTINATION share/coatcheck/monitoring)
  # Ship libraft's copyright notice, because the daemon links it statically.
  set(raft_doc /usr/share/doc/libraft-dev)
  if(COAT_RAFT_PRIVATE)
    set(raft_doc ${COAT_RAFT_PRIVATE})
  endif()
  install(FILES ${raft_doc}/copyright RENAME copyright.libraft
    DESTINATION share/doc/coatcheck-server)
  # Ship Chart.js's copyright notice, because the daemon embeds it.
  install(FILES /usr/share/doc/libjs-chart.js/copyright RENAME copyright.chartjs
    DESTINATION share/doc/coatcheck-server)
endif()

# ---- CPack ----

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT ${COAT_MAINTAINER})
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE
  OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_PRE_BUILD_SCRIPTS ${debian}/finish.cmake)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_VERSION ${version})
set(CPACK_DEBIAN_PACKAGE_SOURCE coatcheck)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_DEBUGINFO_PACKAGE ON)
include(CPack)
