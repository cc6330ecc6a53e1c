# shellcheck shell=bash disable=SC2153,SC2154,SC2034
# apt.sh - queries and installs apt packages. Sourced by setup and install.

# shellcheck source=/dev/null
os_field() { (. /etc/os-release && echo "${!1-}") 2>/dev/null || true; }

# The Debian suites with a usable libraft and CMake. Empty on any other system,
# whose sources we never change.
raft_suite='' cmake_suite=''
if [ "$(os_field ID)" = debian ]; then
    codename=$(os_field VERSION_CODENAME)
    raft_suite=${codename/bookworm/bookworm-backports}
    [ "$codename" != trixie ] || cmake_suite=trixie-backports
fi

new_enough() { # PACKAGE VERSION
    [ "${MINIMUM[$1]:--}" = - ] ||
        dpkg --compare-versions "${2#*:}" ge "${MINIMUM[$1]}"
}

installed() { # PACKAGE
    local state version
    while read -r state version; do # one line for each architecture
        [ "$state" = installed ] && new_enough "$1" "$version" && return 0
    done < <(dpkg-query -W -f '${db:Status-Status} ${Version}\n' "$1" \
        2>/dev/null)
    return 1
}

# Fedora packages apt too, so also check that dpkg manages this system.
has_apt() {
    command -v apt-get >/dev/null &&
        [[ $(dpkg-query -W -f '${db:Status-Status}' dpkg 2>&1) == installed* ]]
}

has_lists() { [ -n "$(apt-get indextargets 'Created-By: Packages')" ]; }

# Sets offered[PACKAGE] to the version that apt would install, if there is one.
read_offers() { # PACKAGE...
    local key value package
    while read -r key value; do
        case $key/$value in
        *:/) package=${key%%:*} ;;
        Candidate:/[0-9]*) offered["$package"]=$value ;;
        esac
    done < <(LC_ALL=C apt-cache policy "$@" 2>/dev/null)
}

sudo=()
[ "$(id -u)" = 0 ] || sudo=(sudo)

# Lets sudo ask for a password now, while its prompt is visible.
become_root() {
    [ ${#sudo[@]} = 0 ] || { command -v sudo >/dev/null && sudo true; }
}

apt_step() { # TITLE ARGUMENT...
    become_root
    step "$1" "$log" "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get -q -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold \
        "${@:2}"
}

disable_service() { # NAME
    if [ -d /run/systemd/system ]; then
        "${sudo[@]}" systemctl disable --quiet --now "$1.service"
    elif [ -e "/etc/init.d/$1" ]; then
        "${sudo[@]}" invoke-rc.d "$1" stop &&
            "${sudo[@]}" update-rc.d "$1" disable
    fi
}

# Installs packages, and turns off the services that test tools bring along. A
# service that existed before, perhaps from another package, is left alone.
apt_install() { # PACKAGE...
    local name new=()
    for name in "${TEST_SERVICES[@]}"; do
        [[ " $* " != *" $name "* || -e /etc/init.d/$name ]] || new+=("$name")
    done
    apt_step "installing: $*" install -y --no-install-recommends "$@"
    for name in "${new[@]}"; do
        disable_service "$name" >>"$log" 2>&1 ||
            say "cannot turn off the service $name, which the tests do not need"
    done
}

# Prints the archive URL and signing key, if any, of each apt source for SUITE.
# KIND is deb or deb-src. The key matters because apt rejects two sources of
# one suite with different keys.
archive_of() { # KIND SUITE
    local f
    for f in /etc/apt/sources.list /etc/apt/sources.list.d/*.list; do
        [ -r "$f" ] || continue
        awk -v kind="$1" -v suite="$2" '
            $1 != kind { next }
            {
                key = ""
                i = 2
                if ($2 ~ /^\[/) {
                    for (; i <= NF; i++) {
                        o = $i
                        gsub(/[][]/, "", o)
                        if (o ~ /^signed-by=/) key = substr(o, 11)
                        if ($i ~ /\]$/) break
                    }
                    i++
                }
                if ($(i + 1) == suite) print $i, key
            }' "$f"
    done
    for f in /etc/apt/sources.list.d/*.sources; do
        [ -r "$f" ] || continue
        awk -v kind="$1" -v suite="$2" '
            function has(list, word) {
                return index(" " list " ", " " word " ") > 0
            }
            function finish() {
                if (has(types, kind) && has(suites, suite) && !off)
                    print uri, key
                types = suites = uri = key = ""
                off = 0
            }
            /^[ \t]*$/ { finish() }
            /^Types:/ { types = $0; sub(/^Types:[ \t]*/, "", types) }
            /^Suites:/ { suites = $0; sub(/^Suites:[ \t]*/, "", suites) }
            /^URIs:/ { uri = $2 }
            /^Signed-By:/ { key = $2 }
            /^Enabled:[ \t]*no/ { off = 1 }
            END { finish() }' "$f"
    done
}
knows() { [ -n "$(archive_of "$1" "$2")" ]; } # KIND SUITE

# Adds an apt source for SUITE, using the archive of the suite FROM.
add_suite() { # KIND SUITE FROM
    local uri key file=/etc/apt/sources.list.d/coatcheck-$2-$1.list
    read -r uri key <<<"$(archive_of deb "$3" | head -n 1)"
    [ -n "$uri" ] || die "no apt source names the suite $3," \
        "so the archive address for $2 is unknown"
    say "adding the suite $2 ($1) at the machine's own archive address"
    echo "$1 ${key:+[signed-by=$key] }$uri $2 main" |
        "${sudo[@]}" tee "$file" >/dev/null
}

# Adds the backports. If they lack the package, removes our sources again and
# fails: a suite that is gone fails every `apt-get update`.
try_backports() { # SUITE PACKAGE
    local name=${NAME[$2]}
    if ! knows deb "$1" && knows deb "$codename"; then
        add_suite deb "$1" "$codename"
    fi
    apt_step "looking for $name in $1" update 2>/dev/null || true
    ! grep -q " $1/.* Packages" <(apt-cache madison "$2") || return 0
    say "$name is not available from $1"
    "${sudo[@]}" rm -f "/etc/apt/sources.list.d/coatcheck-$1"-*.list
    return 1
}
