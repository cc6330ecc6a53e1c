"""test_library.py - tests of the C library that need real nodes: ports of
other protocols, many watches, and the example programs."""
import contextlib
import subprocess

from cluster import Cluster, authority_of, die_with_parent, expect, program, \
    wait_until
from harness import shared_cluster, test
from security.test_users import add

WATCHES = 10_000
MORE_THAN_A_NODE_SERVES = 20_100


@contextlib.contextmanager
def running(*arguments):
    """Runs a program in the background, with its output on a text pipe."""
    with subprocess.Popen(
            arguments, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            text=True, preexec_fn=die_with_parent) as process:
        try:
            yield process
        finally:
            process.kill()


@test
def a_port_that_speaks_something_else_is_named():
    """Breaks if a client that connects to the Redis or peer port by mistake
    gets only a timeout."""
    node = shared_cluster().nodes[1]
    for port, what in ((node.redis_port, "a Redis server answers there"),
                       (node.peer_port, "port")):
        done = shared_cluster().cli("get", "x", endpoint=f"{node.host}:{port}")
        expect(done.code == 3 and what in done.err and str(port) in done.err,
               f"port {port}: {done.code} {done.err}")
    done = shared_cluster().cli("status",
                                endpoint=f"{node.host}:{node.redis_port}")
    expect(done.code == 3 and "a Redis server answers there" in done.err,
           f"status: {done.code} {done.err}")


@test(ci=True)
def ten_thousand_watches_are_served_and_too_many_are_told():
    """Breaks if watches hang silently beyond a connection's or a node's
    limit."""
    keys = (0, 4095, 4096, WATCHES - 1)
    # Watches are on prefixes, so watch 409 also matches key 4095.
    events = 1 + 2 * (len(keys) - 1)
    with Cluster(nodes=1, groups=1) as c, \
            running(program("watchers"), c.endpoints, str(WATCHES),
                    "key:000000", str(events)) as watchers:
        expect(watchers.stdout.readline() == "ready\n", "they do not begin")
        for i in keys:
            c.set(f"key:000000{i:03}", b"x")
        told = watchers.stdout.read()
        expect(int(told) == events, f"{told} of {events} events")
        done = subprocess.run(
            [program("watchers"), c.endpoints, str(MORE_THAN_A_NODE_SERVES)],
            capture_output=True, text=True, timeout=120)
        expect(done.returncode == 1 and "TOO_MANY" in done.stderr,
               f"exit {done.returncode}: {done.stderr}")


@test(full=True)
def the_pool_example_counts_and_ends_at_a_signal():
    """Breaks if sessions are not independent, or canceling does not end a
    call."""
    with Cluster(1, 1) as c:
        pool = [*c.prefix, program("client_example_pool"), c.endpoints]
        subprocess.run([*pool, "50"], check=True, capture_output=True)
        expect(c.get("pool:requests") == b"400", "each request counts once")
        with subprocess.Popen([*pool, str(10**9)], stdout=subprocess.PIPE) as p:
            wait_until(lambda: c.get("pool:requests") != b"400", 30, "it runs")
            c.nodes[1].pause()
            p.terminate()
            expect(p.wait(60) == 0, "no call has run into its timeout")


@test
def the_library_does_not_abort_its_host():
    """Breaks if libuv gets a standard descriptor or too few descriptors, or
    closes one that a daemon has reused, or if a call needs a large stack."""
    for case in ("closed_streams", "streams_closed_later", "few_descriptors",
                 "daemon_child", "daemon_keeps_files",
                 "daemon_flushes_at_exit", "small_stack"):
        done = subprocess.run(
            [program("careless_host"), shared_cluster().endpoints, case],
            stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
        expect(done.returncode == 0, f"{case}: {done.returncode} {done.stderr}")


@test(ci=True)
def tls_a_login_and_a_lookup_fit_in_a_small_stack():
    """Breaks if they need more than coatcheck.h promises."""
    with Cluster(1, 2, start=False, secure=True) as c:
        authority_of(c.folder).node(c.nodes[1].name, "127.0.0.1", "localhost")
        c.start()
        add(c, "root", "admin")
        done = subprocess.run(
            [*c.prefix, "env", "COATCHECK_USER=root",
             "COATCHECK_PASSWORD=sesame", program("careless_host"),
             f"localhost:{c.nodes[1].port}", "small_stack"],
            stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
    expect(done.returncode == 0, f"{done.returncode} {done.stderr}")


@test(ci=True)
def the_library_fails_calls_that_do_not_fit_in_memory():
    """Breaks if a large value, reply or pipeline aborts a host with little
    memory."""
    with Cluster(1, 1) as c:
        done = subprocess.run(
            [*c.prefix, program("careless_host"), c.endpoints, "little_memory"],
            stdin=subprocess.DEVNULL, capture_output=True, timeout=300)
    expect(done.returncode == 0, f"{done.returncode} {done.stderr}")
