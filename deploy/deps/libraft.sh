# shellcheck shell=bash disable=SC2154,SC2034
# libraft.sh - builds a private libraft where the system has no usable one.
# Sourced by setup. find.cmake prefers the result to the system's library.

RAFT_VERSION=0.22.1
RAFT_URL=https://github.com/cowsql/raft/archive/refs/tags/v$RAFT_VERSION.tar.gz
# Covers the files that we use, because archives of one tag can differ.
RAFT_SHA256=74dc1c7e1e84783b63086edb3d945790d9fe2a378d99fa275747f5eb4bf4050d

raft_source=${COAT_LIBRAFT_SOURCE:-$RAFT_URL}
raft_folder=${here%/*}/build-libraft
raft_work='' # a temporary folder, which setup removes

has_private_libraft() { [ -e "$raft_folder/raft.pc" ]; }

can_fetch_libraft() {
    [[ $raft_source == *://* ]] || return 0
    command -v curl wget >/dev/null && installed ca-certificates
}

# Copies the files that we use, and no others, to $raft_work/source.
copy_raft_source() (
    from=$raft_source
    if [[ $from == *://* ]]; then
        get=(curl -fsSL -o)
        command -v curl >/dev/null || get=(wget -nv --tries=1 -O)
        from=$raft_work/archive
        timeout --foreground --verbose 60 "${get[@]}" "$from" "$raft_source" ||
            exit
    fi
    mkdir "$raft_work"/{all,source} || exit
    if [ ! -d "$from" ]; then
        tar -xf "$from" -C "$raft_work/all" --strip-components=1 \
            --force-local --no-same-owner || exit
        from=$raft_work/all
    fi
    cd -- "$from" && find LICENSE include/raft.h.in src/*.[ch] -prune -type f \
        -exec cp --parents --no-preserve=mode -t "$raft_work/source" {} +
)

refuse_libraft() { # REASON...
    say "$@" >&2
    missing=(libraft-dev)
    has_apt || refuse "$(manual_steps)"
    refuse "follow docs/reference/systems.md#building-libraft"
}

# Gets and verifies the sources, once. Needs no compiler.
fetch_libraft() {
    local found
    [ -z "$raft_work" ] || return 0
    [[ -w $raft_folder || (! -e $raft_folder && -w $here/..) ]] ||
        refuse_libraft "cannot build libraft: $raft_folder must be writable"
    raft_work=$(mktemp -d --tmpdir coatcheck-libraft.XXXXXX)
    say "getting libraft $RAFT_VERSION from $raft_source"
    copy_raft_source || refuse_libraft "cannot get libraft's sources;" \
        "set COAT_LIBRAFT_SOURCE to a copy of $RAFT_URL"
    found=$(cd "$raft_work/source" && find . -type f -exec sha256sum {} + |
        LC_ALL=C sort -k 2 | sha256sum)
    [ "${found%% *}" = "$RAFT_SHA256" ] ||
        die "$raft_source is not libraft $RAFT_VERSION: its sources have the" \
            "hash ${found%% *}, not $RAFT_SHA256. Nothing was built." \
            "Set COAT_LIBRAFT_SOURCE to an unchanged copy of that release."
}

# Compiles the core without libraft's I/O backend, which needs no autotools.
# As in Debian's package, the v0 interface is on and assertions are off.
compile_libraft() ( # [FLAG...]
    read -ra cc <<<"${CC-}"
    [ ${#cc[@]} -gt 0 ] || cc=("$(command -v cc gcc clang | sed -n 1p)")
    cd "$raft_work/source" &&
        rm -f src/{uv*,compress,fixture,syscall}.c &&
        sed 's/@enable_v0@//' include/raft.h.in >include/raft.h &&
        "${cc[@]}" -c -std=c11 -O2 -g -fPIC -D_GNU_SOURCE -DNDEBUG \
            -fvisibility=hidden -fno-omit-frame-pointer \
            -fstack-protector-strong "-ffile-prefix-map=$PWD=libraft" \
            "$@" src/*.c &&
        ar rcsD libraft.a ./*.o
)

build_libraft() {
    local file owner=()
    fetch_libraft
    step "building libraft in $raft_folder" "$log" compile_libraft
    # For tests/raft_asserted.
    tar -cf "$raft_work/source.tar" -C "$raft_work" source/{include,src}
    cat - "$raft_work/source/LICENSE" >"$raft_work/copyright" <<END
coatcheckd is linked statically with libraft $RAFT_VERSION. Its source is at
$RAFT_URL
Its license, below, supplements the GNU GPL: /usr/share/common-licenses/GPL-3

END
    cat >"$raft_work/raft.pc" <<END
Name: raft
Description: Coatcheck's private libraft
Version: $RAFT_VERSION
Libs: -L\${pcfiledir} -lraft
Cflags: -I\${pcfiledir}
END
    # Under sudo, the checkout's owner must be able to replace the result.
    [ $EUID != 0 ] || read -ra owner < <(stat -c '-o %u -g %g' "$here/..")
    [ -d "$raft_folder" ] || install -d "${owner[@]}" "$raft_folder"
    # Rename each file into place, and raft.pc last: an interrupted or
    # concurrent run then never exposes an incomplete library.
    for file in source{.tar,/libraft.a,/include/raft.h} copyright raft.pc; do
        install -m 644 "${owner[@]}" "$raft_work/$file" "$raft_folder/new.$$"
        mv -f "$raft_folder/new.$$" "$raft_folder/${file##*/}"
    done
}
