"""test_setup.py - deploy/setup and CMake's checks on imitations of other
systems. The programs of apt are scripts, so nothing is ever installed."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from cluster import expect
from harness import test
from tools import need

ROOT = pathlib.Path(__file__).resolve().parents[3]
BASIC = """bash env dirname mktemp rm cat sed awk sort head tail tee find flock
    true uname grep mkdir tar""".split()
COMPILERS = "cc as ld ar cmake ninja pkg-config protoc-c".split()
# Mock programs. Their state is in $TOP: installed/PACKAGE, offers/PACKAGE (the
# available version), lists (not empty once apt-get has run), and no-backports.
APT = {
    "dpkg-query": '[ -e "$TOP/installed/$4" ] && echo installed 99',
    "apt-cache": """[ "$1" != madison ] || [ -e "$TOP/no-backports" ] ||
            for suite in bookworm trixie; do
            echo "$2 | 99 | file:/archive $suite-backports/main all Packages"
            done
        shift; for p; do v=99
        [ ! -e "$TOP/offers/$p" ] || read -r v <"$TOP/offers/$p"
        printf '%s:\\n  Candidate: %s\\n' "$p" "$v"; done""",
    "apt-get": """[ "$1" != indextargets ] || exec cat "$TOP/lists"
        echo "$*" >>"$TOP/calls"; echo yes >"$TOP/lists"; echo noise of apt
        [ ! -e "$TOP/no-backports" ] || ! grep -r backports etc || exit 100
        case $* in *install*) [ ! -e "$TOP/broken" ] || exit 100
            for p; do : >"$TOP/installed/${p%/*}"; done ;; esac""",
    "id": "echo 0",
    "node": "",  # succeeds, as if the npm packages were installed
    "systemctl": 'echo "$*" >>"$TOP/calls"',
}


class Machine:
    def __init__(self, top):
        self.top = pathlib.Path(top)
        self.env = {"PATH": f"{top}/bin", "TOP": top, "TMPDIR": top,
                    "COAT_LIBRAFT_SOURCE": f"{top}/absent"}  # never download
        self.program("id", "echo 0")
        self.link(BASIC)
        shutil.copytree(ROOT / "deploy", self.top / "deploy")
        apt = self.top / "deploy/deps/apt.sh"
        apt.write_text(apt.read_text().replace("/etc/", f"{top}/etc/")
                       .replace("/run/", f"{top}/run/"))
        (self.top / "tests/system/clients").mkdir(parents=True)

    def write(self, name, text=""):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)  # never write through a link
        path.write_text(text)
        return path

    def program(self, name, text):
        self.write(f"bin/{name}", f"#!/bin/sh\n{text}\n").chmod(0o755)

    def link(self, names):
        for name in names:
            if path := shutil.which(name):
                (self.top / "bin" / name).symlink_to(path)

    def run(self, code, *command):
        done = subprocess.run(command, env=self.env, cwd=self.top, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=300)
        expect(done.returncode == code, f"{done.returncode}: {done.stdout}")
        return done.stdout

    def setup(self, code, *arguments):
        return self.run(code, "deploy/setup", *arguments)

    def calls(self):
        return (self.top / "calls").read_text()

    def added_sources(self):
        return "".join(f.read_text() for f in self.top.glob("etc/**/coat*"))


@contextlib.contextmanager
def with_apt(name, codename, offers=()):
    need("dpkg")
    with tempfile.TemporaryDirectory() as top:
        m = Machine(top)
        m.link(["dpkg"])  # compares versions
        for program, text in APT.items():
            m.program(program, text)
        for file in ("installed/dpkg", "calls", "lists"):
            m.write(file)
        m.write("etc/os-release",
                f"ID={name}\nID_LIKE=debian\nVERSION_CODENAME={codename}\n")
        m.write("etc/apt/sources.list.d/own.list",
                f"deb file:/archive {codename} main\n")
        for package, version in dict(offers).items():
            m.write(f"offers/{package}", version)
        yield m


@contextlib.contextmanager
def with_dnf():
    """Yields a mock Fedora machine. It uses the host's compilers and
    libraries, but those in prefix/ take precedence."""
    with tempfile.TemporaryDirectory() as top:
        m = Machine(top)
        m.link(COMPILERS)
        m.program("dnf", "exit 1")
        m.env["CMAKE_PREFIX_PATH"] = f"{top}/prefix"
        shutil.copy(ROOT / "CMakeLists.txt", top)
        m.write("raft/libraft_abi.h", (ROOT / "raft/libraft_abi.h").read_text())
        yield m


def add_module(m, name, version, libs=""):
    return m.write(f"prefix/lib/pkgconfig/{name}.pc", f"Name: {name}\n"
                   f"Description: -\nVersion: {version}\nLibs: {libs}\n")


def hide_modules(m, *names):
    m.program("pkg-config", f'for a; do case $a in {"|".join(names)}) exit 1;; '
              f'esac; done; exec {shutil.which("pkg-config")} "$@"')


def check(m, *options):
    """CMake's output, and the problems that it has found."""
    out = m.run(0, "cmake", "-GNinja", "-B", "b",
                f"-DCOAT_CHECK_REPORT={m.top}/report", *options)
    return out, (m.top / "report").read_text()


