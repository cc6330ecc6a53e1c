# shellcheck shell=bash disable=SC2034
# packages.sh - the Debian packages that Coatcheck stands on; sourced by setup.
# libraft-dev is not in these lists: setup takes it from the suite that fits.
RAFT_VERSION_MIN=0.22.1
BUILD_PACKAGES=(
    gcc g++ make cmake ninja-build pkg-config ca-certificates
    libuv1-dev libprotobuf-c-dev protobuf-c-compiler librocksdb-dev
    libyaml-dev libjansson-dev libsmartcols-dev libedit-dev
    libisal-dev liblz4-dev libxxhash-dev zlib1g-dev libssl-dev libcrypt-dev
    uthash-dev libbsd-dev libjemalloc-dev libsystemd-dev
    liblua5.1-0-dev lua-cjson-dev lua-bitop-dev libjs-chart.js
)
# Those of them that the library and the command line do without.
SERVER_PACKAGES=(
    g++ librocksdb-dev liblz4-dev libyaml-dev libjemalloc-dev libsystemd-dev
    liblua5.1-0-dev lua-cjson-dev lua-bitop-dev libjs-chart.js
)
TEST_PACKAGES=(
    libcmocka-dev clang clang-format libclang-rt-dev python3 git strace
    debootstrap procps curl psmisc iproute2 libfaketime valgrind openssl
    redis-server redis-tools libhiredis-dev python3-redis nodejs tcl haproxy
    python3-celery python3-django-redis ruby-sidekiq python3-rq
    php-cli php-redis php-illuminate-queue php-illuminate-redis
    php-illuminate-events python3-yaml python3-jsonschema
    prometheus-redis-exporter php-symfony-messenger php-symfony-redis-messenger
    clang-tidy shellcheck pyflakes3 chromium fonts-inter
    autoconf automake libtool libcyaml-dev dpkg-dev zsh fish
)
# For tests/packages/containers, which only `tests/run --full` runs.
CONTAINER_PACKAGES=(
    podman runc netavark aardvark-dns iptables iproute2 python3 redis-tools
)
# Tests use promtool alone; in Debian 12 it comes with the server.
if grep -qs '^VERSION_ID="12"' /etc/os-release; then
    TEST_PACKAGES+=(prometheus)
else
    TEST_PACKAGES+=(promtool)
fi
