# shellcheck shell=bash
#
# parts.sh - how tests/run builds, runs and counts a part, and its summary.
# Sourced in the root of the checkout; `only` is the pattern of --only, or "".
# shellcheck source=tests/failed.sh
. tests/failed.sh

only=${only-}
jobs=$(nproc)
passed=0 failed=0
matched=0 # tests that a pattern can choose
summary=()
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
touch "$scratch"/{failures,failed,skipped,times}

# Adds a part's results to the summary. LINES has one line per failure.
count() { # NAME PASSED FAILED START [LINES]
    passed=$((passed + $2)) failed=$((failed + $3))
    local line
    [ "$3" = 0 ] || while read -r line; do
        echo "failed: $1${line:+: $line}"
    done <<<"${5-}" >>"$scratch/failed"
    printf -v line '%-40s %5d passed %4d failed %5d s' "$1" "$2" "$3" \
        $((SECONDS - $4))
    summary+=("$line")
    echo "==== $line"
}

# Keep standard input for the summary, so that the end of a long output is
# enough to see what failed.
keep_failure() { # NAME
    { echo "---- $1"; head -n 400 | cut -c 1-500; } >>"$scratch/failures"
}

skipped() { # NAME WHY
    echo "skipped: $1: $2" | tee -a "$scratch/skipped"
}

# Run a command as a part that is one test.
one_test() { # NAME COMMAND...
    local name=$1 start=$SECONDS out=$scratch/out code=0
    shift
    echo "==== $name"
    "$@" 2>&1 | tee "$out" || code=1
    echo "$((SECONDS - start)) $name" >>"$scratch/times"
    count "$name" $((1 - code)) $code "$start" "$(failed_of "$out")"
    [ $code = 0 ] || tail -n 60 "$out" | keep_failure "$name"
    return $code
}

# Run a command that ends with "N passed, N failed" as a part.
runner_part() { # NAME COMMAND...
    local name=$1 start=$SECONDS out=$scratch/out good bad code=0
    shift
    echo "==== $name"
    "$@" 2>&1 | tee "$out" || code=1
    read -r good _ bad _ < <(grep -E '^[0-9]+ passed, [0-9]+ failed$' "$out" |
        tail -n 1)
    # Count a failure if the runner died or failed without reporting one.
    if [ -z "$good" ] || [[ $code == 1 && $bad == 0 ]]; then
        good=${good:-0} bad=1
    fi
    matched=$((matched + good + bad))
    count "$name" "$good" "$bad" "$start" "$(failed_of "$out")"
    sed -nE 's/^skipped .* cpu  /skipped: /p' "$out" >>"$scratch/skipped"
    sed -nE 's/^(ok|FAILED) .* ([0-9.]+) s .* cpu  /\2 /p' "$out" \
        >>"$scratch/times"
    [ "$bad" = 0 ] || {
        awk '/^(ok|skipped) / { wanted = 0 } /^FAILED/ { wanted = 1; said = 0 }
             wanted && said++ < 100' "$out" | grep . || tail -n 60 "$out"
    } | keep_failure "$name"
}

# Reduces Ninja's output to one line per 10% of progress.
tenths_of_ninja() {
    awk -F '[][/]' '/^\[[0-9]+\/[0-9]+\]/ && $3 >= 100 {
        tenth = int(10 * $2 / $3)
        if (tenth > told) { told = tenth; print $2 "/" $3; fflush() } }'
}

# Prints the targets that the tests selected by --only need, or else "all".
targets_of() { # DIRECTORY
    [ -n "$only" ] || { echo all; return; }
    echo coat_status_header
    [ -z "$(tests/system/run --list --long --only "$only")" ] ||
        echo system_test_programs
    # Most tests have the name of their program.
    ctest --test-dir "$1" -N -R "$only" 2>/dev/null |
        sed -nE 's/^ *Test +#[0-9]+: //; T
            s/_corpus$//; s/^tidy$/coatcheckd/
            s/^sim_.*/sim_run/; p' |
        grep -Fx -f <(ninja -C "$1" -t targets all | sed -n 's/: phony$//p')
}

# Links build-test to build/ if that holds the release build of deploy/up, so
# that the product is not compiled twice. Any other build in build/ is left
# alone, and so is an existing folder named build-test.
share_build() {
    local cache=build/CMakeCache.txt
    if [[ -O $cache && -e build/build.ninja ]] &&
        { [ -z "${COAT_STRICT-}" ] || grep -Fxq COAT_WERROR:BOOL=1 $cache; } &&
        grep -Fxq CMAKE_BUILD_TYPE:STRING=Release $cache &&
        grep -Fxq "CMAKE_HOME_DIRECTORY:INTERNAL=$PWD" $cache &&
        ! grep -Eq '^COAT_((SERVER|CLI):BOOL=OFF|PACKAGES:BOOL=ON)' $cache; then
        [ -e build-test ] || ln -s build build-test
    elif [ "$(readlink build-test)" = build ]; then
        rm build-test
    fi
}

