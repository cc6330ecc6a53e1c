"""test_alarms.py - real faults raise alarms, which clear when the faults end.

The unit tests test_vitals.c and test_log_trim.c cover the remaining alarms."""
import contextlib
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

from cluster import (Cluster, Hammer, Skipped, authority_of, die_with_parent,
                     expect, wait_until)
from failures.test_machines import set_clock, with_own_clocks
from harness import test
from resp import Resp, encode
from scrape import fetch, http_port, metric
from spread import Placement, connect


def wait_on(c, node, name, detail):
    """Waits until both the metrics and `status` report the alarm."""
    def told():
        status = c.status() or {"nodes": []}
        return any(a["name"] == name and detail in a["detail"] and a["advice"]
                   for n in status["nodes"] if n["node"] == node.number
                   for a in n.get("alarms", []))
    wait_until(lambda: metric(node, "coatcheck_alarm", alarm=name) and told(),
               30, f"node {node.number} raises {name}: {detail}")


def wait_off(node, *names):
    wait_until(lambda: not any(metric(node, "coatcheck_alarm", alarm=name)
                               for name in names),
               60, f"node {node.number} ends {names}")


def wait_ready(c, node):
    wait_until(lambda: fetch(node, "/readyz")[0] == 200 and
               c.cli("health", "--ready", endpoint=node.number).code == 0, 60,
               f"node {node.number} is ready")


def must_live_and_not_be_ready(c, node, why):
    expect(fetch(node, "/livez") == (200, "ok\n"), "it is alive")
    expect(c.cli("health", endpoint=node.number).code == 0, "health says so")

    def says_why():
        code, text = fetch(node, "/readyz")
        done = c.cli("health", "--ready", endpoint=node.number)
        return (code, done.code) == (503, 3) and why in text and why in done.err
    wait_until(says_why, 30, f"it is not ready: {why}")


@test
def alarms_tell_of_nodes_that_are_down_and_groups_without_leader():
    """Breaks if a lost majority raises no alarm, or fails the last node's
    liveness probe."""
    with Cluster(groups=1) as c:
        c.wait_homes()
        leader = c.nodes[c.wait_home(1)]
        one, two = (n for n in c.nodes.values() if n is not leader)
        one.kill()
        wait_on(c, leader, "node_down", f"node {one.number} is unreachable")
        expect("alarm node_down (warning)" in c.cli("status").text, "status")
        wait_ready(c, leader)
        Hammer(c, keys=300, concurrency=1).wait()
        # Also accept an unknown lag: after an election on a busy machine, the
        # new leader does not know the lag of a node that is down.
        wait_until(lambda: metric(leader, "coatcheck_alarm", alarm="lagging")
                   or c.status()["groups"][1]["lag"] is None, 30, "lagging")
        two.kill()
        wait_on(c, leader, "no_leader", "group 0 has no leader (and 1 more)")
        must_live_and_not_be_ready(c, leader, "has no leader")
        one.start().wait_ready()
        two.start().wait_ready()
        for node in c.nodes.values():
            wait_ready(c, node)
            wait_off(node, "node_down", "no_leader", "lagging")


@test(full=True)
def alarms_tell_of_damaged_and_lost_replicas_until_they_are_made_anew():
    """Breaks if a node with a failed replica looks ready, so that a rolling
    restart would continue."""
    with Cluster(groups=2) as c:
        expect(c.cli("pause").code == 0, "nothing is mended for now")
        node = c.nodes[3]
        expect(node.stop() == 0, "stops with 0")
        groups = os.path.join(node.data, "groups")
        shutil.rmtree(os.path.join(groups, "1"))
        with open(os.path.join(groups, "2/store-0/CURRENT"), "wb") as f:
            f.write(b"damaged")
        node.start().wait_ready()
        wait_on(c, node, "lost", "group 1")
        wait_on(c, node, "quarantined", "group 2")
        must_live_and_not_be_ready(c, node, "group 1 is lost")
        wait_until(lambda: c.cli("resume").code == 0, 30, "resume")
        wait_off(node, "lost", "quarantined")
        wait_ready(c, node)


def strand_locks(c, leader, keys):
    """While scripts have locked `keys`, kills their coordinator `leader` and
    another node of its group. Returns both node numbers, and a group that
    keeps its majority."""
    script = "redis.call('mget', unpack(KEYS)) while true do end"
    seen = c.replicas_seen()
    with contextlib.closing(connect(leader, 0)) as r:
        for _ in range(30):  # each runs for 5 s
            r.send("EVAL", script, len(keys), *keys)
        lock = wait_until(lambda: c.status()["locks"], 30, "locks")[0]
        nodes = {g: {n for h, n in seen if h == g} for g, _ in seen if g}
        lost, group = next(
            ({leader.number, n}, g) for g in nodes
            for n in nodes[lock["coordinator"]] - {leader.number}
            if len(nodes[g] - {leader.number, n}) == 2)
        # The leader goes last, or its successor could release the locks.
        c.nodes[min(lost - {leader.number})].kill()
        wait_until(lambda: any(k["group"] == group and int(k["age_ms"]) < 2000
                               for k in c.status()["locks"]), 30, "a new lock")
        leader.kill()
    return lost, group


