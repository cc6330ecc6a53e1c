"""test_stay_connected.py - the examples of docs/how-to/stay-connected.md keep
unmodified clients working through kills, pauses and a rolling restart."""
import contextlib
import pathlib
import shutil

import login
from applications import Queue, Writer, example, running
from cluster import Cluster, authority_of, expect, free_base_port, wait_until
from harness import skip, test
from redis_api.test_redis import node_modules
from resp import Resp


@contextlib.contextmanager
def cluster(secure, groups=3, **how):
    with Cluster(groups=groups, secure=secure, **how) as c:
        if secure:
            c.has_user = True
            c.add_user()
            c.prefix += [f"COATCHECK_USER={login.USER}",
                         f"COATCHECK_PASSWORD={login.PASSWORD}"]
        yield c


@contextlib.contextmanager
def restarting(c, n):
    """Node n is stopped while the block runs, as in a rolling restart."""
    done = c.cli("node", "drain", str(n), "--wait")
    expect(done.code == 0, f"drain: {done.err}")
    expect(c.nodes[n].stop() == 0, f"node {n} stops with 0")
    yield
    c.nodes[n].start().wait_ready()
    c.wait_healthy()


def survive_outages(c, applications):
    """Each node fails in turn, so each client loses both its node and its
    sentinel. All must make progress before the node returns."""
    def progress(when):
        for application in applications:
            application.wait_for_progress(when)

    with contextlib.ExitStack() as processes:
        for application in applications:
            application.start(processes)
        progress("at first")
        for how in ("killed", "paused"):
            for n in c.nodes:
                with contextlib.ExitStack() as idle:
                    for application in applications:
                        idle.enter_context(application.idle())
                    with c.without(n, asleep=how == "paused"):
                        idle.close()
                        progress(f"while node {n} is {how}")
                progress(f"after node {n} was {how}")
        for n in c.nodes:
            with restarting(c, n):
                progress(f"while node {n} restarts")
        progress("after the rolling restart")
        for application in applications:
            application.check()


def through_sentinel(secure):
    node_modules()
    with cluster(secure, sentinel=True) as c:
        survive_outages(c, [Writer(c, "redis-py", "failover.py"),
                            Writer(c, "ioredis", "failover.js"),
                            Writer(c, "node-redis", "failover.js"),
                            Queue(c, "Celery", "failover.py"),
                            Queue(c, "Sidekiq", "failover.rb")])


def without_sentinel(secure):
    node_modules()
    haproxy = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy")
    if not haproxy:
        skip("haproxy is not installed: see deploy/setup test")
    with cluster(secure) as c:
        address = f"127.0.0.1:{free_base_port(1) + 10}"
        file = pathlib.Path(c.folder, "haproxy.cfg")
        file.write_text(
            example(c, "HAProxy").replace("127.0.0.1:6379", address))
        url = f"redis://{address}"
        if secure:
            url = (f"rediss://{login.USER}:{login.PASSWORD}@{address}"
                   f"?ssl_ca_certs={authority_of(c.folder).cert}")
        # No timeout: only the proxy can free this client from a paused node.
        code = f"import redis; client = redis.from_url({url!r})"
        with running([haproxy, "-f", file], file.with_suffix(".log")):
            survive_outages(c, [Writer(c, "proxied", "failover.py", code),
                                Writer(c, "Cluster clients", "failover.js")])


@test(full=True, plain="the next test has TLS and a login")
def sentinel_clients_survive_outages():
    """Breaks if a client stays with a failed node, or loses a write or job."""
    through_sentinel(secure=False)


@test(full=True, plain="it sets up TLS and a login itself")
def sentinel_clients_survive_outages_with_tls_and_a_login():
    """Breaks if a client cannot log in to, or verify, a node it is sent to."""
    through_sentinel(secure=True)


@test(full=True, plain="the next test has TLS and a login")
def haproxy_and_cluster_clients_survive_outages():
    """Breaks if the probe or the slot map keeps a client at a failed node."""
    without_sentinel(secure=False)


@test(full=True, plain="it sets up TLS and a login itself")
def haproxy_and_cluster_clients_survive_outages_with_tls_and_a_login():
    """Breaks if HAProxy's health check fails over TLS or needs a login."""
    without_sentinel(secure=True)


@test(full=True, plain="its worker is given a plain URL")
def celery_survives_the_loss_of_the_majority():
    """Breaks if a worker exits on an outage's error, or stops taking jobs."""
    with Cluster(groups=3) as c, contextlib.ExitStack() as processes:
        queue = Queue(c, "Celery", "failover.py", example(c, "Celery outages"))
        queue.start(processes)
        queue.wait_for_progress("at first")
        r = Resp(c.nodes[1].redis_port)
        with queue.idle():
            for n in 2, 3:
                c.nodes[n].kill()
            wait_until(lambda: b"errorstat_LOADING" in r.ask("INFO"), 60,
                       "the worker gets LOADING")
            for n in 2, 3:
                c.nodes[n].start().wait_ready()
            c.wait_healthy()
        queue.wait_for_progress("after the outage")
