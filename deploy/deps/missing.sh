# shellcheck shell=bash disable=SC2153,SC2154
# missing.sh - finds and reports missing dependencies. Sourced by setup.
# Dependencies are named after their apt packages, even on systems without apt.

declare -A problem

# Prints what is wrong with a program, if anything.
tool_problem() { # PACKAGE
    local names program version minimum=${MINIMUM[$1]}
    IFS=, read -ra names <<<"${NAME[$1]}"
    [[ $1 != gcc || -z ${CC-} ]] || names=("${CC%% *}")
    if ! program=$(command -v "${names[@]}"); then
        echo "not found"
    elif [ "$minimum" != - ]; then
        program=${program%%$'\n'*}
        if [ "$1" = gcc ]; then
            version=$("$program" -dumpversion)
            [[ $("$program" --version) != *clang* ]] || minimum=22
        else
            read -r _ _ version <<<"$("$program" --version)"
        fi
        printf '%s\n' "$minimum" "$version" | sort -CV ||
            echo "found $version, need $minimum or later"
    fi
}

# Prints "PACKAGE PROBLEM" for each library that CMake cannot find. If CMake
# stops before that check, prints its output and fails.
ask_cmake() (
    folder=$(mktemp -d) || exit 1
    trap 'rm -rf "$folder"' EXIT
    part=-DCOAT_TESTS=ON
    [ "$want" != client ] || part=-DCOAT_SERVER=OFF
    generator='Unix Makefiles'
    ! command -v ninja >/dev/null || generator=Ninja
    cmake -S "$here/.." -B "$folder" -G "$generator" $part \
        -DCOAT_CHECK_REPORT="$folder/report" >"$folder/log" 2>&1
    cat "$folder/report" 2>/dev/null || ! cat "$folder/log"
)

# Sets `missing` to those of `required` that are neither installed as a package
# nor found in another way, each with its `problem`.
find_missing() {
    local p apt=0 doubtful=() report cmake_ran=1
    missing=() cmake_error=''
    ! has_apt || apt=1
    for p in "${required[@]}"; do
        # The compiler and CMake are often newer than those of apt.
        [[ ${PART[$p]-} != tool || -n $(tool_problem "$p") ]] || continue
        { [ $apt = 1 ] && installed "$p"; } || doubtful+=("$p")
    done
    [ ${#doubtful[@]} -gt 0 ] || return 0

    report=$(ask_cmake) || cmake_ran=0
    [[ $cmake_ran == 1 || $apt == 1 ]] || cmake_error=$report
    for p in "${doubtful[@]}"; do
        if [ "${PART[$p]-}" = tool ]; then
            problem[$p]=$(tool_problem "$p")
            [ -z "${problem[$p]}" ] || cmake_error=''
        elif [[ -n ${PART[$p]-} && $cmake_ran == 1 ]]; then
            problem[$p]=$(sed -n "s/^$p //p" <<<"$report")
        elif [ "$p" = libraft-dev ] && has_private_libraft; then
            problem[$p]=''
        elif [ $apt = 1 ]; then
            problem[$p]="not installed"
        elif [ -n "${PART[$p]-}" ]; then
            problem[$p]="not checked, because CMake cannot run yet"
        fi
        [ -z "${problem[$p]-}" ] || missing+=("$p")
    done
}

# The commands that install `missing` on a system without apt.
manual_steps() {
    local p packages=() commands=()
    for p in "${missing[@]}"; do
        if [ "${DNF[$p]}" = - ]; then
            packages+=("${ELSEWHERE[$p]%% *}") commands+=("${ELSEWHERE[$p]}")
            [ "$p" != lua-cjson-dev ] || packages+=(compat-lua)
        else
            packages+=("${DNF[$p]}")
        fi
    done
    if command -v dnf >/dev/null; then
        echo "install them, and try again:"
        printf '    sudo %s\n' "dnf install ${packages[*]}" "${commands[@]}"
    else
        echo "install them with their headers, or set CMAKE_PREFIX_PATH"
    fi
}

refuse() { # NEXT-STEP...
    local p name client_builds=1
    [ -z "$cmake_error" ] || echo "$cmake_error"
    say "this machine lacks:"
    for p in "${missing[@]}"; do
        name=${NAME[$p]:-$p}
        echo "    ${name%%,*}: ${problem[$p]}"
        [[ " ${CLIENT_PACKAGES[*]} " != *" $p "* ]] || client_builds=0
    done
    echo "Next step: $*"
    if [[ $want == build || $want == test ]]; then
        echo "With Docker or podman, deploy/up and tests/run use a container."
        [ $client_builds = 0 ] ||
            echo "The client needs none of these: deploy/setup client"
    fi
    echo "See docs/reference/systems.md."
    exit 3
} >&2
