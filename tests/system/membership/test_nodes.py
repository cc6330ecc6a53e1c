"""test_nodes.py - nodes join and leave a running cluster, including with wrong
addresses, crashes and concurrent commands."""
import json
import random
import shutil
import socket
import socketserver
import threading

import cluster
import wire
from cluster import Cluster, Node, expect, wait_until
from harness import test

UNAVAILABLE = 11


def blank(c, *options):
    """One more node with an empty data directory; not started."""
    number = max(c.nodes) + 1
    n = Node(c.folder, number, cluster.free_base_port(1) + 10 - 10 * number)
    n.extra = list(options)
    return n


def listed(c):
    """Returns {node: row} from `coatcheck node list`, through nodes 1 to 3."""
    done = c.cli("-o", "json", "node", "list", endpoint=first_three(c))
    expect(done.code == 0, f"node list: {done.code} {done.err}")
    return {n["node"]: n for n in json.loads(done.text)}


def first_three(c):
    return ",".join(c.nodes[n].endpoint for n in (1, 2, 3))


def add(c, n, *more, code=0, words=""):
    done = c.cli("node", "add", n.endpoint, *more, endpoint=first_three(c))
    said = done.text + done.err
    expect(done.code == code and words in said,
           f"node add {n.endpoint}: {done.code}, not {code} with '{words}': "
           f"{said}")
    return said


def must_serve(c, n, number):
    """Checks that `n` has joined as node `number` and serves requests."""
    def joined():
        status = c.status(endpoint=n.endpoint)
        return status and any(s["node"] == number and s["reachable"] and
                              s["state"] == "serving" and
                              s["client_address"] == n.endpoint
                              for s in status["nodes"])
    wait_until(joined, 30, f"{n.endpoint} is node {number}")
    c.set(f"by {number}", b"hello", endpoint=n.endpoint)
    expect(c.get(f"by {number}") == b"hello", "written through the new node")


@test
def a_fourth_node_joins_by_each_way():
    """Breaks if a node cannot join, or forgets or repeats its join on
    restart."""
    with Cluster(nodes=3, groups=3) as c:
        n = blank(c).start().wait_ready()
        c.nodes[4] = n
        add(c, n, "--zone", "b", "--weight", "200", words="node 4 joined")
        must_serve(c, n, 4)
        row = listed(c)[4]
        expect((row["zone"], row["weight"], row["state"]) ==
               ("b", 200, "serving"), f"as it was asked for: {row}")
        said = add(c, n, words="node 4")  # adding it again is harmless
        expect("nothing was changed" in said, said)
        expect(listed(c)[4]["zone"] == "b", "that changes nothing")
        said = add(c, c.nodes[1], "--zone", "a", words="node 1")
        expect("was updated: zone a, weight 100" in said, said)
        add(c, c.nodes[1], "--zone", "a", words="nothing was changed")
        expect(listed(c)[1]["zone"] == "a", "an old node gets a zone")
        n5 = blank(c, "--join", first_three(c), "--zone", "c")
        c.nodes[5] = n5
        n5.start().wait_ready()
        must_serve(c, n5, 5)
        expect(listed(c)[5]["zone"] == "c", "the daemon's zone")
        for node in (n, n5):
            node.kill()
            node.start().wait_ready()
        must_serve(c, n, 4)
        must_serve(c, n5, 5)
        expect("node_joined" not in n5.said(), "a member ignores --join")
        expect(sorted(listed(c)) == [1, 2, 3, 4, 5], "nobody came twice")


@test
def wrong_addresses_never_come_into_the_map():
    """Breaks if a mistyped address enters the map, where it would get
    replicas."""
    with Cluster(nodes=3, groups=3) as c:
        spare = blank(c)
        # Adding a node that is not running must fail.
        add(c, spare, code=3, words="start coatcheckd")
        c.nodes[4] = spare
        for option, at in (("--advertise-peer", spare.endpoint),
                           ("--advertise-client",
                            f"127.0.0.1:{spare.peer_port}"),
                           ("--advertise-peer",
                            f"127.0.0.1:{c.nodes[1].peer_port}")):
            spare.extra = [option, at]
            spare.start().wait_ready()
            add(c, spare, code=4, words="refused")
            spare.stop()
        nowhere = f"127.0.0.1:{spare.peer_port + 1}"
        spare.extra = ["--join", f"{nowhere},{c.nodes[2].endpoint}"]
        spare.start().wait_ready()  # one valid address in --join is enough
        must_serve(c, spare, 4)
        expect(sorted(listed(c)) == [1, 2, 3, 4], "only who was met")