def has(out, *texts):
    for text in texts:
        expect(text in out, f"no '{text}' in: {out}")


@test
def setup_installs_quietly_on_ubuntu_and_skips_tools_that_it_lacks():
    """Breaks if setup rejects a usable system because of its name or a missing
    test tool."""
    offers = {"librocksdb-dev": "8.9.1-2", "chromium": "(none)",
              "promtool": "(none)"}
    with with_apt("ubuntu", "noble", offers) as m:
        out = m.setup(0, "test")
        has(out, "cannot install chromium: their tests will be skipped")
        expect(len(out.splitlines()) == 4, out)
        calls = m.calls()
        has(calls, " libraft-dev ", " prometheus ")
        expect(not m.added_sources(), m.added_sources())
        m.env["COAT_STRICT"] = "1"
        has(m.setup(3, "test"), "cannot install chromium")
        expect(m.calls() == calls, "apt ran again")


@test
def the_default_run_installs_no_browser_php_or_ruby():
    """Breaks if the first run downloads the tools that only CI uses."""
    with with_apt("ubuntu", "noble", {}) as m:
        m.setup(0, "default-test")
        has(m.calls(), " redis-tools ")
        for name in "chromium", "php", "ruby":
            expect(name not in m.calls(), m.calls())


@test
def setup_turns_off_only_the_services_that_it_installed():
    """Breaks if the tests leave a web server running, or stop the user's."""
    with with_apt("ubuntu", "noble", {}) as m:
        m.write("run/systemd/system/unit")
        m.write("etc/init.d/haproxy")
        m.setup(0, "test")
        has(m.calls(), "disable --quiet --now nginx.service")
        expect("haproxy.service" not in m.calls(), m.calls())


@test
def setup_lists_all_that_is_too_old_before_it_installs():
    """Breaks if problems are reported one at a time, or also block the
    client."""
    offers = {"librocksdb-dev": "6.11.4-3", "libraft-dev": "1:0.11.3-1",
              "libjs-chart.js": "(none)"}
    with with_apt("ubuntu", "jammy", offers) as m:
        has(m.setup(3), "RocksDB: apt has 6.11.4-3, need 7.8", "libraft: apt",
            "no package libjs-chart.js", "Next step", "deploy/setup client")
        expect("install" not in m.calls(), m.calls())
        m.setup(0, "client")
        has(m.calls(), "libuv1-dev")
        expect(not any(word in m.calls() for word in ("raft", "rocks", "lua")),
               m.calls())


@test
def setup_accepts_a_libraft_from_source_where_apts_is_too_old():
    """Breaks if setup ignores a libraft that the user has installed."""
    with with_apt("ubuntu", "noble", {"libraft-dev": "0.22.0-1"}) as m:
        has(m.setup(3), "apt has 0.22.0-1", "#building-libraft")
        m.setup(0, "client", "autoconf")
        has(m.calls(), " cmake ", " autoconf")
        m.program("cmake", 'echo "librocksdb-dev not found" >"$4/report"')
        m.setup(0)
        has(m.calls(), "librocksdb-dev")
        expect("raft" not in m.calls(), m.calls())


