# shellcheck shell=bash
#
# failed.sh - what the runners say last: one line for each failure, with the
# beginning of its own message. Who reads only the end of a long output shall
# be able to tell the cause. Each function reads an output and prints such
# lines, without the "failed: " before them.

# Of a runner: its lines "failed: ..." right before its last count.
failed_of_runner() {
    awk '/^failed: / { block = block substr($0, 9) "\n"; next }
         /^[0-9]+ passed, [0-9]+ failed$/ { last = block }
         { block = "" }
         END { printf "%s", last }'
}

# Of one program: its first complaints, each with the line behind it, or else
# its last lines.
failed_of_program() {
    awk '!NF || /\[ *(RUN|OK|PASSED|=+) *\]|^ +Start +[0-9]+: / { next }
         { gsub(/[ \t]+/, " "); sub(/^ /, ""); $0 = substr($0, 1, 200)
           last[n++ % 3] = $0 }
         /ERROR|FAILED|\[ LINE |Sanitizer|error:|Assertion|Error:/ { more = 2 }
         more-- > 0 && said++ < 4 { why = why " | " $0 }
         END { for (i = n < 3 ? 0 : n - 3; !said && i < n; i++)
                   why = why " | " last[i % 3]
               print substr(why, 4) }'
}

# Of anything that is run: a runner, or one program.
failed_of() { # FILE
    failed_of_runner <"$1" | grep . || failed_of_program <"$1"
}

# Of ctest --output-on-failure, which prints a test's output behind its line.
failed_of_ctest() { # FILE
    local number name
    # Lines such as "  118 - unit_a_b (Failed)".
    sed -nE '/^The following tests FAILED/,$s/^\s+([0-9]+) - /\1 /p' "$1" |
        while read -r number name; do
            echo "$name: $(awk -v own=" Test +#$number: " '
                /^ *[0-9]+\/[0-9]+ Test +#|tests failed out of/ {
                    wanted = $0 ~ own; next }
                wanted' "$1" | failed_of_program)"
        done
}
