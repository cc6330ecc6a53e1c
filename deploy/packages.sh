# shellcheck shell=bash disable=SC2034
# packages.sh - the packages that Coatcheck needs, by their names in apt.
# Sourced by setup.

# The columns of deps/table.txt, by package.
declare -A PART NAME MINIMUM DNF
CLIENT_PACKAGES=() BUILD_PACKAGES=() TEST_BUILD_PACKAGES=()
read_dependencies() {
    local part name minimum apt dnf
    while read -r part name minimum apt dnf; do
        case $part in
        '#'* | '') continue ;;
        tests) TEST_BUILD_PACKAGES+=("$apt") ;;
        server | jemalloc | systemd) BUILD_PACKAGES+=("$apt") ;;
        *) BUILD_PACKAGES+=("$apt") CLIENT_PACKAGES+=("$apt") ;;
        esac
        PART[$apt]=$part NAME[$apt]=${name#@}
        MINIMUM[$apt]=$minimum DNF[$apt]=$dnf
    done <"$(dirname "${BASH_SOURCE[0]}")/deps/table.txt"
}
read_dependencies

# How to get what a system does not package.
declare -A ELSEWHERE=(
    [lua-cjson-dev]='luarocks --lua-version 5.1 install lua-cjson 2.1.0-1'
    [libjs-chart.js]='npm install --global chart.js@3'
)

# Tools of single tests, which are skipped where their tool is missing.
TEST_PACKAGES=(
    g++ make ca-certificates git strace
    procps curl jq psmisc iproute2 libfaketime openssl
    redis-server redis-tools libhiredis-dev python3-redis tcl haproxy
    python3-django-redis python3-yaml python3-jsonschema tzdata
    prometheus-redis-exporter dpkg-dev zsh fish promtool nginx rclone ccache
)
# Test tools whose packages start a service of the same name. Tests need none.
TEST_SERVICES=(haproxy nginx prometheus prometheus-redis-exporter redis-server)
# For the parts that CI and `tests/run --full` add.
FULL_TEST_PACKAGES=(
    clang-22 clang-format-22 clang-tidy-22 clang-tools-22 libclang-rt-22-dev
    shellcheck pyflakes3 mypy valgrind debootstrap libcyaml-dev
    chromium fonts-inter python3-celery python3-rq ruby-sidekiq
    php-cli php-redis php-illuminate-queue php-illuminate-redis
    php-illuminate-events php-symfony-messenger php-symfony-redis-messenger
)
# For tests/packages/containers, which only `tests/run --full` runs.
CONTAINER_PACKAGES=(
    podman runc netavark aardvark-dns iptables iproute2 python3 redis-tools curl
)
