#!/usr/bin/env python3
"""tidy_test.py - does tests/tidy still find what it is there for?

Makes a small tree without a mistake, then plants one mistake after the other
and expects the finding. A check that never fires would look like a clean
tree."""
import json
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))


def header(path, *included):
    guard = re.sub(r"[^A-Z0-9]", "_", path.upper())
    return (f"/* {os.path.basename(path)} */\n#ifndef {guard}\n"
            f"#define {guard}\n"
            + "".join(f'#include "{h}"\n' for h in included) + "#endif\n")


DECISIONS = "docs/decisions"
TOUR = "docs/internals/tour.md"
CLEAN = {
    TOUR: "`x_twice()` in `proto/x.c`\n",
    f"{DECISIONS}/README.md": "[0001](../internals/x.md#x-doubles-0001)\n",
    "docs/internals/x.md": (
        "# X doubles (0001)\n\nDecision 0001 is tested by `test_x`,\n"
        "`proto/test_x.c` and `unit_proto_x`.\n"),
    "README.md": "# a tree\n",
    "proto/README.md": "# proto\n",
    "proto/x.h": ("/* x.h - a header. */\n#ifndef PROTO_X_H\n"
                  "#define PROTO_X_H\n\nint x_twice(int n);\n\n#endif\n"),
    "proto/x.c": ('/* x.c - see x.h. */\n#include "proto/x.h"\n\n'
                  "int x_twice(int n)\n{\n    return 2 * n;\n}\n"),
    "proto/old_levels.h": header("proto/old_levels.h").replace(
        "#endif", "enum {\n    LEVEL_OF_X = 7,\n};\n#endif"),
    "docs/internals/rules.md": "# rules\n\n## Log\n\n## Two words\n",
    "proto/y.h": ("/* y.h - see RULES, Log; and (RULES,\n"
                  " * Two words). */\n#ifndef PROTO_Y_H\n"
                  "#define PROTO_Y_H\nenum { RULES, LAWS };\n#endif\n"),
    "node/front/README.md": "# front\n",
    "node/front/f.h": header("node/front/f.h", "node/shell/s.h"),
    "node/shell/README.md": "# shell\n",
    "node/shell/s.h": header("node/shell/s.h"),
    # A part takes what is shared from the folder around it, which uses it.
    "node/core/README.md": "# core\n\n## part/\n",
    "node/core/event.h": header("node/core/event.h"),
    "node/core/shard.h": header("node/core/shard.h", "node/core/jobs/j.h"),
    "node/core/jobs/README.md": "# jobs\n",
    "node/core/jobs/j.h": header("node/core/jobs/j.h", "node/core/event.h"),
    "node/core/part/p.h": header("node/core/part/p.h", "node/core/jobs/j.h"),
    "tests/README.md": "# tests\n",
    "tests/unit/proto/test_x.c": (
        "/* test_x.c */\nint main(void)\n{\n    return 0;\n}\n"),
}


def function(lines):
    return ("/* x.c */\nint f(void)\n{\n" + "    ;\n" * lines
            + "    return 0;\n}\n")


# what it is, file, text (None deletes it), a part of the finding
PLANTED = [
    *(("an old level in live code", "proto/x.c",
       f"/* x.c */\nint x_twice(int n)\n{{\n    return {check};\n}}\n",
       "only readers of old data")
      for check in ("n < SINCE_9", "map->level >= 7", "n < LEVEL_OF_X")),
    *(("a stale step of the tour", TOUR, step, "is not defined in")
      for step in ("`twice()` in `proto/x.c`", "`x_twice()` in `proto/y.c`",
                   "`x_twice()`")),
    ("a function of the tour that is only declared and called", "proto/x.c",
     "int x_twice(int n);\nint f(void)\n{\n    return x_twice(1);\n}",
     "x_twice() is not defined in proto/x.c"),
    *(("a stale test name", "README.md", f"`{name}`", "there is no test")
      for name in ("test_y", "proto/test_x.py", "unit_rpc_x", "fuzz_x")),
    *(("a stale decision number", "proto/x.c", f"/* {citation} */",
       "there is no decision")
      for citation in ("decision\n * 0002", f"{DECISIONS}/0001 and 0002")),
    ("a decision in two places", "docs/internals/y.md", "# Y (0001)",
     "has two sections"),
    ("a decision that the index lacks", "docs/internals/y.md", "# Y (0002)",
     "it lacks [0002]"),
    ("a long page", "docs/x.md", "word " * 5501, "a page has at most"),
    ("a layer", "proto/x.h", '#include "rpc/conn.h"', "must not include"),
    ("two libraries", "node/shell/s.h",
     header("node/shell/s.h", "node/front/g.h"), "include each other"),
    ("two frontends", "node/front/http/k.h",
     header("node/front/http/k.h", "node/front/redis/x.h"), "must not include"),
    ("a subfolder that is not explained", "node/core/other/k.h",
     header("node/core/other/k.h"), "does not explain node/core/other/"),
    ("headers in a circle", "node/core/event.h",
     header("node/core/event.h", "node/core/shard.h"), "in a circle"),
    ("what is hidden", "node/core/replica/r.h",
     header("node/core/replica/r.h", "node/core/shard.h"),
     "node/core/replica/ must not see node/core/jobs/j.h"),
    ("markup from a string", "node/console/a.js", "p.innerHTML = name;",
     "parses text as HTML"),
    ("no root", "proto/x.c", '#include "x.h"', "include from the root"),
    ("libuv in a pure file", "proto/x.c", "#include <uv.h>", "pure file"),
    ("RocksDB elsewhere", "rpc/conn.c", "#include <rocksdb/c.h>",
     "may only be included"),
    ("libraft elsewhere", "node/main.c", "#include <raft.h>",
     "may only be included"),
    ("a clock", "proto/x.c", "long t(void)\n{\n    return time(0);\n}",
     "time() is not used"),
    ("a banned call", "node/main.c",
     "void f(char *a, char *b)\n{\n    strcpy(a, b);\n}", "strcpy()"),
    ("a long file", "proto/x.c", "/* x.c */\n" + "int a;\n" * 1001,
     "lines, at"),
    ("a long function", "proto/x.c", function(90), "a function of"),
    ("a wide line", "proto/x.c", "/* x.c */ /* " + "x" * 80 + " */",
     "columns"),
    ("a tab", "proto/x.c", "/* x.c */\n\tint a;\n", "a tab"),
    ("no opening", "proto/x.c", "int a;\n", "opens with a comment"),
    ("no guard", "proto/x.h", "/* x.h */\nint a;\n", "include guard"),
    ("a typedef", "proto/x.h", "typedef struct a { int b; } a;",
     "no typedef"),
    ("assertions off", "proto/x.c", "#define NDEBUG", "NDEBUG"),
    ("a word", "proto/x.c", "/* TO" + "DO: more */", "the word"),
    ("a place", "docs/x.md", "see /ho" + "me/someone/x", "one machine"),
    ("a section that is missing", "proto/x.c", "/* x.c - see RULES, Lock. */",
     "no such section"),
    ("a page that is missing", "proto/x.c", "/* x.c - see docs/gone.md. */",
     "there is no page"),
    ("a dead link", "docs/x.md", "[rules](rules.md)", "does not exist"),
    ("a dead anchor", "docs/x.md", "[rules](internals/rules.md#lock)",
     "no anchor #lock"),
    ("a stray folder", "misc/README.md", "# misc\n", "top level"),
    ("no README", "proto/README.md", None, "explains itself"),
    ("no unit test", "tests/unit/proto/test_x.c", None, "no unit test"),
    ("a short test name", "tests/unit/proto/test_x.c",
     "/* t */\nvoid *p = cmocka_unit_test(works);", "a sentence"),
    ("a short name in a test macro", "tests/unit/proto/test_x.c",
     "/* t */\nRIG_TEST(works)\n{\n}", "a sentence"),
]


