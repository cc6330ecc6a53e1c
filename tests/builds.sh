# shellcheck shell=bash
#
# builds.sh - the builds that tests need. Sourced in the root of the checkout,
# by tests/run and by the jobs of --full.
# shellcheck source=tests/parts.sh
. tests/parts.sh

RELEASE=(-DCMAKE_BUILD_TYPE=Release
    ${COAT_STRICT:+"-DCOAT_WERROR=$COAT_STRICT"})
ASAN=(-DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS_DEBUG=-g1 -DCOAT_WERROR=ON
    "-DCOAT_SANITIZE=address,undefined"
    "-DCOAT_RAFT_ASSERTED=$PWD/build-raft-asserted/prefix")

# Enough for CTest to list the tests.
configure_all() {
    share_build
    build build-test coat_status_header "${RELEASE[@]}" &&
        build build-asan coat_status_header "${ASAN[@]}"
}

# The release build, as it is shipped; made once for all parts.
declare -A test_built
build_test() { # [TARGETS]
    local key=${1:-all}
    [ -n "${test_built[$key]-}" ] || {
        share_build
        build build-test "${1-}" "${RELEASE[@]}"
        test_built[$key]=$?
    }
    return "${test_built[$key]}"
}

build_planted() { build_test 'sim_planted sim_table'; }

# With a second libraft that has its assertions, for the tests of raft/.
build_asan() { # [TARGETS]
    [ -n "${raft_built-}" ] || one_test "libraft with assertions" \
        tests/raft_asserted build-raft-asserted || return
    raft_built=1
    build build-asan "${1-}" "${ASAN[@]}"
}

# clang-tidy needs generated headers, and the commands of a Debug build.
build_lint() {
    build build-dev 'coat_pb coat_status_header' -DCMAKE_BUILD_TYPE=Debug \
        -DCOAT_WERROR=ON
}

# A test would build the release that it needs, but overload the other tests.
# Status 3 means a checkout without history, where that test is skipped.
build_release() { # NUMBER [PART]
    tests/system/releases/build "$@" || [ $? = 3 ]
}

build_releases() {
    build_test system_test_programs && build_release 7 &&
        build_release 7 cli && build_release 7 library
}
