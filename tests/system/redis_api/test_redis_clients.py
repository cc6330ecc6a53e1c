"""test_redis_clients.py - CLIENT LIST, KILL and UNBLOCK across the nodes of a
cluster."""
import re

from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from resp import Resp


def workers(c):
    """A connection to each node, named after it."""
    made = [Resp(node.redis_port) for node in c.nodes.values()]
    for n, r in enumerate(made, 1):
        expect(r.ask("CLIENT", "SETNAME", f"worker{n}") == "OK", "SETNAME")
    return made


def lists(r, expected, *selection):
    """Waits until CLIENT LIST shows the expected workers. A single reply may
    omit a slow node."""
    def listed():
        text = r.ask("CLIENT", "LIST", *selection).decode()
        return sorted(map(int, re.findall(r" name=worker(\d) ", text)))
    wait_until(lambda: listed() == expected, 30, f"workers {expected}")


@test
def a_client_can_have_a_long_name():
    """Breaks if BullMQ, which names a worker after its queue, is refused."""
    r, other = (Resp(shared_cluster().nodes[n].redis_port) for n in (1, 2))
    name = b"q" * 4096
    expect(r.ask("CLIENT", "SETNAME", name) == "OK", "SETNAME")
    expect("4096 bytes" in r.ask("CLIENT", "SETNAME", name + b"q"), "too long")
    wait_until(lambda: name in other.ask("CLIENT", "LIST", "NAME", name), 30,
               "another node lists it")
    r.close()
    other.close()


@test
def the_ordinary_port_reaches_the_clients_of_all_nodes():
    """Breaks if a dashboard misses workers at other nodes, if a cluster client
    sees them several times, or if an ID names two clients."""
    c = shared_cluster()
    first, second, third = workers(c)
    share = Resp(c.nodes[2].cluster_port)
    ids = [r.ask("CLIENT", "ID") for r in (first, second, third)]
    expect(len(set(ids)) == 3 and max(ids) < 2**53, f"{ids}")
    lists(first, [1, 2, 3])
    lists(first, [1, 3], "ID", ids[0], ids[2])
    lists(first, [], "TYPE", "pubsub")
    lists(share, [2])
    expect(share.ask("CLIENT", "KILL", "ID", ids[2]) == 0, "not its client")

    second.send("BLPOP", "clients:nothing", 0)
    wait_until(lambda: b"flags=b" in first.ask("CLIENT", "LIST", "ID", ids[1]),
               30, "it blocks")
    first.ask("CLIENT", "UNBLOCK", ids[1], "ERROR")
    expect(second.read().startswith("UNBLOCKED"), "it is unblocked")
    first.ask("CLIENT", "KILL", "ID", ids[2])
    expect(third.file.read() == b"", "it is disconnected")
    lists(second, [1, 2])
    for r in (first, second, third, share):
        r.close()


def misses_a_node(r, *words):
    reply = r.ask("CLIENT", *words)
    expect(str(reply).startswith("UNKNOWN node"), f"{words}: {reply}")


@test(full=True)
def the_clients_of_a_node_that_is_down_are_left_out():
    """Breaks if CLIENT LIST waits for a node that is down, if CLIENT KILL
    hides that it missed one, or if a client ID is reused after a restart."""
    with Cluster(groups=1, options=("--threads", "2")) as c:
        first, second, third = workers(c)
        old = third.ask("CLIENT", "ID")
        with c.without(3, asleep=True):
            lists(first, [1, 2])
            misses_a_node(first, "KILL", "TYPE", "pubsub")
        lists(first, [1, 2, 3])
        with c.without(3, asleep=False):
            lists(first, [1, 2])
            for words in (("KILL", "ID", old), ("KILL", "127.0.0.1:1"),
                          ("UNBLOCK", old)):
                misses_a_node(first, *words)
            other = second.ask("CLIENT", "ID")
            wait_until(lambda: first.ask("CLIENT", "UNBLOCK", other) == 0, 60,
                       "an ID of node 2 needs only that node")
        new = [Resp(c.nodes[3].redis_port) for _ in range(8)]
        expect(all(r.ask("CLIENT", "ID") != old for r in new), "a new ID")