@test
def the_search_for_a_build_folder_ends_at_the_root():
    """Breaks if tests hang on programs that were copied out of their build."""
    with tempfile.TemporaryDirectory() as top:
        m = Machine(top)
        m.env["PYTHONPATH"] = str(ROOT / "tests/system")
        has(m.run(1, sys.executable, "-c", "import cluster; cluster.add_daemon("
                  "'coatcheckd', '/opt/d', []); cluster.build_folder()"),
            "/opt/d is not in a CMake build folder")


@test
def setup_adds_backports_only_to_debian():
    """Breaks if a derivative with Debian's code name gets Debian's suite."""
    offers = {"libraft-dev": "0.15.0-1"}
    with with_apt("debian", "bookworm", offers) as m:
        m.setup(0)
        has(m.added_sources(), "deb file:/archive bookworm-backports main")
        has(m.calls(), "libraft-dev/bookworm-backports")
    with with_apt("raspbian", "bookworm", offers) as m:
        m.setup(3)
        expect(not m.added_sources(), m.added_sources())


@test
def setup_takes_a_new_toolchain_from_the_path_or_the_backports():
    """Breaks if an old compiler is accepted, or a new one needs a package."""
    offers = {"gcc": "4:14.2.0-1", "cmake": "3.31.6-2"}
    with with_apt("debian", "trixie", offers) as m:
        m.program("cc", "echo 14")
        has(m.setup(3), "cc: apt has 4:14.2.0-1, need 16 or later")
        expect("install" not in m.calls(), m.calls())
        m.program("cc", '[ "$1" = --version ] && echo clang || echo 19.1.7')
        m.setup(3)
        m.program("cc", "echo 16.2.0")
        m.setup(0)
        has(m.added_sources(), "deb file:/archive trixie-backports main")
        has(m.calls(), " cmake/trixie-backports ")
        expect(" gcc " not in m.calls(), m.calls())


@test
def setup_tells_a_failed_step_from_a_machine_that_cannot_build():
    """Breaks if apt's error or sudo's prompt is hidden, or if deploy/up cannot
    know when to use a container."""
    with with_apt("ubuntu", "noble") as m:
        m.write("broken")
        has(m.setup(1), "noise of apt", "failed: installing")
        m.program("id", "echo 1000")
        has(m.setup(3), "libuv: not installed", "run as root")
        m.program("sudo", "echo Password: >&2; exit 1")
        has(m.setup(3), "Password:", "run as root")
        m.program("uname", "echo Darwin")
        has(m.setup(3), "needs Linux")


@test(full=True)
def setup_without_apt_lists_all_that_cmake_misses():
    """Breaks if Fedora is refused by name, or gets no command to run."""
    with with_dnf() as m:
        has(m.setup(0), "ready")
        hide_modules(m, "libisal")
        add_module(m, "raft", "0.18.1")
        m.write("prefix/lib/node_modules/chart.js/dist/chart.umd.js",
                "/* Chart.js v2.9.4 */")
        problems = ("libisal: not found", "libraft: found 0.18.1, need 0.22.1",
                    "Chart.js: found 2.9.4")
        has(m.setup(3), *problems, "dnf install isa-l-devel raft-devel npm\n")
        has(m.run(1, "cmake", "-GNinja", "-B", "b"), *problems, "deploy/setup")
        os.remove(m.top / "bin/cmake")
        has(m.setup(3), "cmake: not found", "dnf install cmake ", "rocksdb-dev")


@test(full=True)
def setup_accepts_the_names_and_paths_of_fedora():
    """Breaks if only Debian's names for Lua and Chart.js are known."""
    with with_dnf() as m:
        hide_modules(m, "lua5.1*", "lua51")
        add_module(m, "lua-5.1", "5.1.5")
        files = [m.write(f"prefix/{name}") for name in (
            "lib64/lua/5.1/bit.so", "lib/lua/5.1/cjson.so",
            "lib/node_modules/chart.js/dist/chart.umd.js")]
        _, report = check(m, f"-DCMAKE_FIND_ROOT_PATH={m.top}/prefix",
                          "-DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=ONLY")
        expect("lua" not in report and "chart" not in report, report)
        has((m.top / "b/CMakeCache.txt").read_text(), *map(str, files))