@test
def another_clusters_node_is_refused_and_a_wiped_one_replaced():
    """Breaks if two clusters get mixed, or a wiped node keeps its old
    identity."""
    with Cluster(nodes=3, groups=2) as c, Cluster(nodes=1, groups=1) as other:
        add(c, other.nodes[1], code=4, words="another cluster")
        gone = c.nodes[3]
        gone.stop()
        shutil.rmtree(gone.data)
        gone.extra = ["--join", c.nodes[1].endpoint]
        gone.start().wait_ready()
        wait_until(lambda: "coatcheck node replace 3" in gone.said(), 30,
                   "it is told whose address that is")
        status = c.status(endpoint=3)
        expect("node replace 3" in json.dumps(status), f"status too: {status}")
        expect(sorted(listed(c)) == [1, 2, 3], "nothing has changed")
        done = c.cli("node", "replace", "3", endpoint=1)
        expect(done.code == 0 and "replaces node 3" in done.text,
               f"node replace: {done.code} {done.text}{done.err}")
        must_serve(c, gone, 4)


@test(full=True)
def a_node_killed_while_joining_joins_once():
    """Breaks if a crash during a join uses up an id or leaves an inactive
    node."""
    with Cluster(nodes=3, groups=2) as c:
        n = blank(c, "--join", first_three(c))
        c.nodes[4] = n
        for i in range(8):
            n.start()
            pause = threading.Event()
            # Kill it at a different step each time.
            pause.wait(0.03 + 0.04 * i)
            n.kill()
        n.start().wait_ready()
        must_serve(c, n, 4)
        expect(sorted(listed(c)) == [1, 2, 3, 4], "one node has come")


