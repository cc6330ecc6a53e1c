"""test_abi.py - programs that were built against a released C library run with
today's, without being compiled again."""
import os
import tempfile

from cluster import Cluster, expect
from harness import test
from history.agents import ask
from library import Library, install, output_of
from membership.test_collections_life import all_done, redis_at
from paths import SYSTEM_TESTS
from upgrades.test_mixed_releases import release_path

RELEASES = os.path.join(SYSTEM_TESTS, "releases")
VERSIONS = {3: "0.1.0", 4: "0.2.0", 5: "0.3.0", 6: "0.4.0", 7: "0.5.0"}


def released_abi(number):
    with open(f"{RELEASES}/{number}/abi.txt") as f:
        return set(f.read().splitlines())


@test
def the_released_binary_interface_is_only_extended():
    """Breaks if a released symbol, prototype, constant or struct layout is
    changed or removed."""
    with tempfile.TemporaryDirectory() as prefix:
        abi = set(install(prefix).abi())
    for number in VERSIONS:
        lost = released_abi(number) - abi
        expect(not lost, f"changed since release {number}: {sorted(lost)}")


def binary_runs_with_the_new_library(number):
    old = Library(release_path(number, "library"))
    expect(set(old.abi()) == released_abi(number),
           "abi.txt is not the release's")
    with Cluster(3, 3) as c:
        binary = f"{c.folder}/application"
        old.compile(f"{RELEASES}/3/application.c", binary)
        versions = [
            output_of(binary, c.endpoints, keyspace,
                      env={**library.environment, "LD_BIND_NOW": "1"})
            for keyspace, library in (("old", old),
                                      ("new", install(f"{c.folder}/prefix")))]
    expect(versions[0] == f"{VERSIONS[number]}\n" != versions[1],
           f"the wrong libraries were loaded: {versions}")


@test(full=True, plain="the program has no options for TLS")
def a_binary_of_release_3_runs_with_the_new_library():
    """Breaks if a released function behaves differently, or the library
    accesses more of a struct than a released program has allocated."""
    binary_runs_with_the_new_library(3)


@test(full=True, plain="the program has no options for TLS")
def a_binary_of_release_4_runs_with_the_new_library():
    """Breaks as for release 3, with the struct sizes of release 4."""
    binary_runs_with_the_new_library(4)


@test(full=True, plain="the program has no options for TLS")
def a_binary_of_release_5_runs_with_the_new_library():
    """Breaks as for release 3, with the struct sizes of release 5."""
    binary_runs_with_the_new_library(5)


@test(full=True, plain="the program has no options for TLS")
def a_binary_of_release_6_runs_with_the_new_library():
    """Breaks as for release 3, with the struct sizes of release 6."""
    binary_runs_with_the_new_library(6)


@test(full=True, plain="the program has no options for TLS")
def a_binary_of_release_7_runs_with_the_new_library():
    """Breaks as for release 3, with the struct sizes of release 7."""
    binary_runs_with_the_new_library(7)


@test(full=True, plain="the program has no options for TLS")
def a_binary_of_release_5_works_with_the_changes_of_level_9():
    """Breaks if either library fails on level 9's map, documents, sums, large
    values or flushes."""
    old = Library(release_path(5, "library"))
    with Cluster(1, 3) as c:
        binary = f"{c.folder}/client"
        old.compile(f"{SYSTEM_TESTS}/programs/level_9_client.c", binary)
        ask(c, "value-limit", "32M")
        ask(c, "keyspace", "create", "cache", "--keys-max", "9",
            "--evict", "volatile-lru")
        for library in old, install(f"{c.folder}/prefix"):
            all_done(redis_at(c), [("SET", "large", bytes(17 << 20)),
                                   ("SETBIT", "bits", 2**32 - 1, 1)])
            output_of(binary, c.endpoints, env=library.environment)