@test(full=True)
def a_lua_module_without_a_soname_is_linked():
    """Breaks if Fedora's bit.so is found, but the daemon cannot load it."""
    with with_dnf() as m:
        m.write("bit.c", "int luaopen_bit(void) { return 7; }")
        m.write("main.c", "int luaopen_bit(void);\n"
                "int main(void) { return luaopen_bit(); }")
        m.write("CMakeLists.txt", """cmake_minimum_required(VERSION 4.4)
            project(main C)
            include(deploy/deps/find.cmake)
            coat_find_lua_bitop()
            add_executable(main main.c)
            target_link_libraries(main coat_lua5.1-bitop)""")
        m.run(0, "cc", "-shared", "-fPIC", "bit.c", "-o", "bit.so")
        m.run(0, "cmake", "-GNinja", "-Bb", f"-DCOAT_LUA_BITOP={m.top}/bit.so")
        m.run(0, "ninja", "-Cb")
        m.run(7, "b/main")


@test(full=True)
def setup_tests_libraft_by_its_behavior():
    """Breaks if libraft is accepted by its version number alone, if the probe
    runs at each configuration, or if a cross build skips it silently."""
    with with_dnf() as m:
        has(check(m)[0], "Testing libraft")
        out, report = check(m)
        expect("Testing libraft" not in out and not report, out + report)
        has((m.top / "b/CMakeCache.txt").read_text(), "\nROCKSDB_VERSION:")
        header = m.top / "raft/libraft_abi.h"
        header.write_text(header.read_text().replace(
            "last_send, last_recv", "last_recv, last_send"))
        has(check(m)[1], "its progress table has another layout")
        shutil.rmtree(m.top / "b")
        has(check(m, "-DCMAKE_SYSTEM_NAME=Linux")[1], "COAT_RAFT_PROBE=OFF")
        has(check(m, "-DCMAKE_CROSSCOMPILING_EMULATOR=env")[1], "layout")
        expect(not check(m, "-DCOAT_RAFT_PROBE=OFF")[1], "it was tested")


@test
def install_copies_into_a_prefix_where_there_is_no_apt():
    """Breaks if Fedora is asked for Debian's packaging tools."""
    with tempfile.TemporaryDirectory() as top:
        m = Machine(top)
        m.write("deploy/setup", "#!/bin/sh\n").chmod(0o755)
        m.program("cmake", 'echo "$*" >>"$TOP/calls"')
        m.program("ninja", "")
        m.env["COAT_PREFIX"] = top
        has(m.run(1, "deploy/install", "--build-only"), "deploy/package")
        m.run(0, "deploy/install", "--client")
        has(m.calls(), f"PREFIX={top} -DCOAT_PACKAGES=OFF", "--install")


@test
def a_test_whose_tool_is_missing_is_skipped_unless_strict():
    """Breaks if a user's run fails for want of a tool, or CI's does not."""
    with tempfile.TemporaryDirectory() as top:
        m = Machine(top)
        m.env["PYTHONPATH"] = str(ROOT / "tests/system")
        command = (sys.executable, "-c", "import harness, subprocess; "
                   "subprocess.run(['ruby', 'clients/sidekiq_app.rb'])")
        has(m.run(1, *command), "Skipped: ruby is not installed")
        m.program("ruby", "exit 1")
        has(m.run(1, *command), "Skipped: Sidekiq is not installed")
        m.env["COAT_STRICT"] = "1"
        m.run(0, *command)


@test
def a_build_shows_its_log_only_when_it_fails():
    """Breaks if deploy/up floods a log, or hides the compiler's error."""
    with tempfile.TemporaryDirectory() as top:
        m = Machine(top)
        m.env["PATH"] += ":" + os.environ["PATH"]
        m.program("cmake", "echo noise")
        m.program("ninja", "echo '[1/2] noise'")
        out = m.run(0, "deploy/build")
        expect(len(out.splitlines()) == 2 and "noise" not in out, out)
        m.program("ninja", "echo 'a.c: error'; exit 1")
        has(m.run(1, "deploy/build"), "a.c: error", "build.log")