@test(full=True)
def an_alarm_names_the_round_whose_coordinator_has_no_majority():
    """Breaks if keys of a healthy group stay locked and nothing says why, or
    if they stay locked after the coordinator's group is back."""
    with Cluster(nodes=4, groups=4) as c:
        c.wait_homes()
        keys = Placement(c).apart(*"abcd")
        with contextlib.closing(connect(c.nodes[1], 0)) as r:
            expect(r.ask("MSET", *(w for k in keys for w in (k, "v"))) == "OK",
                   "MSET")
        leader, = (n for n in c.nodes.values() if
                   metric(n, "coatcheck_coordinated_transactions_total") and
                   metric(n, "coatcheck_coordinated_rounds_total"))
        lost, group = strand_locks(c, leader, keys)
        node = c.nodes[c.wait_leader(group)]
        lock = wait_until(lambda: next((k for k in c.status()["locks"] if
                                        k["group"] == group), None), 30, "lock")
        wait_on(c, node, "slots_locked",
                f"round {lock['round']} has locked 1 slot of keyspace default")
        expect(f"group {lock['coordinator']} coordinates it" in
               c.cli("status").text and
               not c.leader_of(lock["coordinator"]), "the coordinator is named")
        expect(metric(node, "coatcheck_locked_slots") >= 1 and
               metric(node, "coatcheck_oldest_slot_lock_seconds") > 30,
               "the gauges")
        with contextlib.closing(connect(node, 0)) as r:
            replies = r.pipeline([("SET", key, "v") for key in keys])
        expect(any(reply.startswith("LOADING") for reply in replies),
               f"a write to a locked key ends in an error: {replies}")
        done = c.cli("recover", "--lost", ",".join(map(str, lost)))
        expect(lock["round"] in done.text and "half applied" in done.text,
               f"recover: {done.text}{done.err}")
        for number in lost:
            c.nodes[number].start().wait_ready()
        wait_until(lambda: not c.status()["locks"], 60, "the locks go")
        wait_off(node, "slots_locked")
        expect(all(c.get(key) == b"v" for key in keys), "the keys are served")


