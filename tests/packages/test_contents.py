"""test_contents.py - checks the packages' contents without installing them."""
import glob
import os
import re

from cluster import expect
from machine import run
from manual import expect_whole_manual

PROGRAMS = {"coatcheck-server": "usr/sbin/coatcheckd",
            "coatcheck-client": "usr/bin/coatcheck",
            "libcoatcheck0": "usr/lib/*/libcoatcheck.so.0"}


def unpacked(w, name):
    """Unpacks the package `name` once and returns its folder."""
    found = glob.glob(f"{w.packages}/{name}_*deb")
    expect(len(found) == 1, f"not one package {name}: {found}")
    if not os.path.exists(f"{w.scratch}/{name}"):
        run("dpkg-deb", "-x", found[0], f"{w.scratch}/{name}")
    return f"{w.scratch}/{name}"


def lintian_finds_nothing(w):
    """Breaks if a package violates Debian policy."""
    run("lintian", "--allow-root", "--fail-on", "error,warning",
        "--tag-display-limit", "5", *glob.glob(f"{w.packages}/*.deb"))


def each_program_has_its_debug_symbols(w):
    """Breaks if an installed program's core dump cannot be debugged."""
    for name, path in PROGRAMS.items():
        program, = glob.glob(f"{unpacked(w, name)}/{path}")
        build = re.search(r"Build ID: (..)(\w+)", run("readelf", "-n", program))
        symbols = "{}/usr/lib/debug/.build-id/{}/{}.debug".format(
            unpacked(w, f"{name}-dbgsym"), *build.groups())
        expect(".debug_info" in run("readelf", "-S", symbols), symbols)


def each_package_names_the_authors_and_has_their_licence(w):
    """Breaks if a LICENSE is left out, or one is made up."""
    licence = "The authors have not chosen a licence yet.\n"
    if os.path.exists(f"{w.root}/LICENSE"):
        with open(f"{w.root}/LICENSE") as f:
            licence = f.read()
    for name in (*PROGRAMS, "libcoatcheck-dev"):
        with open(f"{unpacked(w, name)}/usr/share/doc/{name}/copyright") as f:
            expect(f.read().endswith(f"The Coatcheck authors\n\n{licence}"),
                   f"the copyright of {name}")


def the_server_ships_the_alert_rules_and_the_dashboard(w):
    """Breaks if setting up monitoring takes a checkout."""
    shipped = unpacked(w, "coatcheck-server") + "/usr/share/coatcheck"
    for name in ("alerts.yml", "dashboard.json", "prometheus.yml"):
        run("cmp", f"{shipped}/monitoring/{name}",
            f"{w.root}/deploy/monitoring/{name}")


def the_server_ships_the_manual_with_its_examples(w):
    """Breaks if following a guide takes a checkout."""
    expect_whole_manual(unpacked(w, "coatcheck-server") +
                        "/usr/share/doc/coatcheck-server")


def calls_of(name):
    """Expands a systemd @group, or a single name, to a set of system calls."""
    if not name.startswith("@"):
        return {name}
    lines = run("systemd-analyze", "syscall-filter", name).splitlines()[1:]
    return set().union(*(calls_of(line.strip()) for line in lines
                         if re.fullmatch(r"\s+[@\w-]+", line)))


def the_daemon_names_no_system_call_that_its_unit_forbids(w):
    """Breaks if code that seldom runs would fail only under systemd."""
    allowed = set()
    with open(f"{w.root}/deploy/debian/coatcheckd.service") as f:
        for no, names in re.findall(r"^SystemCallFilter=(~?)(.*)", f.read(),
                                    re.M):
            calls = set().union(*map(calls_of, names.split()))
            allowed = allowed - calls if no else allowed | calls
    used = set(re.findall(r" U (\w+)", run(
        "nm", "-Du", unpacked(w, "coatcheck-server") + "/usr/sbin/coatcheckd")))
    used |= {s[4:] for s in run(
        "grep", "-rhoE", r"\bSYS_\w+", "--include=*.c",
        *(f"{w.root}/{d}" for d in ("node", "raft", "rpc", "proto"))).split()}
    used &= calls_of("@known") - {"syscall", "getpagesize"}  # libc functions
    expect({"fdatasync", "sched_setattr"} <= used, f"not found among {used}")
    # Only root makes these calls, in --check-config. The unit is not root.
    used -= {"setuid", "setgroups"}
    expect(used <= allowed, f"forbidden: {used - allowed}")