# CMake takes several seconds, so a run calls it once for each folder.
declare -A configured
configure() { # DIRECTORY ARGUMENTS-OF-CMAKE...
    [ "${configured[$1]-}" != "$*" ] || return 0
    flock "$1/.lock" cmake -S . -B "$1" -G Ninja -DCOAT_TESTS=ON "${@:2}" &&
        configured[$1]=$*
}

# Configures and builds, counted as one test. Empty TARGETS uses targets_of.
build() { # DIRECTORY TARGETS ARGUMENTS-OF-CMAKE...
    local dir=$1 targets=$2 log=$1/test-run.log start=$SECONDS
    shift 2
    # Resolve the link: under another path, CMake would recompile everything.
    [ ! -L "$dir" ] || dir=$(readlink "$dir")
    mkdir -p "$dir"
    echo "==== build $dir $targets"
    # shellcheck disable=SC2086 # a list of words
    if configure "$dir" "$@" >"$log" 2>&1 &&
        NINJA_STATUS='[%f/%t] ' flock "$dir/.lock" ninja -j "$jobs" -C "$dir" \
            ${targets:-$(targets_of "$dir")} 2>&1 |
        tee -a "$log" | tenths_of_ninja; then
        count "build $dir" 1 0 "$start"
        return
    fi
    { grep -i -B 2 -A 12 -E 'FAILED|error:|CMake Error' "$log" | head -n 50
      echo "(all of it: $log)"; } | tee >(keep_failure "build $dir")
    count "build $dir" 0 1 "$start" "$(failed_of "$log")"
    return 1
}

# Filters ctest's output down to the failed tests and their error lines.
complaints_of_ctest() {
    awk '/^ *[0-9]+\/[0-9]+ Test +#/ { wanted = !/ Passed +[0-9.]+ sec/
             said = 0 }
         wanted && (/ Test +#/ || /\[ *(ERROR|LINE|FAILED) |Sanitizer|error:/ ||
             said < 12 && NF &&
             !/\[ *(RUN|OK|PASSED|=+) *\]|^ +Start +[0-9]/) {
             said++; print }
         /% tests passed/ { wanted = 0 }'
}

# Runs ctest in a build directory, counting each program as one test.
ctest_part() { # NAME DIRECTORY ARGUMENTS...
    local name=$1 dir=$2 start=$SECONDS out=$scratch/out total bad code
    shift 2
    echo "==== $name"
    # A slot is a third of a processor: see coat_test() in tests/CMakeLists.txt.
    ctest --test-dir "$dir" -j $((3 * jobs)) --output-on-failure \
        --no-tests=ignore ${only:+-R "$only"} "$@" 2>&1 | tee "$out" |
        grep --line-buffered -vE '^(Internal|Test project| +Start )'
    code=${PIPESTATUS[0]}
    total=$(sed -n 's/.*% tests passed.* out of \([0-9]*\)$/\1/p' "$out")
    bad=$(sed -n 's/.*, \([0-9]*\) tests failed out of.*/\1/p' "$out")
    total=${total:-0} bad=${bad:-0}
    # A part without tests is a failure, unless --only excluded them.
    if [[ $bad == 0 && $code != 0 || $total == 0 && -z $only ]]; then
        count "$name" 0 1 "$start" "$(failed_of "$out")" # ctest itself
        tail -n 60 "$out" | keep_failure "$name"
        return 1
    fi
    matched=$((matched + total))
    awk '/^ *[0-9]+\/[0-9]+ Test +#/ { print $(NF - 1), $4 }' "$out" \
        >>"$scratch/times"
    count "$name" $((total - bad)) "$bad" "$start" "$(failed_of_ctest "$out")"
    [ "$bad" = 0 ] || complaints_of_ctest <"$out" | keep_failure "$name"
}

# Prints the summary, NOTE and the final count. Returns 1 if a test failed.
summarize() { # NOTE
    [[ -z $only || $matched != 0 || $failed != 0 ]] ||
        count "--only" 0 1 $SECONDS "no test matches '$only'"
    if [ -s "$scratch/times" ]; then
        printf '\n==== the ten slowest tests\n'
        LC_ALL=C sort -rn "$scratch/times" | awk 'NR <= 10 {
            seconds = $1; $1 = ""; printf "%7.1f s %s\n", seconds, $0 }'
    fi
    if [ -s "$scratch/failures" ]; then
        printf '\n==== what failed\n'
        cat "$scratch/failures"
    fi
    printf '\n==== all parts, %d s\n' $SECONDS
    printf '%s\n' "${summary[@]}"
    cat "$scratch/skipped"
    [ -z "$1" ] || printf '\n%s\n\n' "$1"
    cat "$scratch/failed"
    echo "$passed passed, $failed failed"
    [ $failed = 0 ]
}
