"""test_manuals.py - the manual pages have what the code has."""
import os
import re
import subprocess

import cluster
from cluster import expect
from harness import test

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))


def text_of(*path):
    with open(os.path.join(*path)) as f:
        return f.read().replace("\\-", "-")


def output_of(*command):
    return subprocess.run(command, check=True, capture_output=True,
                          text=True).stdout


@test
def the_daemons_manual_explains_each_option_and_key():
    """Breaks if --help is read wrongly, or a key of the file has no option."""
    page = text_of(cluster.build_folder(), "deploy/man/coatcheckd.8")
    usage = output_of(cluster.program("coatcheckd"), "--usage")
    keys = re.findall(r'X\(\w+, \w+, "([a-z-]+)"',
                      text_of(ROOT, "node/settings.h"))
    expect("data" in keys, "the keys were not found")
    for name in {*keys, *re.findall(r"\[--([a-z-]+)", usage)}:
        expect(re.search(rf"^\.TP\n\\fB(-., )?--{name}(=\S+)?\\fR\n[^.]", page,
                         re.M), f"coatcheckd(8) does not explain {name}")


@test
def the_librarys_manual_has_each_function():
    """Breaks if a header is left out, or a declaration is not seen."""
    build = cluster.build_folder()
    page = text_of(build, "deploy/man/man3/libcoatcheck.3")
    names = set(re.findall(r" T (coat_\w+)", output_of(
        "nm", "-D", "--defined-only", f"{build}/client/libcoatcheck.so")))
    expect("coat_get" in names, "the symbols were not found")
    for name in names:
        expect(f"{name}(" in page, f"libcoatcheck(3) lacks {name}")
    pages = {n[:-2] for n in os.listdir(f"{build}/deploy/man/man3")}
    expect(pages ^ names == {"libcoatcheck"},
           f"a page or a function alone: {pages ^ names}")