def write(folder, tree):
    for name, text in tree.items():
        path = os.path.join(folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as f:
            f.write(text)


def tidy_folder(folder, *options):
    done = subprocess.run(
        [sys.executable, os.path.join(HERE, "tidy"), *options], text=True,
        capture_output=True, env={**os.environ, "COAT_TIDY_ROOT": folder})
    return done.returncode, done.stdout + done.stderr


def tidy(tree, *options):
    with tempfile.TemporaryDirectory() as folder:
        write(folder, tree)
        return tidy_folder(folder, *options)


def finds_an_impure_library():
    """Also beside one with sanitizers, as tests/run builds them."""
    with tempfile.TemporaryDirectory() as build:
        write(build, {"compile_commands.json": "[]"})
        for name, uses in (("coat_proto", "getpid"),
                           ("coat_raft_asserted", "__asan_init")):
            subprocess.run(
                ["cc", "-xc", "-c", "-o", "x.o", "-"], cwd=build, check=True,
                input=f"int {uses}(void); int f(void) {{ return {uses}(); }}",
                text=True)
            subprocess.run(["ar", "rc", f"lib{name}.a", "x.o"], cwd=build,
                           check=True)
        _, out = tidy(CLEAN, "--build", build)
    found = "a pure library uses getpid" in out
    if not found:
        print(f"an impure library: not found:\n{out}")
    return found


def finds_only_real_cycles():
    """Three HTTP files may call each other in a chain, but not in a ring."""
    for callees, cyclic in (("bcd", False), ("bca", True)):
        with tempfile.TemporaryDirectory() as root:
            commands = []
            for name, callee in zip("abc", callees):
                source = f"node/front/http/{name}.c"
                write(root, {source: f"void {callee}(void);\n"
                                     f"void {name}(void) {{ {callee}(); }}\n"})
                command = f"cc -c {source} -o {name}.o"
                subprocess.run(command.split(), cwd=root, check=True)
                commands.append({"directory": root, "command": command,
                                 "file": f"{root}/{source}"})
            write(root, {"compile_commands.json": json.dumps(commands)})
            _, out = tidy_folder(root, "--build", root)
        if ("a dependency cycle" in out) != cyclic:
            print(f"a cycle: {'not' if cyclic else 'wrongly'} found:\n{out}")
            return False
    return True


def main():
    wrong = [finds_an_impure_library(), finds_only_real_cycles()].count(False)
    code, out = tidy(CLEAN | {"proto/x.c": CLEAN["proto/x.c"] +
                              "int a;\n" * 990})
    if code != 0 or "note:" in out:
        print(f"the clean tree has findings:\n{out}")
        wrong += 1
    for what, name, text, finding in PLANTED:
        tree = dict(CLEAN)
        if text is None:
            del tree[name]
        else:
            tree[name] = text + "\n"
        code, out = tidy(tree)
        if code != 1 or finding not in out:
            print(f"{what}: planted in {name}, not found:\n{out}")
            wrong += 1
    print(f"{len(PLANTED) + 3 - wrong} of {len(PLANTED) + 3} as expected")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
