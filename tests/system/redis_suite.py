#!/usr/bin/env python3
"""redis_suite.py - runs Redis 7.0's own Tcl tests against any server.

The tests are not in this repository. Debian 12's source package is downloaded
into the build folder, from the archive that apt uses.

    tests/system/redis_suite.py BUILD PORT UNIT [options of the suite]"""
import collections
import fcntl
import glob
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from cluster import die_with_parent, expect, free_base_port
from tools import absent

SKIPS = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                     "redis_suite_skips.txt")
RELEASE = "bookworm"  # the one that has Redis 7.0
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
# Tests that look into the server's process, files or replication stream.
TAGS = "-needs:debug -needs:repl -needs:save -needs:config-maxmemory" \
    " -needs:pfdebug"
# Patches to units, where skipping by name or tag is not enough: (unit, old
# text, new text, replacement count).
PARTS = (
    # Use Valkey's name for this function, as our error messages do.
    ("functions", b"redis.register_function", b"server.register_function", -1),
    # Enable the first half of these tests for an external server. Only the
    # second half needs servers of its own.
    ("pubsubshard", b" external:skip", b"", 1),
    # Let each client block before the next one sends, as later versions of
    # this test do. Commands of different connections run concurrently.
    ("type/list", b"""\
        $rd2 brpoplpush blist{t} target2{t} 0
""", b"""\
        wait_for_blocked_clients_count 1
        $rd2 brpoplpush blist{t} target2{t} 0
        wait_for_blocked_clients_count 2
""", 1),
    # Wait for this very client to block. One that the previous test has closed
    # counts as blocked until its pop is committed.
    ("type/list", b"""\
        wait_for_blocked_client
        r client unblock $id""", b"""\
        wait_for_condition 500 10 {
            [string match "* flags=b *" [r client list id $id]]
        } else {
            fail "the client does not block"
        }
        r client unblock $id""", -1),
    # This setting is fixed. The tests that depend on it are on the skip list.
    *((unit, b"r config set stream-node-max-entries", b"list", -1)
      for unit in ("type/stream", "type/stream-cgroups")),
    # Scores are compared by value: Tcl prints 17 digits here.
    ("type/zset", b"assert_equal [lindex $aux $i] [r z",
     b"apply {{a b} {assert {$a == $b}}} [lindex $aux $i] [r z", -1),
)

Skip = collections.namedtuple("Skip", "unit name reason")
Outcome = collections.namedtuple("Outcome", "passed skipped ignored faults")


def _apt(*words, **how):
    done = subprocess.run(["apt-get", *words], capture_output=True, text=True,
                          timeout=600, **how)
    expect(done.returncode == 0, f"apt-get {words[-1]}: {done.stderr[-1500:]}")
    return done.stdout


def _download(folder):
    """Downloads the source, with private apt lists that leave the host's
    alone."""
    if not os.path.exists(KEYRING) or not shutil.which("apt-get"):
        absent("Redis 7.0 from Debian")
    targets = _apt("indextargets", "--format", "$(REPO_URI) $(RELEASE)",
                   "Origin: Debian", "Label: Debian").splitlines()
    archives = [t.split()[0] for t in targets if "-" not in t.split()[1]]
    expect(archives, "apt knows no Debian archive: run apt-get update")
    with open(os.path.join(folder, "sources.list"), "w") as f:
        print(f"deb-src [signed-by={KEYRING}] {archives[0]} {RELEASE} main",
              file=f)
    os.makedirs(os.path.join(folder, "lists", "partial"))
    own = [word for option in (
        f"Dir::Etc::SourceList={folder}/sources.list", "Acquire::Retries=5",
        "Dir::Etc::SourceParts=-", f"Dir::State::Lists={folder}/lists",
        f"Dir::Cache={folder}") for word in ("-o", option)]
    _apt(*own, "update")
    _apt(*own, "source", "--download-only", "redis", cwd=folder)
    found = glob.glob(os.path.join(folder, "redis_7.0.*.orig.tar.*"))
    expect(len(found) == 1, f"no source of Redis 7.0: {os.listdir(folder)}")
    return found[0]


