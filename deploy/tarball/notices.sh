# shellcheck shell=bash
# notices.sh - the license notices of third parties, from dpkg's database.
# Sourced by deploy/package.

# Prints the package of each FILE. dpkg may know /usr/lib/x as /lib/x.
packages_of() { # FILE...
    local paths path line
    local -A owners=()
    mapfile -t paths < <(realpath -m "$@")
    while read -r line; do
        owners[${line#*: }]=${line%%[:,] *}
    done < <(dpkg-query --search "${paths[@]}" "${paths[@]#/usr}" 2>/dev/null |
        grep -v 'diversion ')
    for path in "${paths[@]}"; do
        line=${owners[$path]:-${owners[${path#/usr}]-}}
        [ -n "$line" ] ||
            die "$path belongs to no package, so its license notice is unknown"
        echo "$line"
    done
}

# The compiler and its libraries need not come from a package.
write_gcc_notice() { # FOLDER COMPILER
    cat - /usr/share/doc/libgcc-s1/copyright >"$1/gcc.copyright" <<END
libgcc and libstdc++ are parts of GCC, whose source is at https://gcc.gnu.org/.
The compiler was $("$2" --version | sed -n 1p).
Their license is the GNU GPL with the GCC Runtime Library Exception. Debian's
notice for GCC, below, has the terms.

END
}

# Fill FOLDER with the notices of the packages that own the FILEs, the license
# texts that those refer to, and a list of the packages.
write_notices() { # FOLDER FILE...
    local folder=$1 file listed package packages notice
    listed=$(packages_of "${@:2}")
    mapfile -t packages <<<"$listed"
    mkdir -p "$folder/common-licenses"
    for package in "${packages[@]%:*}"; do
        notice=/usr/share/doc/$package/copyright
        [ -s "$notice" ] || die "$notice is missing: reinstall $package"
        cp "$notice" "$folder/$package.copyright"
    done
    for file in /usr/share/common-licenses/*; do
        if grep -qF "common-licenses/${file##*/}" "$folder"/*.copyright; then
            cp "$file" "$folder/common-licenses/"
        fi
    done
    cat >"$folder/README" <<END
These notices cover the third-party software in this archive, not Coatcheck.
PACKAGE.copyright is each package's notice. The texts that it cites from
/usr/share/common-licenses are in common-licenses/.

The programs in bin/ are linked statically with glibc. To link them with another
version, run: cc -static launcher.o

The packages come from $(. /etc/os-release && echo "$PRETTY_NAME").
To get the source code there, run: apt-get source SOURCE=VERSION
The notice of any software that is not listed here names its source.

PACKAGE                  SOURCE=VERSION
END
    # shellcheck disable=SC2016 # these are dpkg's variables
    dpkg-query -Wf '${Package;-24} ${source:Package}=${source:Version}\n' \
        "${packages[@]}" | sort -u >>"$folder/README"
}
