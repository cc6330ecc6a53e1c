"""test_client_alone.py - builds the client without the daemon's
dependencies."""
import contextlib
import glob
import os
import shutil
import subprocess
import tempfile

from cluster import expect
from harness import shared_cluster, test
from paths import ROOT

OF_THE_DAEMON = "raft rocksdb lua liblz4 yaml-0.1 jemalloc libsystemd"
OF_THE_CLI = "smartcols libedit jansson"
# A parent project, which checks that including Coatcheck leaves its settings
# unchanged.
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(outer C)
%s
if(CMAKE_BUILD_TYPE OR DEFINED BUILD_TESTING OR TARGET coatcheck)
  message(FATAL_ERROR "Coatcheck has changed this project")
endif()
add_executable(shared example.c)
target_link_libraries(shared PRIVATE Coatcheck::coatcheck)
add_executable(static example.c own.c)
target_link_libraries(static PRIVATE Coatcheck::coatcheck_static)
"""
# Checks that private headers and symbols do not leak into an application.
OWN = """#if __has_include(<session.h>) || __has_include("proto/slot.h")
#error a private header can be seen
#endif
int status_name, address_parse;
"""


def run(*command, **how):
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True,
                          stderr=subprocess.STDOUT, timeout=1200, **how)
    expect(done.returncode == 0, f"{command}: {done.stdout[-1500:]}")
    return done.stdout


@contextlib.contextmanager
def machine_without(modules):
    """Yields a folder with only the client's sources in coatcheck/, and a
    pkg-config that hides `modules`."""
    with tempfile.TemporaryDirectory() as top:
        for name in ("proto", "rpc", "client", "deploy"):
            shutil.copytree(f"{ROOT}/{name}", f"{top}/coatcheck/{name}")
        for name in ("CMakeLists.txt", "CMakePresets.json"):
            shutil.copy(f"{ROOT}/{name}", f"{top}/coatcheck")
        with open(f"{top}/pkg-config", "w") as f:
            f.write(f'#!/bin/sh\nfor m in {modules}; do\n'
                    'case " $*" in *" $m"*) exit 1 ;; esac\ndone\n'
                    'exec pkg-config "$@"\n')
        os.chmod(f"{top}/pkg-config", 0o755)
        yield top


def build(top, source, *options):
    run("cmake", "-S", source, "-B", f"{top}/build", "-G", "Ninja",
        f"-DPKG_CONFIG_EXECUTABLE={top}/pkg-config", *options)
    run("nice", "ninja", "-C", f"{top}/build")


def build_and_run_project(top, lines):
    with open(f"{top}/CMakeLists.txt", "w") as f:
        f.write(PROJECT % lines)
    with open(f"{top}/own.c", "w") as f:
        f.write(OWN)
    shutil.copy(f"{ROOT}/client/example.c", top)
    build(top, top)
    for program in ("shared", "static"):
        out = run(f"{top}/build/{program}", shared_cluster().endpoints)
        expect("100 of 100 coats kept" in out, f"{program}: {out}")


@test(full=True)
def the_client_builds_and_installs_without_the_daemons_libraries():
    """Breaks if the library or CLI depends on RocksDB, libraft, Lua or a file
    of the daemon."""
    with machine_without(OF_THE_DAEMON) as top:
        build(top, f"{top}/coatcheck", "--preset=client",
              "-DCMAKE_BUILD_TYPE=None")
        with open(f"{top}/build/CMakeCache.txt") as f:
            expect("ROCKSDB" not in f.read(), "CMake has looked for RocksDB")
        run("cmake", "--install", f"{top}/build", "--prefix", f"{top}/usr")
        for name in ("libcoatcheck.so", "libcoatcheck.a", "coatcheck.h",
                     "coatcheck.pc", "coatcheck.1", "libcoatcheck.3"):
            expect(glob.glob(f"{top}/usr/**/{name}", recursive=True),
                   f"{name} is not installed")
        cli = (f"{top}/usr/bin/coatcheck", "-e", shared_cluster().endpoints,
               "--timeout", "30000")
        run(*cli, "set", "alone", "it works")
        expect(run(*cli, "get", "alone").strip() == "it works", "another value")
        run(*cli, "del", "alone")


@test(full=True)
def a_project_takes_the_library_in_by_add_subdirectory():
    """Breaks if our CMake files assume that they are the top-level project, or
    build more than the library as a subproject."""
    with machine_without(f"{OF_THE_DAEMON} {OF_THE_CLI}") as top:
        build_and_run_project(
            top, "add_subdirectory(coatcheck EXCLUDE_FROM_ALL)")


@test(full=True)
def a_project_takes_the_library_in_by_fetch_content():
    """Breaks if FetchContent fails, or a git clone lacks a file of the
    build."""
    with machine_without(f"{OF_THE_DAEMON} {OF_THE_CLI}") as top:
        git = ("git", "-C", f"{top}/coatcheck", "-c", "user.name=test",
               "-c", "user.email=test@localhost", "-c", "commit.gpgsign=no")
        run(*git, "init", "-b", "main")
        run(*git, "add", ".")
        run(*git, "commit", "-m", "all")
        build_and_run_project(top, f"""include(FetchContent)
FetchContent_Declare(coatcheck GIT_REPOSITORY file://{top}/coatcheck
  GIT_TAG main)
FetchContent_MakeAvailable(coatcheck)""")
