"""test_mirror.py - client/example_mirror.c ends equal to the cluster after each
kind of failure."""
import contextlib
import itertools
import pathlib
import shutil
import signal

from applications import running
from backups.test_backup import WAITING
from cluster import Cluster, expect, program, wait_until
from faults import Clients, request
from harness import shared_cluster, test
from http_api.test_http_keys import same
from namespaces import NetCluster
from security.test_users import done

PREFIX = "mirror:"
_numbers = itertools.count()


def write(r, rng):
    """Most keys change only once, so a missed change is never made up for."""
    n = next(_numbers)
    expiry = ("PX", rng.randint(1, 200)) if n % 4 == 0 else ()
    request(r, ("SET", f"{PREFIX}{n}", n, *expiry))


def transact(r, rng):
    n = next(_numbers)
    request(r, ("MULTI",), ("DEL", f"{PREFIX}{rng.randint(0, n)}"),
            ("SET", f"{PREFIX}{n}", n), ("INCR", PREFIX + "count"), ("EXEC",))


class Mirror:
    def __init__(self, c, process, log):
        self.c, self.process, self.log = c, process, log

    def lines(self):
        text = self.log.read_text()
        expect(self.process.poll() is None, f"it has ended: {text[-300:]}")
        return text.splitlines()

    def loads(self):
        return self.lines().count("loaded")

    def copy(self):
        """Returns the last copy that was printed completely, or None."""
        *copies, _ = ("\n".join(self.lines()) + "\n").split("--\n")
        if not copies:
            return None
        return sorted(line.replace("=", "\t") for line in
                      copies[-1].splitlines() if line.startswith(PREFIX))

    def wait_equal(self):
        wait_until(lambda: self.copy() == sorted(
            done(self.c, "scan", PREFIX).text.splitlines()), 30,
            f"the copy in {self.log} equals the cluster")

    @contextlib.contextmanager
    def under_load(self):
        """Writers run before, during and after the block. Then the copy must
        become equal."""
        with Clients(self.c, 0, (write, transact)) as clients:
            clients.wait_more()
            yield clients
            clients.wait_more()
        self.wait_equal()

    @contextlib.contextmanager
    def stopped(self):
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def mirror_of(c):
    log = pathlib.Path(c.folder, "mirror.log")
    with running([*c.prefix, program("client_example_mirror"), c.endpoints,
                  PREFIX], log) as process:
        yield Mirror(c, process, log)


@contextlib.contextmanager
def all_stopped(c):
    for node in c.nodes.values():
        node.stop()
    yield
    for node in c.nodes.values():
        node.start()
    c.wait_healthy()


@test
def a_copy_is_complete_and_follows():
    """Breaks if the example misses a key or a change, or loads twice."""
    c = shared_cluster()
    done(c, "mset", *(word for i in range(20) for word in (f"mirror:{i}", "1")))
    with mirror_of(c) as m:
        m.wait_equal()
        c.set("mirror:3", b"new")
        done(c, "del", "mirror:4")
        m.wait_equal()
        same((len(m.copy()), m.loads()), (19, 1))


@test(ci=True)
def a_mirror_follows_failovers_moves_and_flushes():
    """Breaks if a change is lost between the snapshot and the watch, or while
    the watch changes nodes or groups."""
    with Cluster(groups=3) as c, contextlib.ExitStack() as stack:
        done(c, "keyspace", "alter", "default", "--stream", "1h")
        # These are too many to read without views.
        done(c, "mset", *(w for i in range(900) for w in (f"mirror:o{i}", "1")))
        with Clients(c, 0, (write, transact)) as clients:
            clients.wait_more()
            m = stack.enter_context(mirror_of(c))
            wait_until(m.loads, 60, "the copy is loaded")
        m.wait_equal()
        for asleep in False, True:
            with m.under_load() as clients, c.without(c.wait_leader(1), asleep):
                clients.wait_more()
        with m.under_load():
            done(c, "move", "slots", "group=1", "--to", "2", "--wait")
        with m.under_load():
            c.kill_all_and_start()
        with m.under_load() as clients:
            request(stack.enter_context(contextlib.closing(
                clients.connect(c.nodes[1]))), ("FLUSHDB",))
        same(m.loads(), 1)


@test(ci=True)
def a_mirror_loads_again_when_its_history_is_gone():
    """Breaks if the copy keeps keys that the cluster has lost, or lacks those
    that it got meanwhile."""
    with Cluster(nodes=1, groups=2) as c, mirror_of(c) as m:
        node, saved = c.nodes[1], pathlib.Path(c.folder, "saved")
        backup = str(pathlib.Path(c.folder, "backup"))
        m.wait_equal()  # of nothing
        with m.under_load() as clients, m.stopped():
            c.kill_all_and_start()
            clients.wait_more()
            with all_stopped(c):
                shutil.copytree(node.data, saved)
        same(m.loads(), 2)
        done(c, "backup", backup)
        # The versions that a rollback has undone are used again.
        with m.under_load() as clients, m.stopped():
            with all_stopped(c):
                shutil.rmtree(node.data)
                saved.rename(node.data)
            clients.wait_more(150)
        same(m.loads(), 3)
        node.kill()
        shutil.rmtree(node.data)
        pathlib.Path(node.data).mkdir()
        c.init = WAITING
        c.start()
        done(c, "restore", backup)
        with m.under_load():
            pass
        expect(m.loads() > 3, "the restored cluster is read again")


@test(full=True)
def a_mirror_leaves_a_node_that_is_cut_off():
    """Breaks if the watch stays with a leader that has lost its majority."""
    with NetCluster(groups=2) as c, mirror_of(c) as m:
        leader = c.wait_home(1)
        m.wait_equal()
        with m.under_load() as clients:
            c.isolate(leader)
            c.wait_leader(1, other_than=leader)
            clients.wait_more()
        c.heal()


@test(full=True)
def a_mirror_resumes_after_an_outage_and_loads_after_a_recovery():
    """Breaks if a watch that has given up cannot resume from its cursor, or if
    the copy keeps writes that a recovery has lost."""
    with Cluster(groups=1) as c, contextlib.ExitStack() as stack:
        done(c, "keyspace", "alter", "default", "--stream", "1h")
        m = stack.enter_context(mirror_of(c))
        with m.under_load():
            for number in 2, 3:
                c.nodes[number].kill()
            wait_until(lambda: any(line.startswith("UNAVAILABLE")
                                   for line in m.lines()), 60, "it gives up")
            for number in 2, 3:
                c.nodes[number].start()
        same(m.loads(), 1)
        c.nodes[1].stop()
        with m.under_load():
            pass
        for number in 2, 3:
            c.nodes[number].kill()
        c.nodes[1].start().wait_ready()
        wait_until(lambda: not c.cli("recover", "--lost", "2,3", "--force",
                                     endpoint=1, seconds=150).code,
                   180, "the recovery")
        with m.under_load():
            pass
        same(m.loads(), 2)