@contextlib.contextmanager
def slow_syncs(node, ms=150):
    """Delays each fdatasync of `node` by `ms`. Yields the strace process."""
    if not shutil.which("strace"):
        raise Skipped("strace is not installed")
    node.note_stall()
    strace = subprocess.Popen(
        ["strace", "-f", "-qq", "-o", os.devnull, "-p", str(node.process.pid),
         "-e", "trace=fdatasync",
         "-e", f"inject=fdatasync:delay_exit={ms * 1000}"],
        stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield strace
    finally:
        strace.terminate()
        strace.wait()


@test(full=True)
def alarms_tell_of_a_disk_that_is_slow_or_full():
    """Breaks if a slow or full disk raises no alarm, or an idle node never
    clears it."""
    with Cluster(nodes=1, groups=1,
                 options=("--segment-mib", "32", "--disk-reserve-mib", "48",
                          "--disk-quota-mib", "320")) as c:
        node = c.nodes[1]
        with slow_syncs(node) as strace:
            def is_slow():
                if strace.poll() is not None:
                    raise Skipped("strace cannot attach")
                c.cli("set", "key", "value")
                return metric(node, "coatcheck_alarm", alarm="sync_slow")
            wait_until(is_slow, 30, "sync_slow is raised")
        filler = os.path.join(node.data, "filler")
        with open(filler, "wb") as f:
            os.posix_fallocate(f.fileno(), 0, 280 << 20)
        wait_on(c, node, "disk_low", "MiB are left")
        os.remove(filler)
        wait_off(node, "disk_low", "sync_slow")


def wait_not_leading(node, strace, reason):
    def found():
        if strace.poll() is not None:
            raise Skipped("strace cannot attach")
        return (metric(node, "coatcheck_not_leading", reason=reason) and
                not metric(node, "coatcheck_groups", role="leader"))
    wait_until(found, 60, f"node {node.number} leads nothing: {reason}")


@test(full=True)
def a_slow_disk_loses_its_leaders_and_a_hung_one_its_probes():
    """Breaks if an idle node fails to detect or report a slow or hung disk."""
    with Cluster(nodes=3, groups=3) as c:
        c.wait_homes()
        node = c.nodes[c.leader_of(0)]
        with slow_syncs(node) as strace:
            wait_not_leading(node, strace, "slow_disk")
            expect(c.status()["nodes"][node.number - 1]["not_leading"] ==
                   "slow_disk", "the JSON status has no reason")
            expect("slow disk syncs" in c.cli("status").text,
                   "the status has no reason")
            expect(fetch(node, "/servingz")[0] == 200, "it does not serve")
            done = c.cli("leader", "transfer", "0", str(node.number), "--wait")
            expect(done.code and "slow" in done.err, f"transfer: {done.err}")
        with slow_syncs(node, 600000) as strace:
            wait_not_leading(node, strace, "disk_hung")
            for path in "/readyz", "/servingz":
                got = fetch(node, path)
                expect(got == (503, "its disk hangs\n"), f"{path}: {got}")
            done = c.cli("node", "drain", str(node.number % 3 + 1))
            expect(done.code and "hung disk" in done.err, f"drain: {done.err}")
        c.wait_healthy()
        c.wait_homes()


def others_take_over_from_a_busy_log(c, node):
    """Hangs the node's disk under load. A fast log is synced on the event loop,
    so the node may fall silent instead of handing over."""
    others = [n for n in c.nodes.values() if n is not node]
    c.wait_homes()
    hammer = Hammer(c, keys=10**9, concurrency=4)
    hammer.wait_acknowledged(1000)
    with slow_syncs(node, 600000) as strace:
        def taken_over():
            if strace.poll() is not None:
                raise Skipped("strace cannot attach")
            return sum(metric(n, "coatcheck_groups", role="leader")
                       for n in others) == c.groups + 1
        wait_until(taken_over, 60, "the other nodes lead all groups")
        hammer.wait_acknowledged(hammer.acknowledged() + 1000)
    hammer.interrupt()
    c.wait_healthy()
    hammer.verify(endpoint=node.number)


@test(full=True)
def the_others_take_over_when_a_disk_hangs_under_load():
    """Breaks if a leader that cannot sync keeps its groups or its clients."""
    for threads in "1", "2":
        with Cluster(groups=3, options=("--threads", threads)) as c:
            others_take_over_from_a_busy_log(c, c.nodes[c.homes()[0]])


@test(full=True)
def status_does_not_wait_for_a_node_that_is_reported_down():
    """Breaks if `status` waits for its whole timeout because a node is
    paused."""
    with Cluster(nodes=3, groups=1) as c:
        c.nodes[3].pause()
        wait_until(lambda: metric(c.nodes[1], "coatcheck_alarm",
                                  alarm="node_down"), 60, "node_down")
        began = time.monotonic()
        done = c.cli("status", "--timeout", "40000", endpoint=1)
        expect(time.monotonic() - began < 40, "it waited for the timeout")
        expect(done.code == 0 and "node 3: " in done.text, done.text)
        c.nodes[3].resume()


@test
def an_alarm_tells_of_a_clock_that_has_jumped():
    """Breaks if a clock jump, which expires keys early, raises no alarm."""
    with Cluster(nodes=1, groups=1, start=False) as c:
        with_own_clocks(c)
        c.start()
        set_clock(c.nodes[1], "+1d")
        wait_on(c, c.nodes[1], "clock_jump", "jumped forward")
        set_clock(c.nodes[1], "+0")
        wait_off(c.nodes[1], "clock_jump")


def with_a_stalled_loop(name, noticed):
    """Stalls the threads called `name` until `noticed(node)` has a result."""
    if not shutil.which("strace"):
        raise Skipped("strace is not installed")
    with Cluster(nodes=1, groups=2, options=("--threads", "2")) as c:
        node = c.nodes[1]
        expect(fetch(node, "/livez") == (200, "ok\n"), "it is alive")
        # Stall epoll_wait. Only event loops call it, and they hold no lock
        # there.
        threads = [task.name for task in
                   Path(f"/proc/{node.process.pid}/task").iterdir()
                   if (task / "comm").read_text().strip() == name]
        expect(threads, f"a thread is called {name}")
        node.note_stall()
        strace = subprocess.Popen(
            ["strace", "-qq", "-o", os.devnull, "-p", ",".join(threads),
             "-e", "trace=/^epoll_p?wait",
             "-e", "inject=/^epoll_p?wait:delay_enter=1000s"],
            stderr=subprocess.PIPE, text=True, preexec_fn=die_with_parent)

        def not_alive():
            if strace.poll() is not None:
                raise Skipped(f"strace cannot attach: {strace.stderr.read()}")
            time.sleep(0.2)  # between two probes
            return noticed(node)
        try:
            result = wait_until(not_alive, 40, "/livez notices it")
        finally:
            strace.kill()
            strace.communicate()
        wait_until(lambda: fetch(node, "/livez") == (200, "ok\n"), 30,
                   "it is alive again")
        return result


@test(full=True)
def a_node_with_a_loop_that_hangs_is_not_alive():
    """Breaks if the liveness probe passes while an event loop is stuck, just
    because loop 0 still answers it."""
    def fails(node):
        code, text = fetch(node, "/livez")
        return code != 200 and (code, text)
    code, text = with_a_stalled_loop("loop-1", fails)
    stood = re.fullmatch(r"event loop 1 has been stalled for (\d+) s\n", text)
    expect(code == 503 and stood and int(stood[1]) >= 30,
           f"/livez: {code} {text}")


@test(full=True)
def a_node_whose_main_loop_hangs_is_not_alive():
    """Breaks if loop 0 runs on while no frame from a peer is read. The node
    would pass the liveness probe, and suspect all its peers."""
    def times_out(node):
        try:
            with http_port(node) as h:
                h.sock.settimeout(5)
                h.request("GET", "/livez")
                h.getresponse()
        except TimeoutError:
            return True
        return False
    with_a_stalled_loop("coatcheckd", times_out)


@test(plain="it has TLS of its own")
def alarms_tell_of_certificates_that_end_or_are_bad():
    """Breaks if an expiring or unreadable certificate raises no alarm."""
    with Cluster(nodes=1, groups=1, secure=True) as c:
        node, ca = c.nodes[1], authority_of(c.folder)
        cert = ca.node(node.name)[0]
        ca.run("renew", "--days", "5", cert)
        node.process.send_signal(signal.SIGHUP)
        wait_on(c, node, "certificate_expiring", "expires within 5 days")
        os.rename(cert, cert + ".away")
        node.process.send_signal(signal.SIGHUP)
        wait_on(c, node, "certificate_bad", "No such file")
        os.rename(cert + ".away", cert)
        ca.run("renew", "--days", "365", cert)
        node.process.send_signal(signal.SIGHUP)
        wait_off(node, "certificate_expiring", "certificate_bad")


@test(full=True)
def alarms_tell_of_wrong_clocks():
    """Breaks if a clock that was wrong from the start raises no alarm."""
    with Cluster(groups=1, start=False) as c:
        with_own_clocks(c)
        set_clock(c.nodes[1], "+1h")
        c.start()
        wait_on(c, c.nodes[1], "clock_skew", "ahead of the other nodes'")
        set_clock(c.nodes[2], "+1h")
        wait_until(lambda: metric(c.nodes[3], "coatcheck_alarm",
                                  alarm="clock_skew"), 30, "the odd one out")
        for node in c.nodes.values():
            set_clock(node, "+1h")
        c.set("k", b"v")
        for node in c.nodes.values():
            set_clock(node, "+0")
        wait_on(c, c.nodes[c.wait_home(1)], "group_clock_ahead", "s ahead")
        wait_off(c.nodes[1], "clock_skew")


@test(full=True)
def lasting_overload_names_its_user():
    """Breaks if a herd of long reads raises no alarm, or if the alarm names a
    user whose clients only block or send cheap requests, or never clears."""
    with Cluster(nodes=1, groups=2, options=["--threads", "2"],
                 secure=False) as c, contextlib.ExitStack() as stack:
        node = c.nodes[1]

        def log_in(user):
            r = stack.enter_context(contextlib.closing(
                Resp(node.redis_port, seconds=300)))
            wait_until(lambda: r.ask("AUTH", user, "sesame") == "OK", 30, user)
            return r

        def detail():
            return "".join(a["detail"] for a in c.status()["nodes"][0].get(
                "alarms", []) if a["name"] == "overloaded")

        for user in "admin", "report", "shop":
            done = c.cli("user", "add", user, "--role", "admin",
                         "--new-password-file", "-", stdin=b"sesame")
            expect(done.code == 0, done.err)
            c.prefix = ["env", "COATCHECK_CA=", "COATCHECK_USER=admin",
                        "COATCHECK_PASSWORD=sesame"]
        shop, *blocked = (log_in("shop") for _ in range(200))
        for _ in range(5):
            shop.ask("RPUSH", "list", *range(20_000))
        herd = [log_in("report") for _ in range(20)]
        look = encode(("LPOS", "list", "coat"))
        for r in herd:
            r.socket.sendall(look * 100)
        give_up = time.monotonic() + 120
        while not metric(node, "coatcheck_alarm", alarm="overloaded"):
            expect(time.monotonic() < give_up, "no alarm")
            for r in blocked:
                r.send("BLPOP", "empty", 1)
            for r in herd * 80:
                expect(r.read() is None, "LPOS has failed")
                r.socket.sendall(look)
            expect(shop.ask("GET", "coat") is None and
                   all(r.read() is None for r in blocked), "shop has failed")
        expect(re.fullmatch(
            r"reads wait up to [\d.]+ s for their turn; busiest on this node: "
            r"user report \(\d+%\)", detail()), detail())
        for r in herd:
            r.close()
        wait_off(node, "overloaded")
