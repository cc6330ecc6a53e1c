"""test_orchestration.py - what an orchestrator does without credentials:
probes, and draining or removing a node through its admin socket."""
import concurrent.futures
import json
import os

import wire
from cluster import Cluster, expect, wait_until
from harness import test
from monitoring.test_alarms import wait_on
from scrape import fetch, metric

STATUS, ERROR = 0x12, 0xff
PASSWORD = "password1234"


def with_sockets(nodes, secure):
    c = Cluster(nodes, groups=2, start=False, secure=secure)
    for n in c.nodes.values():
        n.extra += ["--admin-socket", os.path.join(n.folder, "admin")]
    return c


def local(c, number, *words, code=0, says=""):
    """Run a command through a node's admin socket."""
    done = c.cli(*words, endpoint=f"unix:{c.nodes[number].folder}/admin",
                 stdin=PASSWORD.encode())
    expect(done.code == code and says in done.text + done.err,
           f"{words}: {done.code} {done.text} {done.err}")
    return done.text


def add_user(c, name, role):
    local(c, 1, "user", "add", name, "--role", role, "--new-password-file", "-")
    for n in c.nodes:
        wait_until(lambda: c.cli("map", endpoint=n).code == 4, 30,
                   f"node {n} requires a login")


def wait_serving(c, node, why_not=""):
    def agree():
        code, text = fetch(node, "/servingz")
        done = c.cli("health", "--serving", endpoint=node.number)
        return (code, done.code) == ((503, 3) if why_not else (200, 0)) and \
            why_not in text and why_not in done.err
    wait_until(agree, 30, f"node {node.number}: {why_not or 'it serves'}")


@test(plain="it makes its own users")
def probes_need_no_login_and_follow_the_majority():
    """Breaks if adding a user fails the probes, if they reveal a node's status,
    or if one node's failure takes the others out of a load balancer."""
    with with_sockets(3, secure=False) as c:
        one, two, three = c.nodes.values()
        wait_serving(c, one.start().wait_ready(), "does not belong")
        one.stop()
        c.start()
        add_user(c, "root", "admin")
        expect(c.cli("health").code == 0, "all are alive")
        wait_until(lambda: c.cli("health", "--ready").code == 0, 30, "ready")
        seen = json.loads(c.cli("-o", "json", "health").text)["nodes"][0]
        expect(seen["live"] and seen["alarms"] is None, f"{seen}")
        local(c, 1, "-o", "json", "health", says='"alarms": [')

        probe = wire.field(3, 1)
        with wire.Connection(one.port) as anonymous:
            status = wire.parse(anonymous.ask(STATUS, probe)[1][2])
            expect(set(wire.parse(status.pop(24))) <= {1, 3}, "no alarms")
            expect(all(v in (0, b"", bytes(16)) for v in status.values()),
                   f"only the probes: {status}")
            for more in (b"", probe + wire.field(1, 1),
                         probe + wire.field(2, 1)):
                expect(anonymous.ask(STATUS, more)[0] == ERROR, "refused")

        c.prefix = ["env", "COATCHECK_USER=root", "COATCHECK_PASSWORD=outdated"]
        expect(c.cli("health").code == 0, "a rejected login does not matter")
        c.prefix = []
        three.kill()
        wait_until(lambda: metric(one, "coatcheck_alarm", alarm="node_down"),
                   30, "node 1 misses node 3")
        wait_serving(c, one)
        two.kill()
        wait_serving(c, one, "cannot reach a majority")
        three.start().wait_ready()
        wait_serving(c, one)


@test(ci=True, plain="it makes its own users")
def the_admin_socket_is_enough_to_drain_and_remove_a_node():
    """Breaks if a stop hook needs a certificate or password, or if a node
    exits before the command has seen its removal."""
    def row(name):
        rows = json.loads(local(c, 1, "-o", "json", "node", "list"))
        return next((r for r in rows if r["name"] == name), None)

    with with_sockets(4, secure=True) as c:
        c.start()
        add_user(c, "root", "admin")
        c.clients_trust(False)
        local(c, 2, "set", "k", "v")
        local(c, 2, "node", "drain", "self", "--wait", says="node 2 is drained")
        expect(row("n2")["reachable"] and not row("n2")["leads"], "drained")
        local(c, 2, "health", "--serving")
        local(c, 2, "node", "undrain", "self", says="node 2 can lead")
        local(c, 1, "pause")
        local(c, 1, "node", "remove", "n2")
        local(c, 2, "node", "undrain", "self", code=4, says="--cancel")
        local(c, 2, "node", "remove", "self", "--cancel", says="node 2 stays")
        local(c, 1, "resume")
        local(c, 2, "node", "remove", "self", "--wait", says="no longer part")
        wait_until(lambda: c.nodes[2].process.poll() == 0, 30, "node 2 exits")
        expect(not os.path.exists(f"{c.nodes[2].folder}/admin"), "no socket")
        wait_until(lambda: not row("n2"), 30, "it is not listed")
        local(c, 1, "node", "remove", "2", "--cancel", code=4, says="too late")
        local(c, 1, "get", "k", says="v")


@test(full=True, plain="it makes its own users")
def only_an_admin_cancels_a_removal_and_that_ends_the_wait():
    """Breaks if an operator can overrule an admin, or --wait never returns."""
    with concurrent.futures.ThreadPoolExecutor() as pool, \
            with_sockets(4, secure=False) as c:
        c.start()
        add_user(c, "root", "admin")
        add_user(c, "ops", "operator")
        # Drain node 4 so that it takes no replicas, which stalls the removal.
        local(c, 1, "node", "drain", "4")
        waits = pool.submit(local, c, 1, "node", "remove", "2", "--wait",
                            code=4, says="was cancelled")
        wait_until(lambda: "leaving" in local(c, 1, "node", "list"), 30,
                   "the removal has begun")
        c.prefix = ["env", "COATCHECK_USER=ops",
                    f"COATCHECK_PASSWORD={PASSWORD}"]
        done = c.cli("node", "remove", "2", "--cancel")
        expect(done.code == 4 and "admin" in done.err, done.err)
        c.prefix = []
        local(c, 1, "node", "remove", "2", "--cancel", says="node 2 stays")
        waits.result()


@test(full=True)
def the_cluster_survives_its_largest_zone():
    """Breaks if the meta group keeps three of five voters in one zone, or no
    alarm says so."""
    with Cluster(5, groups=1) as c:
        expect(c.cli("pause").code == 0, "pause")
        for node, zone in zip(c.nodes.values(), "aaabc"):
            done = c.cli("node", "add", node.endpoint, "--zone", zone)
            expect(done.code == 0, done.err)
        wait_on(c, c.nodes[c.wait_home(0)], "zone_risk",
                "group 0 would stop if zone a failed")
        expect(c.cli("resume").code == 0, "resume")
        wait_until(lambda: "no changes" in c.cli("plan").text and
                   "zone_risk" not in c.cli("status").text, 90, "settled")
        for n in (1, 2, 3):
            c.nodes[n].kill()
        done = c.cli("keyspace", "create", "later")
        expect(done.code == 0, done.err)
        c.set("k", b"v")
        wait_serving(c, c.nodes[4])