def fetch(build):
    """Returns the Redis source folder. Concurrent callers download it only
    once."""
    place = os.path.join(os.path.abspath(build), "redis-suite")
    with open(place + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.isdir(place):
            with tempfile.TemporaryDirectory(dir=os.path.dirname(place)) as t:
                subprocess.run(["tar", "-xf", _download(t), "-C", t],
                               check=True)
                os.rename(glob.glob(os.path.join(t, "redis-7.0*"))[0], place)
    return place


def server(build):
    """Returns the host's redis-server if it is 7.0, and otherwise builds
    one."""
    if "v=7.0." in subprocess.run(["redis-server", "--version"], check=True,
                                  capture_output=True, text=True).stdout:
        return "redis-server"
    source = os.path.join(fetch(build), "src")
    with open(os.path.join(source, "coatcheck.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(os.path.join(source, "redis-server")):
            made = subprocess.run(
                ["make", "-j2", "MALLOC=libc", "OPTIMIZATION=-O0", "DEBUG=",
                 "redis-server"], cwd=source, capture_output=True, text=True)
            expect(made.returncode == 0, f"make: {made.stderr[-1500:]}")
    return os.path.join(source, "redis-server")


def skips(unit):
    """The lines of the skip list that are about a unit."""
    with open(SKIPS) as f:
        rows = [line.rstrip("\n").split(" | ") for line in f
                if line.strip() and not line.startswith("#")]
    for row in rows:
        expect(len(row) == 3 and all(row), f"no unit | test | reason: {row}")
    return [Skip(*row) for row in rows if row[0] == unit]


def _matches(skip, name):
    return re.search(skip.name[1:], name) if skip.name[0] == "/" \
        else skip.name == name


def _outcome(done, listed):
    text = done.stdout.decode("utf-8", "replace")
    lines = {kind: re.findall(rf"^\[{kind}\]: (.*)", text, re.M)
             for kind in ("ok", "skip", "ignore")}
    faults = re.findall(r"^\[(?:err|exception|TIMEOUT)\]: .*(?:\n[^[\n].*){,3}",
                        text, re.M)
    if done.returncode != 0 and not faults:
        faults.append(f"exit {done.returncode}: {text[-1500:]}")
    faults += [f"the skip list has what the suite has not: {s.name}"
               for s in listed
               if not any(_matches(s, n) for n in lines["skip"])]
    return Outcome(lines["ok"], lines["skip"], lines["ignore"], faults)


def _choose_parts(folder, unit):
    for old, new, count in (part[1:] for part in PARTS if part[0] == unit):
        path = pathlib.Path(folder, "tests", "unit", unit + ".tcl")
        text = path.read_bytes()
        expect(old in text, f"{unit}.tcl has changed")
        path.write_bytes(text.replace(old, new, count))


def _remove_hash_tags(folder, unit):
    """Removes the hash tag {t} from the tests' keys, so that they spread over
    groups. Keeps their length, on which a test that sends raw RESP relies."""
    path = pathlib.Path(folder, "tests", "unit", unit + ".tcl")
    path.write_bytes(path.read_bytes().replace(b"{t}", b"-t-"))


def run(build, port, unit, options=(), seconds=2400):
    """Runs one unit ("type/hash"), without hash tags, against the local server
    on `port`, and deletes that server's data. Uses database 9, or database 0
    with --singledb."""
    listed = skips(unit)
    with tempfile.TemporaryDirectory(prefix="coatcheck-suite-") as folder:
        shutil.copytree(os.path.join(fetch(build), "tests"),
                        os.path.join(folder, "tests"))
        _choose_parts(folder, unit)
        _remove_hash_tags(folder, unit)
        with open(os.path.join(folder, "skips"), "w") as f:
            f.write("\n".join(s.name for s in listed))
        done = subprocess.run(
            ["tclsh", "tests/test_helper.tcl", "--host", "127.0.0.1", "--port",
             str(port), "--baseport", str(free_base_port(4) + 42), "--single",
             f"unit/{unit}", "--ignore-encoding", "--ignore-digest",
             "--no-latency", "--durable", "--tags", TAGS, "--skipfile", "skips",
             "--timeout", str(seconds // 2), *options],
            cwd=folder, env={**os.environ, "TERM": "dumb"}, timeout=seconds,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, preexec_fn=die_with_parent)
    return _outcome(done, listed)


if __name__ == "__main__":
    outcome = run(sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4:])
    print(*outcome.faults, f"{len(outcome.passed)} passed", sep="\n")
    sys.exit(1 if outcome.faults else 0)
