# daemon.awk - coatcheckd.8 of `coatcheckd --help`, with lines that are not
# broken, and of the page's frame, in which @OPTIONS@ stands for the options.

# "  -c, --config=FILE    what it does"; of a long one that is the next line.
FNR == NR && match($0, /^  (-.|  )(, |  )--[^ ]+|^  -[^ ]( [A-Z]+)?/) {
    name = substr($0, 1, RLENGTH)
    $0 = substr($0, RLENGTH + 1)
    sub(/^ +/, "", name)
    options = options ".TP\n\\fB" roff(name) "\\fR\n"
    within = 1
}
FNR == NR {
    if (/^[^ ]/)
        within = 0
    sub(/^ +/, "")
    if (within && $0 != "")
        options = options roff($0) "\n"
    next
}

/^@OPTIONS@$/ {
    if (options == "") {
        print "daemon.awk: --help names no option" > "/dev/stderr"
        exit 1
    }
    printf "%s", options
    next
}
{
    gsub(/@VERSION@/, version)
    print
}
