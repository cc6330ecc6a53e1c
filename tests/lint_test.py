#!/usr/bin/env python3
"""lint_test.py - does tests/lint still find what it is there for?

A small tree with one mistake in each language; then the same files exempt.
Then the cache, which must notice each change that can cause a finding, and
findings in headers."""
import json
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
with open(os.path.join(HERE, "../.clang-tidy")) as config:
    OUR_CHECKS = config.read()

TREE = {
    ".clang-tidy": "Checks: '-*,bugprone-*'\n",
    "a.c": ("int f(int n)\n{\n    if (n)\n        return 1;\n    else\n"
            "        return 1;\n}\n"),
    "b.sh": "#!/bin/sh\nunused=1\n",
    "c.py": "import os\n",
    "d.mjs": "const unused = 1;\n",
    "node/console/e.js": "document.title = 1;\n",
    "docs/examples/f.py": "count: int = 'one'\n",
    "not_compiled.c": "",
    "not_included.h": "",
}
FOUND = ["a.c:3: ", "b.sh:2: ", "c.py:1: ", "d.mjs:1: ",
         "node/console/e.js:1: TS", "docs/examples/f.py:1: ",
         "not_compiled.c:1: ", "not_included.h:1: "]


def lint(cache, exempt=(), tree=TREE, flags=("",)):
    """Its exit code and what it prints in that tree."""
    with tempfile.TemporaryDirectory() as folder:
        commands = [{"directory": folder, "file": "a.c",
                     "command": f"cc {f} -c a.c"} for f in flags]
        files = dict(tree)
        files["build/compile_commands.json"] = json.dumps(commands)
        files["tests/lint_exempt.txt"] = "\n".join(
            [f"# {len(exempt)} files", *exempt, ""])
        for name, text in files.items():
            path = os.path.join(folder, name)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w") as f:
                f.write(text)
        subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
        done = subprocess.run(
            [os.path.join(HERE, "lint"), "--build",
             os.path.join(folder, "build")], text=True, capture_output=True,
            env={**os.environ, "COAT_TIDY_ROOT": folder,
                 "XDG_CACHE_HOME": cache})
        return done.returncode, done.stdout + done.stderr


def check_cache(cache):
    clean = {".clang-tidy": OUR_CHECKS, "a.h": "",
             "a.c": '#include "a.h"\n#ifdef COAT_PLANT\nint _Bad;\n#endif\n'}
    bad = {"a.h": "#define COAT_PLANT\n"}
    for changed, flags, wanted in (
            ({}, ("",), "1 of 1 files"),
            ({}, ("",), "0 of 1 files"),  # in another folder
            ({"a.c": "#define _BAD\n"}, ("",), "a.c:1: "),
            ({}, ("", "-DCOAT_PLANT", ""), "a.c:3: "),
            (bad | {".clang-tidy": "Checks: '-*,performance-*'"}, ("",),
             " 0 findings"),
            (bad, ("",), "a.c:3: "),
            (bad, ("",), "a.c:3: ")):
        _, out = lint(cache, tree=clean | changed, flags=flags)
        if out.count(wanted) != 1:
            print(f"with {changed} {flags}, expected '{wanted}':\n{out}")
            return 1
    return 0


def check_headers(cache):
    tree = {".clang-tidy": OUR_CHECKS, ".gitignore": "build\n",
            "a.c": '#include "a.h"\n#include "build/generated.h"\n',
            "a.h": '#include "b.h"\n', "b.h": "int _Bad;\n",
            "build/generated.h": "int _Generated;\n"}
    for changed, exempt, wanted in (
            ({}, ["b.h"], []),
            ({}, [], ["b.h"]),  # although the cache has a.c as clean
            ({"a.c": tree["a.c"] + "int _Old;\n"}, ["a.c"], ["b.h"]),
            ({"b.h": "#error\n"}, ["b.h"], ["b.h"])):
        _, out = lint(cache, exempt, tree | changed)
        if re.findall(r"(\S+):\d+: ", out) != wanted or " findings" not in out:
            print(f"with {changed} {exempt}, expected {wanted}:\n{out}")
            return 1
    return 0


def main(cache):
    code, out = lint(cache)
    missed = [f for f in FOUND
              if not re.search(f"^{re.escape(f)}", out, flags=re.M)]
    if code != 1 or missed:
        print(f"not found: {missed}\n{out}")
        return 1
    code, out = lint(cache, [f.split(":")[0] for f in FOUND])
    if code != 0:
        print(f"exempt files have findings:\n{out}")
        return 1
    return 0


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        sys.exit(main(scratch) or check_cache(scratch) or
                 check_headers(scratch))
