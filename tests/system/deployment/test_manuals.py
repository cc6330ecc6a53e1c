"""test_manuals.py - the manual pages cover every option and function."""
import glob
import os
import re
import subprocess
import tempfile

import cluster
from cluster import expect
from harness import test
from manual import expect_whole_manual
from paths import ROOT


def text_of(*path):
    with open(os.path.join(*path)) as f:
        return f.read().replace("\\-", "-")


def output_of(*command):
    return subprocess.run(command, check=True, capture_output=True,
                          text=True).stdout


def exported_functions():
    names = set(re.findall(r" T (coat_\w+)", output_of(
        "nm", "-D", "--defined-only",
        f"{cluster.build_folder()}/client/libcoatcheck.so")))
    expect("coat_get" in names, "the symbols were not found")
    return names


@test
def the_generated_reference_pages_are_current():
    """Breaks if a command, option, setting, metric or alarm has changed, and
    its page was not generated again."""
    done = subprocess.run([f"{ROOT}/tests/manual/generate.py", "--check",
                           "--build", cluster.build_folder()],
                          capture_output=True, text=True)
    expect(done.returncode == 0, done.stderr.strip())


@test
def the_shipped_manual_has_its_examples_and_no_dead_link():
    """Breaks if a page links to a file that only a checkout has."""
    with tempfile.TemporaryDirectory(prefix="coatcheck-") as folder:
        output_of(f"{ROOT}/deploy/copy-manual", f"{folder}/a manual")
        expect_whole_manual(f"{folder}/a manual")


@test
def the_daemons_manual_explains_each_option_and_key():
    """Breaks if --help is parsed wrongly, or a configuration key has no
    option."""
    page = text_of(cluster.build_folder(), "deploy/man/coatcheckd.8")
    usage = output_of(cluster.program("coatcheckd"), "--usage")
    keys = re.findall(r'X\(\w+, \w+, "([a-z-]+)"',
                      text_of(ROOT, "node/settings.h"))
    expect("data" in keys, "the keys were not found")
    for name in {*keys, *re.findall(r"\[--([a-z-]+)", usage)}:
        expect(re.search(rf"^\.TP\n\\fB(-., )?--{name}(\[?=\S+)?\\fR\n[^.]",
                         page, re.M), f"coatcheckd(8) does not explain {name}")


@test
def the_librarys_manual_has_each_function():
    """Breaks if a header is left out, or a declaration is not seen."""
    build = cluster.build_folder()
    page = text_of(build, "deploy/man/man3/libcoatcheck.3")
    names = exported_functions()
    for name in names:
        expect(f"{name}(" in page, f"libcoatcheck(3) lacks {name}")
    pages = {n[:-2] for n in os.listdir(f"{build}/deploy/man/man3")}
    expect(pages ^ names == {"libcoatcheck"},
           f"a page or a function alone: {pages ^ names}")


@test
def the_librarys_reference_page_matches_the_library():
    """Breaks if the page omits a function, names a function or constant that
    does not exist, or gives wrong advice on repeating a write."""
    page = text_of(ROOT, "docs/reference/c-library.md")
    odd = set(re.findall(r"\b(coat_\w+)\(", page)) ^ exported_functions()
    expect(not odd, f"only on the page, or only in the library: {odd}")
    retry = {f"COAT_{name}": advice.lower() for name, advice in re.findall(
        r"X\((\w+), \d+, RETRY_(\w+)", text_of(ROOT, "proto/base/status.h"))}
    headers = "".join(map(text_of, glob.glob(f"{ROOT}/client/coatcheck*.h")))
    constants = re.compile(r"\bCOAT_\w+").findall
    unknown = set(constants(page)) - {*retry, *constants(headers)}
    expect(not unknown, f"no such constants: {unknown}")
    table = {name: advice for names, advice in re.findall(
        r"^\| (`COAT_.*?) \|.*\| (\w+) \|$", page, re.M)
        for name in constants(names)}
    for name in retry.keys() & {*table, *constants(headers)}:
        expect(table.get(name) == retry[name], f"{name} is {retry[name]!r}")
