"""test_abi.py - programs that were built against the last release's C library
run with today's, without being compiled again."""
import os
import tempfile

from cluster import Cluster, expect
from harness import test
from library import Library, install, output_of
from paths import SYSTEM_TESTS
from upgrades.test_mixed_releases import release_path

RELEASE = os.path.join(SYSTEM_TESTS, "releases", "7")


def released_abi():
    with open(f"{RELEASE}/abi.txt") as f:
        return set(f.read().splitlines())


@test
def the_released_binary_interface_is_only_extended():
    """Breaks if a released symbol, prototype, constant or struct layout is
    changed or removed."""
    with tempfile.TemporaryDirectory() as prefix:
        lost = released_abi() - set(install(prefix).abi())
    expect(not lost, f"changed since release 7: {sorted(lost)}")


@test(full=True, plain="the program has no options for TLS")
def a_binary_of_release_7_runs_with_the_new_library():
    """Breaks if a released function behaves differently, or the library
    accesses more of a struct than a released program has allocated."""
    old = Library(release_path(7, "library"))
    expect(set(old.abi()) == released_abi(), "abi.txt is not the release's")
    with Cluster(3, 3) as c:
        binary = f"{c.folder}/application"
        old.compile(f"{RELEASE}/application.c", binary)
        versions = [
            output_of(binary, c.endpoints, keyspace,
                      env={**library.environment, "LD_BIND_NOW": "1"})
            for keyspace, library in (("old", old),
                                      ("new", install(f"{c.folder}/prefix")))]
    expect(versions[0] == "0.5.0\n" != versions[1],
           f"the wrong libraries were loaded: {versions}")
