"""test_stranded.py - clients of a node that is cut off move on, and a long
outage loses no job that was taken."""
import contextlib
import re
import time

import certificates
from cluster import Cluster, expect, program, wait_until
from harness import test
from http_client import API, Http, read_failed
from namespaces import NetCluster
from native_api.test_commands import Client, running
from native_api.test_watch import Watch
from resp import Resp

CLOSED = "closed"
NOTIFICATIONS = ("PSUBSCRIBE", "__keyevent@0__:*")


def redis(c, n, *command):
    r = Resp(c.nodes[n].redis_port, c.nodes[n].host, 120, over=c.socket())
    if command:
        r.send(*command)
    return r


def subscriber(c, n, *command):
    r = redis(c, n)
    expect(r.ask(*command)[2] == 1, "it is subscribed")
    return r


def reply_of(r):
    """Returns the next reply, or CLOSED."""
    with contextlib.suppress(ConnectionError):
        return r.read()
    return CLOSED


def is_closed(r):
    return reply_of(r) is CLOSED


def http_open(c, n, method, path):
    node = c.nodes[n]
    h = Http(node)
    h.conn.sock = certificates.connect(node.host, node.http_port, 120,
                                       over=c.socket())
    return h.open(method, path)


def http_watch(c, n, query):
    return http_open(c, n, "GET", "/v1/watch?" + query)


def events(response, until=None):
    """Returns the names of the events and the last id."""
    names, last_id = [], None
    for line in response:
        field, _, value = line.decode().strip().partition(": ")
        if field == "event":
            names.append(value)
            expect(len(names) < 12, f"the stream goes on: {names}")
        elif field == "id":
            last_id = value
            if names[-1] == until:
                break
    return names, last_id


@test(ci=True)
def watchers_leave_a_leader_that_is_cut_off():
    """Breaks if a watch or a subscription looks alive there, if
    one can start there, if the election ends one elsewhere, or if a change is
    missed or repeated on the way."""
    with NetCluster(groups=1, options=API) as c:
        cut = c.wait_home(1)
        other = cut % 3 + 1
        redis(c, other).ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        cli = Watch(c, "--oldest")
        stream, spared = [http_watch(c, n, "prefix=k") for n in (cut, other)]
        waiting = [subscriber(c, cut, *NOTIFICATIONS),
                   subscriber(c, cut, "SUBSCRIBE", "news")]
        messages = http_open(c, cut, "POST", "/redis/subscribe/news")
        listener = subscriber(c, other, *NOTIFICATIONS)
        c.isolate(cut)
        wait_until(lambda: c.cli("set", "k", "1").code == 0, 60, "a write")
        names, cursor = events(stream)
        expect(names[-1] == "failure" and "put" not in names, names)
        expect(all(map(is_closed, waiting)), "a Redis client got a reply")
        expect(b"subscribe,news" in read_failed(messages), "the stream ends")
        refused = http_open(c, cut, "POST", "/redis/subscribe/news")
        expect(refused.status >= 500, f"{refused.status} {refused.read()}")
        for command in NOTIFICATIONS, ("SUBSCRIBE", "news"):
            expect(is_closed(redis(c, cut, *command)), f"{command} succeeds")
        for query in "", "&cursor=" + cursor:
            refused = http_watch(c, cut, "timeout_ms=300&prefix=k" + query)
            expect(refused.status == 503, f"{query}: {refused.status}")
        for moved in spared, http_watch(c, other, "prefix=k&cursor=" + cursor):
            expect(events(moved, "put")[0][-1] == "put", "the change")
        expect(listener.read()[3] == b"k", "the notification")
        wait_until(lambda: cli.take() and "k" in cli.state, 30, "the CLI moves")
        cli.process.kill()
        cli.process.wait()
        c.heal()
        wait_until(lambda: not is_closed(redis(c, cut, "SUBSCRIBE", "news")),
                   60, "it takes subscribers again")


@test(full=True)
def a_lost_group_ends_only_the_watches_that_need_it():
    """Breaks if a watch looks alive as long as any group is, or if the other
    groups' clients are disconnected too."""
    with Cluster(nodes=3, groups=3, replicas=1, options=API) as c:
        here = c.wait_leader(0)
        gone = next(n for n in map(c.wait_leader, (1, 2, 3)) if n != here)
        redis(c, here).ask("CONFIG", "SET", "notify-keyspace-events", "E$")
        stream = http_watch(c, here, "prefix=k")
        notified = subscriber(c, here, *NOTIFICATIONS)
        listener = subscriber(c, here, "SUBSCRIBE", "news")
        cli = Watch(c, "--oldest")
        c.set("k", b"1")
        wait_until(cli.take, 30, "the CLI watches")
        c.nodes[gone].kill()
        expect(events(stream)[0][-1] == "failure", "the stream ends")
        expect(is_closed(notified) or is_closed(notified), "it is notified")
        redis(c, here).ask("PUBLISH", "news", "1")
        expect(listener.read()[2] == b"1", "the message")
        expect(cli.process.wait(120) == 3 and "cursor: " in cli.said() and
               "no leader of group" in cli.said(), cli.said())


@test(full=True)
def pops_outlast_a_lost_majority():
    """Breaks if a pop that is in the leader's log is given up, with the
    ordinary limits of a request (10 s) or of its session (40 s)."""
    with Cluster(groups=1) as c, contextlib.ExitStack() as stack:
        leader = c.wait_home(1)
        others = [node for n, node in c.nodes.items() if n != leader]
        workers = [redis(c, leader) for _ in range(2)]
        programs = [Client(stack.enter_context(running(
            program("old_client"), c.endpoints, "5000"))) for _ in range(2)]
        workers[0].ask("RPUSH", "jobs", *"12345")
        for p in programs:
            wait_until(lambda: p.ask("LLEN jobs") == "5", 30, "it connects")
        for node in others:
            node.pause()
        for worker, p, pop in zip(workers, programs,
                                  ("LPOP jobs", "BLPOP jobs 1")):
            worker.send(*pop.split())
            p.send(pop)
        time.sleep(45)
        for node in others:
            node.resume()
        replies = [reply_of(worker) for worker in workers]
        replies += [p.read() for p in programs]
        c.wait_healthy()
        left = redis(c, leader).ask("LRANGE", "jobs", 0, -1)
        jobs = re.findall(r"\b\d\b", f"{replies} {left}")
        expect(sorted(jobs) == list("12345"), f"{replies} {left}")
