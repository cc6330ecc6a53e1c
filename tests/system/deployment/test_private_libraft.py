"""test_private_libraft.py - deploy/setup builds libraft where the system has
none. A tiny library stands in; `tests/fresh --no-backports` builds the real
one."""
import contextlib
import hashlib
import os
import re
import shutil

from cluster import expect
from deployment.test_setup import COMPILERS, add_module, has, with_apt
from harness import test

SOURCES = {"LICENSE": "the license\n",
           "include/raft.h.in": "int private_raft(void);\n",
           "src/raft.c": "int private_raft(void) { return 7; }\n"}
URL = "http://127.0.0.1:1/raft.tar.gz"  # only mocks see it
# Reports libraft as missing until it is built.
CMAKE = """{ [ -e "$TOP/build-libraft/raft.pc" ] ||
    echo libraft-dev not found; } >"$4/report" """


@contextlib.contextmanager
def with_old_libraft(name="ubuntu", codename="noble"):
    with with_apt(name, codename, {"libraft-dev": "0.22.0-1"}) as m:
        m.link("cc as ar cp gzip install mv sha256sum stat timeout".split())
        sums = ""
        for file, text in SOURCES.items():
            m.write(f"a copy/{file}", text)
            sums += f"{hashlib.sha256(text.encode()).hexdigest()}  ./{file}\n"
        script = m.top / "deploy/deps/libraft.sh"
        script.write_text(re.sub("[0-9a-f]{64}", hashlib.sha256(
            sums.encode()).hexdigest(), script.read_text()))
        m.run(0, "tar", "-czf", "raft.tar.gz", "a copy")
        m.program("curl", 'echo "get $4" >>"$TOP/calls"; cp raft.tar.gz "$3"')
        m.env["COAT_LIBRAFT_SOURCE"] = URL
        yield m
        expect(not list(m.top.glob("coatcheck-libraft*")), "sources are left")


def built(m):
    return (m.top / "build-libraft/raft.pc").exists()


@test
def libraft_is_downloaded_once_and_built_for_the_checkouts_owner():
    """Breaks if Ubuntu 24.04 is refused, or sudo leaves files of root."""
    with with_old_libraft() as m:
        if os.geteuid() == 0:
            os.chown(m.top, 1234, 1234)
        m.setup(0)
        calls = m.calls()
        has(calls.partition(f"get {URL}")[2], "librocksdb-dev")
        expect("libraft" not in calls, calls)
        folder = m.top / "build-libraft"
        has((folder / "copyright").read_text(), "the license", "v0.22.1")
        for path in (folder, *folder.iterdir()):
            expect(path.stat().st_uid == m.top.stat().st_uid, path)
        m.setup(0)
        expect(m.calls() == calls, m.calls())


@test
def libraft_that_cannot_be_downloaded_leads_to_the_container():
    """Breaks if an offline machine installs libraries that it cannot use."""
    with with_old_libraft() as m:
        for curl in ("exit 6", 'echo "<html>Log in</html>" >"$3"'):
            m.program("curl", curl)
            has(m.setup(3), "COAT_LIBRAFT_SOURCE", "apt has 0.22.0-1")
        expect("rocksdb" not in m.calls() and not built(m), m.calls())


@test
def libraft_with_a_changed_or_added_file_is_not_compiled():
    """Breaks if the hash misses a file that the build uses."""
    with with_old_libraft() as m:
        m.env["COAT_LIBRAFT_SOURCE"] = "a copy"
        m.program("cc", 'case $1 in -*version) echo 16; exit ;; esac\n'
                  'echo compiled >>"$TOP/calls"')
        for file in (*SOURCES, "src/added.h"):
            m.write(f"a copy/{file}", "changed")
            has(m.setup(1), "a copy is not libraft 0.22.1")
            m.write(f"a copy/{file}", SOURCES.get(file, ""))
        expect("compiled" not in m.calls() and not built(m), m.calls())


@test
def libraft_is_built_without_root_and_without_apt():
    """Breaks if a machine that has the tools is refused."""
    with with_old_libraft() as m:
        m.env["COAT_LIBRAFT_SOURCE"] = "raft.tar.gz"
        m.program("id", "echo 1000")
        m.program("cmake", 'echo cmake version 4.4; [ -z "$4" ] || ' + CMAKE)
        m.link(["ninja", "pkg-config"])
        m.setup(0)
        shutil.rmtree(m.top / "build-libraft")
        os.remove(m.top / "bin/apt-get")
        m.setup(0)
        expect(built(m) and not m.calls(), m.calls())


@test
def libraft_is_built_where_debian_12_has_no_backports():
    """Breaks if setup fails there, or leaves a source that breaks apt."""
    with with_old_libraft("debian", "bookworm") as m:
        m.write("no-backports")
        m.setup(0, "test")
        calls = m.calls()
        expect(built(m) and not m.added_sources(), m.added_sources())
        m.setup(0, "test")
        expect(m.calls() == calls, m.calls())


@test
def libraft_of_the_checkout_replaces_the_systems_in_cmake():
    """Breaks if CMake needs a variable, stumbles over a space, or keeps the
    library that it found before."""
    with with_old_libraft() as m:
        m.setup(0)
        m.link(set(COMPILERS) - {"cc", "as", "ar"})
        m.env["PKG_CONFIG_PATH"] = str(add_module(m, "raft", "0.22.9").parent)
        m.write("a b/main.c", "#include <raft.h>\n"
                "int main(void) { return private_raft(); }")
        m.write("a b/CMakeLists.txt", """cmake_minimum_required(VERSION 4.4)
            project(main C)
            find_package(PkgConfig)
            include(../deploy/deps/find.cmake)
            coat_find_libraft(0.22.1)
            pkg_check_modules(RAFT IMPORTED_TARGET raft)
            add_executable(main main.c)
            target_link_libraries(main PkgConfig::RAFT)""")
        cmake = ("cmake", "-GNinja", "-Sa b", "-Bb", "-DCOAT_RAFT_PROBE=OFF")
        has(m.run(0, *cmake), "0.22.9")
        m.run(0, "mv", "build-libraft", "a b")
        m.run(0, *cmake)
        m.run(0, "ninja", "-Cb")
        m.run(7, "b/main")
        shutil.rmtree(m.top / "a b/build-libraft")
        has(m.run(0, *cmake), "0.22.9")
