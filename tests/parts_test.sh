#!/usr/bin/env bash
#
# parts_test.sh - checks when tests/run shares deploy/up's build folder.
#
# Would break: the product is compiled twice, or the tests change the settings
# of somebody's debug build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=tests/parts.sh
. tests/parts.sh
cd "$scratch"
unset COAT_STRICT

expect() { # LINK BUILD-TYPE CHECKOUT [SETTING]
    mkdir -p build
    touch build/build.ninja
    printf '%s\n' "CMAKE_BUILD_TYPE:STRING=$2" \
        "CMAKE_HOME_DIRECTORY:INTERNAL=$3" "${4-}" >build/CMakeCache.txt
    share_build
    [ "$(readlink build-test)" = "$1" ] || {
        echo "error: line ${BASH_LINENO[0]}: expected the link '$1'"
        exit 1
    }
}

expect build Release "$PWD"
expect build Release "$PWD"
expect '' Debug "$PWD"
expect '' Release /another/checkout
expect '' Release "$PWD" COAT_SERVER:BOOL=OFF
COAT_STRICT=1 expect build Release "$PWD" COAT_WERROR:BOOL=1
COAT_STRICT=1 expect '' Release "$PWD"
mkdir build-test
expect '' Release "$PWD"
rmdir build-test