@test
def the_same_node_is_added_by_two_at_once():
    """Breaks if concurrent `node add` commands register one node twice."""
    with Cluster(nodes=3, groups=2) as c:
        n = blank(c).start().wait_ready()
        c.nodes[4] = n
        codes = []
        threads = [threading.Thread(target=lambda: codes.append(
            c.cli("node", "add", n.endpoint, endpoint=i).code))
            for i in (1, 2, 3)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        expect(0 in codes and set(codes) <= {0, 3}, f"exit codes {codes}")
        add(c, n, words="node 4")
        must_serve(c, n, 4)
        expect(sorted(listed(c)) == [1, 2, 3, 4], "one node has come")


@test(ci=True)
def a_removed_node_ends_by_itself_and_says_why():
    """Breaks if a removed node keeps running, or a removal leaves too few
    nodes."""
    with Cluster(nodes=3, groups=2) as c:
        done = c.cli("node", "remove", "2")
        expect(done.code == 4 and "add a node first" in done.err,
               f"three cannot spare one: {done.code} {done.err}")
        n = blank(c, "--join", first_three(c))
        c.nodes[4] = n
        n.start().wait_ready()
        must_serve(c, n, 4)
        done = c.cli("node", "remove", "2", "--wait=3m")
        expect(done.code == 0, f"remove: {done.code} {done.err}")
        gone = c.nodes.pop(2)
        expect(gone.process.wait(120) == 0, "it ends by itself with 0")
        expect("was removed" in gone.said(), "and says why")
        gone.start()
        expect(gone.process.wait(120) == 0, "so does each later start")
        expect("was removed" in gone.said(), "... and says it again")
        c.set("a key", b"there", endpoint=4)
        expect(c.get("a key", endpoint=1) == b"there", "the others go on")


@test(full=True)
def a_returning_node_works_with_nodes_that_it_never_met():
    """Breaks if a returning node can get the new map only from nodes that it
    knows. If those are gone, two live nodes of three would form no
    majority."""
    with Cluster(nodes=3, groups=2) as c:
        c.set("a key", b"there")
        # Pause balancing. Node 3 counts as healthy for a few seconds after it
        # is killed, so its replica could move to node 4, which then could not
        # take node 2's.
        expect(c.cli("pause").code == 0, "nothing is moved unasked")
        c.nodes[3].kill()
        c.nodes[4] = blank(c, "--join", first_three(c)).start().wait_ready()
        must_serve(c, c.nodes[4], 4)
        replace = ("node", "replace", "2", "--with", "4", "--force")
        for words in (replace, ("resume",)):
            done = c.cli(*words, endpoint=1)
            expect(done.code == 0, f"{words}: {done.code} {done.err}")
        done = c.cli(*replace, "--wait=3m", endpoint=1, seconds=200)
        expect(done.code == 0, f"replace: {done.code} {done.err}")
        expect(c.nodes.pop(2).process.wait(120) == 0, "it ends by itself")
        c.nodes[1].kill()
        c.nodes[3].start().wait_ready()
        wait_until(lambda: c.cli("set", "another", "1", endpoint=3).code == 0,
                   60, "nodes 3 and 4 are a majority")
        expect(c.get("a key", endpoint=3) == b"there", "with what there was")


@test(full=True)
def a_drained_node_leads_nothing_until_it_starts_again():
    """Breaks if a drained node still leads, so that its restart causes
    elections."""
    with Cluster(nodes=3, groups=6) as c:
        c.wait_homes()
        node = next(n for n, row in listed(c).items() if row["leads"])
        done = c.cli("node", "drain", str(node), "--wait=3m")
        expect(done.code == 0, f"drain: {done.code} {done.err}")
        row = listed(c)[node]
        expect((row["state"], row["leads"]) == ("draining", 0), f"{row}")
        for other in {1, 2, 3} - {node}:
            done = c.cli("node", "drain", str(other))
            if done.code:
                break
        expect(done.code == 4 and "no other node could lead" in done.err,
               f"the last one is not drained: {done.code} {done.err}")
        c.nodes[node].stop()
        c.nodes[node].start().wait_ready()
        wait_until(lambda: listed(c)[node]["state"] == "serving", 30,
                   "it serves again by itself")


@test(full=True)
def a_node_that_answers_nothing_holds_up_no_command():
    """Breaks if an unresponsive node makes commands time out, or if another
    node can be drained while it is down."""
    with Cluster(nodes=3, groups=1) as c:
        asleep = c.wait_home(0)
        other = str(asleep % 3 + 1)
        c.nodes[asleep].pause()

        def run(*command, timeout="8000"):
            return c.cli("--timeout", timeout, *command)
        wait_until(lambda: "has been unreachable" in run("plan").text or
                   "silent" in run("plan").text, 30, "it is missed")
        done = run("node", "drain", other)
        expect(done.code == 4 and f"node {asleep} does not answer" in done.err,
               f"drain: {done.code} {done.err}")
        done = run("node", "drain", other, "--force")
        expect(done.code == 0, f"drain --force: {done.code} {done.err}")
        done = run("node", "add", c.nodes[asleep].endpoint, timeout="2000")
        expect(done.code == 3 and "answers" in done.err,
               f"node add: {done.code} {done.err}")


@test(full=True)
def waiting_for_a_transfer_fails_if_another_leader_is_chosen():
    """Breaks if --wait never returns when balancing picks a different
    leader."""
    with Cluster(nodes=3, groups=2) as c:
        c.wait_homes()
        # Choose a target that would then lead two of three groups, so that
        # balancing overrides the transfer.
        away = c.nodes[c.homes()[2]]
        away.kill()  # keep it from leading even briefly
        done = c.cli("leader", "transfer", "1", str(away.number), "--wait=2m")
        expect(done.code == 4, f"leader transfer: {done.code} {done.err}")


@test(full=True)
def a_stalled_removal_names_the_node_that_it_waits_for():
    """Breaks if the plan does not say what a stalled removal is waiting
    for."""
    with Cluster(nodes=5, groups=1, replicas=3) as c:
        c.nodes[5].kill()
        wait_until(lambda: c.leader_of(0), 30, "the meta group has a leader")
        done = c.cli("node", "remove", "4")
        expect(done.code == 0, f"remove: {done.code} {done.err}")
        why = "the meta group: waits for node 5, because continuing"

        def told():
            done = c.cli("-o", "json", "plan", endpoint=first_three(c))
            return done.code == 0 and any(
                line["when"] == "waiting" and why in line["text"] and
                (line["node"], line["group"]) == (5, 0)
                for line in json.loads(done.text)["lines"])
        wait_until(told, 30, "the plan says for whom the meta group waits")
        expect(c.nodes[4].running(), "it has not left")
        c.nodes[5].start().wait_ready()
        expect(c.nodes[4].process.wait(240) == 0, "then it leaves")


@test(full=True, plain="its stand-in for a node speaks no TLS")
def a_node_that_is_not_ready_to_tell_is_asked_again():
    """Breaks if `node add`, repeated before the new node has got the users,
    fails; or advises to empty the data directory of a node that has joined."""
    asked = []

    class Later(socketserver.BaseRequestHandler):
        def handle(self):
            head = self.request.recv(24, socket.MSG_WAITALL)
            asked.append(head)
            self.request.sendall(wire.frame(
                wire.REPLY, wire.ERROR,
                wire.field(1, UNAVAILABLE) + wire.field(2, "no users yet"),
                int.from_bytes(head[16:], "little")))
            self.request.recv(1)

    with Cluster(nodes=1, groups=1) as c, \
            socketserver.TCPServer(("127.0.0.1", 0), Later) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        done = c.cli("--timeout", "8000", "node", "add",
                     "%s:%d" % server.server_address)
        server.shutdown()
    expect(done.code == 3 and "no users yet; run the command" in done.err,
           f"{done.code} {done.err}")
    expect(len(asked) > 1, "it is asked again")


@test(full=True)
def a_cluster_of_one_is_no_worse_off_with_a_second_node():
    """Breaks if groups get two voters, and so stop when either node is
    down."""
    with Cluster(nodes=1, start=False) as c:
        c.nodes[1].start().wait_ready()
        done = c.cli("cluster", "init", "--groups", "2")
        expect(done.code == 0, f"cluster init: {done.err}")
        c.add_user()

        def join():
            n = blank(c, "--join", c.nodes[1].endpoint)
            c.nodes[n.number] = n
            n.start().wait_ready()
            must_serve(c, n, n.number)

        def voters():
            seen = c.replicas_seen()
            return [sum(r["role"] in ("leader", "follower")
                        for (g, _), r in seen.items() if g == group)
                    for group in (0, 1, 2)]
        join()
        wait_until(lambda: "waits for a third node" in
                   c.cli("plan", endpoint=1).text, 30, "the plan says why")
        c.nodes[2].kill()
        c.set("alone", b"as before", endpoint=1)
        c.nodes[2].start().wait_ready()
        join()
        wait_until(lambda: voters() == [3, 3, 3], 60, "all have three voters")
        c.nodes[1].kill()
        expect(c.get("alone", endpoint=3) == b"as before", "any two go on")


@test(full=True)
def a_replica_move_shows_its_progress():
    """Breaks if a long replica move shows no progress."""
    with Cluster(nodes=4, groups=1, options=("--snapshot-mib", "1")) as c:
        c.set("large", random.Random(4).randbytes(10 << 20))

        def homes():
            groups = json.loads(c.cli("-o", "json", "map").text)["groups"]
            return {r["node"] for r in groups[1]["replicas"]}
        expect(c.cli("pause").code == 0, "nothing is moved unasked")
        old, new = min(homes()), min(set(c.nodes) - homes())
        move = ("replica", "move", "1", str(old), str(new))
        done = c.cli(*move, "--dry-run")
        expect(done.code == 0 and "nothing was changed" in done.text,
               f"tried dry: {done.code} {done.text}{done.err}")
        done = c.cli(*move, "--wait=1s")
        expect(done.code == 3 and "still in progress" in done.err,
               f"after a second: {done.code} {done.err}")
        seen = set()

        def more_has_come():
            plan = json.loads(c.cli("-o", "json", "plan").text)
            seen.update(int(line["bytes_come"]) for line in plan["lines"]
                        if "bytes_come" in line)
            return len(seen) > 1
        wait_until(more_has_come, 20, "bytes come")
        done = c.cli(*move, "--wait=3m")
        expect(done.code == 0, f"moved: {done.code} {done.err}")
        expect(new in homes() and old not in homes(), f"it is at {homes()}")
