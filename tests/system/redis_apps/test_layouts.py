"""test_layouts.py - every client library lives through a kill and a rolling
restart, in each layout that a default produces. In all of them, one node leads
every group."""
import contextlib
import pathlib
import subprocess
import tempfile

from applications import SETUPS, Queue, Writer, example
from cluster import data_folder, expect, wait_until
from harness import test
from paths import ROOT
from redis_api.test_redis import node_modules
from redis_apps.test_sentinel import LOOK_UP, ask, connect
from redis_apps.test_stay_connected import cluster, restarting
from tools import absent, need

PLAIN = "its layout decides about TLS"
LIBRARIES = {"redis-py": ("Python", "failover.py"),
             "ioredis": ("JavaScript", "failover.js"),
             "node-redis": ("JavaScript", "failover.js"),
             "phpredis": ("PHP", "failover.php"),
             "redis-rb": ("Ruby", "failover_redis.rb")}
FAIL_OVER = ("redis-py cluster", "redis-py cluster replicas",
             "redis-py Sentinel replicas", "ioredis cluster replicas",
             "ioredis Sentinel replicas", "node-redis cluster replicas",
             "node-redis Sentinel replicas", "phpredis cluster replicas",
             "redis-rb cluster replicas", "redis-rb Sentinel replicas")
# These wait for their node.
RECONNECT = tuple(f"{library} alone" for library in LIBRARIES)


def writer(c, name):
    language, driver = LIBRARIES[name.split()[0]]
    return Writer(c, name, driver,
                  example(c, language, SETUPS) + example(c, name, SETUPS))


def from_the_guide(c):
    return [Writer(c, "node-redis", "failover.js"),
            Writer(c, "Cluster clients", "failover.js"),
            Queue(c, "Celery", "failover.py"),
            Queue(c, "Sidekiq", "failover.rb")]


def hiredis(c):
    """Debian 12 has it without TLS."""
    if subprocess.call(["pkg-config", "--exists", "hiredis"]):
        absent("hiredis")
    return Writer(c, "hiredis", "redis_hiredis", " ".join(
        str(node.sentinel_port) for node in c.nodes.values()))


def gather(c):
    """Sends requests to Sentinel's master until it leads all groups, and
    returns that node."""
    def gathered():
        r.pipeline([("SET", f"key{i}", i) for i in range(300)])
        return {node for (group, node), replica in c.replicas_seen().items()
                if group and replica["role"] == "leader"} == {n}

    c.wait_homes()
    port = wait_until(lambda: ask(c, 1, *LOOK_UP, "mymaster"), 30, "a name")[1]
    n = next(n for n, node in c.nodes.items() if node.redis_port == int(port))
    with contextlib.closing(connect(c, n, "redis_port")) as r:
        wait_until(gathered, 120, f"node {n} leads all groups")
    return n


def survive(c, growth, others=()):
    """`growth` is the layout's argument to auto-groups."""
    def progress(applications, when):
        for application in applications:
            application.wait_for_progress(when)

    node_modules()
    done = c.cli("auto-groups", growth)
    expect(done.code == 0, done.err)
    mobile = [*(writer(c, name) for name in FAIL_OVER), *others]
    everyone = [*mobile, *(writer(c, name) for name in RECONNECT)]
    once = writer(c, "phpredis cluster")
    leader = gather(c)  # before the clients read their first slot map
    with contextlib.ExitStack() as processes:
        for application in *everyone, once:
            application.start(processes)
        progress([*everyone, once], "at first")
        with contextlib.ExitStack() as idle:
            for application in everyone:
                idle.enter_context(application.idle())
            with c.without(leader, asleep=False):
                idle.close()
                progress([*mobile, once], f"while node {leader} is dead")
        progress(everyone, "after the kill")
        for n in c.nodes:
            with restarting(c, n):
                progress(mobile, f"while node {n} restarts")
        progress(everyone, "after the rolling restart")
        for application in *everyone, once:
            application.check()


@test(full=True, plain=PLAIN)
def clients_survive_with_gathered_leaders():
    """Breaks if a client of `deploy/up` knows only the node that fails."""
    with cluster(secure=False, groups=6, sentinel=True) as c:
        survive(c, "on", [hiredis(c), *from_the_guide(c)])


@test(full=True, plain=PLAIN)
def clients_survive_in_standalone_mode():
    """Breaks if one of `deploy/up --standalone` does."""
    with cluster(secure=False, groups=1, sentinel=True,
                 options=["--redis-mode=standalone"]) as c:
        survive(c, "on-demand", [hiredis(c), *from_the_guide(c)])


def with_the_production_file(others):
    """The harness overrides the file's addresses, data and certificates."""
    text = pathlib.Path(ROOT, "deploy/debian/production.yaml").read_text()
    with tempfile.NamedTemporaryFile("w", dir=data_folder()) as file:
        file.write(text.replace("node1.example", "127.0.0.1")
                   .replace("admin-socket", "#admin-socket"))
        file.flush()
        with cluster(secure=True, groups=1, sentinel=True,
                     options=["--config", file.name]) as c:
            survive(c, "on-demand", others(c))


@test(ci=True, plain=PLAIN)
def clients_survive_with_the_production_file():
    """Breaks if a client knows only the node that fails, finds no replica or
    rejects its role, is redirected in circles, or reads a stale value."""
    with_the_production_file(lambda c: ())


@test(full=True, plain=PLAIN)
def job_queues_survive_with_the_production_file():
    """Breaks if the guide's examples fail beside readers of replicas."""
    with_the_production_file(from_the_guide)


@test(full=True, plain=PLAIN)
def a_reader_of_replicas_lists_each_key_once():
    """Breaks if redis-rb, which lists at every replica, gets no key or each
    twice."""
    need("ruby")
    with cluster(secure=False, groups=1, sentinel=True) as c:
        c.wait_homes()
        c.set("a", b"1")
        c.set("b", b"1")
        port = c.nodes[1].cluster_port
        said = subprocess.check_output(["ruby", "-rredis", "-e", f"""
            r = Redis.new(cluster: ["redis://127.0.0.1:{port}"], replica: true)
            print r.scan_each.to_a.sort, r.keys.sort, r.dbsize"""], text=True)
        expect(said == '["a", "b"]["a", "b"]2', said)
