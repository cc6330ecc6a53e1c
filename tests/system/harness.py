"""harness.py - registers and runs the system tests.

A test is a function with @test whose name is a sentence and whose docstring
says what would break. It fails by raising; cluster.Failure is the usual way.
Several run at a time. Options of @test:

  ci=True       runs in CI and in tests/run --full, not in the default run
  full=True     runs only in tests/run --full
  long=True     runs only with --long
  slow=True     takes minutes: as full, and started first until it is measured
  alone="why"   no other test may run beside it
  plain="why"   --secure leaves it out although its file is chosen"""
import collections
import importlib
import os
import pathlib
import re
import resource
import sys
import time
import traceback

import cluster
import costs
import tools
import workers

tools.watch_commands()

_tests = []
_shared = []
_setup = []  # what starting it has cost the test that runs

# Files whose tests also run with TLS and a login. The others look at bytes on
# the wire or on the disk, start no cluster or an older release, or choose for
# themselves.
BOTH_WAYS = """alarms backup cli databases dump election exactly_once expiry
    groups histories kills large_values ledger
    load machines moves moves_seen nodes old_data operators_day order partitions
    recover redis redis_once redis_scan refusals replicas scan threads verify
    watch http_idempotency http_keys http_redis four_loops""".split()


def skip(why):
    """End the test: it neither passes nor fails, and its line says why."""
    raise cluster.Skipped(why)


class Test:
    """A registered one."""

    def __init__(self, function, long, alone, plain, slow, full, ci):
        self.tier = "full" if full or slow or long else \
            "ci" if ci else "default"
        self.place = ""  # in the run: "3/120"
        self.function, self.long, self.alone = function, long, alone
        self.module = function.__module__.rpartition(".")[2]
        self.both_ways = not plain and \
            self.module.removeprefix("test_") in BOTH_WAYS
        self.name = function.__name__.replace("_", " ")
        self.id = f"{self.module}.py/{function.__name__}"
        guess = costs.UNKNOWN_SLOW if slow else \
            costs.UNKNOWN_ALONE if alone else costs.UNKNOWN
        self.cost = costs.recorded().get(f"system/{self.id}", guess)

    def matches(self, pattern):
        return any(re.search(pattern, text) for text in (
            self.name, self.function.__name__, f"{self.module}.py"))


def test(function=None, long=False, alone="", plain="", slow=False,
         full=False, ci=False):
    def register(f):
        _tests.append(Test(f, long, alone, plain, slow, full, ci))
        return f
    return register(function) if function else register


def shared_cluster():
    """A healthy cluster of three for tests that leave it as it was. It has the
    shipped defaults, so earlier tests' requests may have gathered its leaders
    on one node."""
    if not _shared:
        start, computed = time.monotonic(), _processor_time()
        _shared.append(cluster.Cluster(nodes=3, groups=6))
        _setup.append(costs.Cost(_processor_time() - computed,
                                 time.monotonic() - start))
    c = _shared[0]
    if c not in cluster.used:
        cluster.used.append(c)
    c.wait_healthy()
    c.wait_homes()
    return c


def _release_shared(failed):
    while _shared:
        _shared.pop().__exit__(cluster.Failure if failed else None)


def _tail_of_logs(folder):
    """Print the end of each node's log; of a cluster that ended well nothing is
    left. Gives the events that were logged as errors."""
    errors = []
    for base, _, files in sorted(os.walk(folder)):
        if "log" not in files:
            continue
        with open(os.path.join(base, "log"), errors="replace") as f:
            print(f"    ---- {base}/log")
            text = f.read()
        for line in text.splitlines()[-15:]:
            print(f"    {line[:400]}")
        errors += re.findall(r"^\S+ error (\w+)", text, re.M)
    return errors


def _overload(old_bytes: dict[str, int]) -> str:
    """Returns an explanation if a node of this test has logged a hung disk that
    the test did not cause. `old_bytes` has the sizes of the logs before it."""
    for c in cluster.used:
        for log in sorted(pathlib.Path(c.folder).glob("*/log")):
            new = log.read_bytes()[old_bytes.get(str(log), 0):]
            if b" error disk_hangs " in new and \
                    not log.with_name(cluster.STALLED).exists():
                return f"the machine was overloaded (disk_hangs in {log}): "
    return ""


