#!/usr/bin/env python3
"""thin.py SHARED STATIC - checks what the two libraries contain.

Breaks if a change links code into them that a client does not need."""
import re
import subprocess
import sys
import tempfile

ALLOWED = re.compile(r"""(^|/)(
    client/(engine/.*|stream/\w+|\w+)
  | rpc/(calls|conn\w*|dial\w+|frame|tls/tls\w*
         |net/(address|descriptors|lookup|nosigpipe|pipe|tcp))
  | proto/(given_up|identity|slot|slot_set|auth/access|text/base64
           |merge/txn_merge
           |(base|call|op)/\w+|map/map(_move|_recover|_role)?
           |codec/(codec(_fast|_operate|_stream)?|envelope|join|map_codec
                   |slot_ranges)
           |(client|envelope)\.pb-c)
)\.c$""", re.VERBOSE)
NEEDED = {"c", "crypto", "isal", "protobuf-c", "ssl", "uv"}
BYTES_MAX = 400 << 10  # leaves room for other compilers and processors


def output(*command):
    return subprocess.run(command, check=True, capture_output=True,
                          text=True).stdout


def faults(shared, static):
    for library in (shared, static):
        units = output("readelf", "-W", "--debug-dump=info", "--dwarf-depth=1",
                       library)
        sources = [s for s in re.findall(r"DW_AT_name\b.* (\S+\.c)$", units,
                                         re.MULTILINE) if "libgcc" not in s]
        if not sources:
            yield f"{library} has no debug information"
        yield from (f"{library} contains {s}" for s in sources
                    if not ALLOWED.search(s))
    for name in re.findall(r"NEEDED.*\[lib(.*?)\.so",
                           output("readelf", "-d", shared)):
        if name not in NEEDED:
            yield f"{shared} needs lib{name}"
    with tempfile.NamedTemporaryFile() as stripped:
        output("strip", "-o", stripped.name, shared)
        size = int(output("stat", "-c", "%s", stripped.name))
    if size > BYTES_MAX:
        yield f"{shared} has {size} bytes when stripped"


sys.exit("\n".join(faults(*sys.argv[1:])) or 0)