def in_a_line(e):
    """Where it was raised and how its message begins; before that the same of
    what it has interrupted, as a clean-up that fails does."""
    frames = [f"{os.path.basename(f.filename)}:{f.lineno}"
              for f in traceback.extract_tb(e.__traceback__)
              if f.name not in ("expect", "_run_one") and
              not f.filename.startswith(os.path.dirname(os.__file__))]
    text = str(e) if isinstance(e, cluster.Failure) else \
        f"{type(e).__name__}: {e}"
    text = " | ".join(filter(None, map(str.strip, text.splitlines())))
    before = None if e.__suppress_context__ else e.__context__
    return (f"{in_a_line(before)}; then " if before else "") + \
        f"{' > '.join(frames[:2] + frames[2:][-2:])}: {text[:400]}"


def load(name="test_*.py"):
    """Import these files of the subfolders, in order; gives their tests."""
    files = pathlib.Path(__file__).resolve().parent.glob(f"*/{name}")
    for file in sorted(files, key=lambda f: f.name):
        importlib.import_module(f"{file.parent.name}.{file.stem}")
    return _tests


def keep(wanted):
    """Forget all tests but those of which wanted(test) is true."""
    _tests[:] = filter(wanted, _tests)


def _processor_time():
    """Seconds of this process, of all children that have ended, and of the
    shared cluster."""
    return sum(sum(resource.getrusage(who)[:2]) for who in
               (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)) + sum(
        node.cpu_seconds() for c in _shared for node in c.nodes.values()
        if node.running())


def _run_one(t):
    """Why it failed, in a line; "" if it passed, None if it was skipped. Prints
    one line, and more if it failed."""
    start, computed = time.monotonic(), _processor_time()
    cluster.used.clear()
    _setup.clear()
    tools.tier = t.tier
    cluster.release_ports(keep={
        port for c in _shared for n in c.nodes.values()
        for port in range(n.port, n.cluster_replica_port + 1)})
    old_bytes = {n.log: os.path.getsize(n.log)
                 for c in _shared for n in c.nodes.values()}

    def tell(how, more=""):
        elapsed = time.monotonic() - start - sum(s.elapsed for s in _setup)
        cpu = _processor_time() - computed - sum(s.cpu for s in _setup)
        print(f"{how:7} {t.place:>7} {elapsed:6.1f} s {cpu:6.1f} cpu  "
              f"{t.name}{more}", flush=True)
    try:
        t.function()
        said = _shared[0].complaints() if _shared else ""
        cluster.expect(not said, said)
    except KeyboardInterrupt:
        raise
    except cluster.Skipped as e:
        tell("skipped", f": {e}")
        return None
    except BaseException as e:
        tell("FAILED")
        if isinstance(e, cluster.Failure):
            print(f"    {e}")
        else:
            traceback.print_exc(file=sys.stdout)
        errors = collections.Counter(
            event for c in cluster.used for event in _tail_of_logs(c.folder))
        if _shared and (_shared[0] in cluster.used or
                        _shared[0].complaints()):
            _release_shared(failed=True)
        return f"{t.name}: {_overload(old_bytes)}{in_a_line(e)}" + \
            (f"; nodes logged errors: {dict(errors)}" if errors else "")
    tell("ok")
    return ""


def _end():
    """The shared cluster ends; what was wrong with it, if anything."""
    try:
        _release_shared(failed=False)
    except cluster.Failure as e:
        print(f"FAILED  the shared cluster at its end: {e}")
        return f"the shared cluster at its end: {in_a_line(e)}"
    return ""


def run(only, long, list_only, jobs, meanwhile=(), if_skipped=0):
    """Run what matches, up to `jobs` at a time; the exit code, which is
    `if_skipped` if the only test was skipped."""
    chosen = [t for t in _tests if t.matches(only) and (long or not t.long)]
    # The slow ones first, so that nobody waits for them at the end.
    chosen.sort(key=lambda t: (bool(t.alone), -t.cost.elapsed))
    for number, t in enumerate(chosen, 1):
        t.place = f"{number}/{len(chosen)}"
    if list_only:
        for t in chosen:
            print(t.name)
        return 0
    with workers.in_idle_time(meanwhile):
        results = workers.run([t for t in chosen if not t.alone], jobs,
                              _run_one, _end)
    results += workers.run([t for t in chosen if t.alone], 1, _run_one, _end)
    if if_skipped and results == [None]:
        return if_skipped
    if not chosen:
        print(f"no test matches '{only}'")
    failed = [why for why in results if why]
    for why in failed:
        print(f"failed: {why}")
    print(f"{results.count('')} passed, {len(failed)} failed", flush=True)
    return 0 if results and not failed else 1
