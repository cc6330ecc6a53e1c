"""test_many_queues.py - blocking commands with thousands of keys."""
import random
import threading

from cluster import Cluster, expect, wait_until
from harness import shared_cluster, test
from membership.test_collections_life import all_done, redis_at
from membership.test_moves import ask
from redis_api.test_redis_blocking import blocked
from resp import Error, Resp

MOST = 16384
READ_GROUP = "XREADGROUP", "GROUP", "g", "ann", "COUNT", 1, "BLOCK"


def names(prefix, n):
    return [f"{prefix}:{i}".encode() for i in range(n)]


def same(got, wanted):
    expect(got == wanted, f"{got!r:.300} instead of {wanted!r:.300}")


def fails(got, text):
    expect(isinstance(got, Error) and text in got, f"{got!r:.300}")


def waiting(c, *command, node=1):
    # Sends a blocking command, and returns its connection once it blocks. The
    # node periodically registers the wait again, which would hide a lost
    # registration, so the socket is set to time out before that.
    r = Resp(c.nodes[node].redis_port, seconds=45)
    other, client = redis_at(c, node), r.ask("CLIENT", "ID")
    r.send(*command)
    wait_until(lambda: b"flags=b" in other.ask("CLIENT", "LIST", "ID", client),
               60, "it waits")
    other.close()
    return r


def check_pops(c, n):
    r, keys = redis_at(c, 2), names(f"queue{n}", n)
    some = [keys[i] for i in sorted(random.Random(n).sample(range(n), 5))]
    for push, pop in ((["RPUSH", "job"], ["BRPOP", *keys, 0]),
                      (["RPUSH", "job"], ["BLMPOP", 0, n, *keys, "LEFT"]),
                      (["ZADD", 1, "job"], ["BZPOPMIN", *keys, 0]),
                      (["ZADD", 1, "job"],
                       ["BZMPOP", 0, n, *keys, "MAX", "COUNT", 2])):
        all_done(r, [[push[0], key, *push[1:]] for key in some])
        same([r.ask(*pop)[0] for _ in some], some)
        worker = waiting(c, *pop)
        r.ask(push[0], keys[-1], *push[1:])
        same(worker.read()[0], keys[-1])
        worker.close()
    same(r.ask("BLPOP", *keys, 0.01), None)
    fails(r.ask("BLMPOP", 0, n, *keys, "UP"), "syntax")
    r.ask("SET", keys[-1], "text")
    fails(r.ask("BLPOP", *keys, 0), "WRONGTYPE")
    r.ask("DEL", keys[-1])
    r.close()


def check_streams(c, n):
    r, keys = redis_at(c, 2), names(f"stream{n}", n)
    some, new = keys[::n // 9], [">"] * n

    def entries(streams, entry):
        return [[key, [[entry, [b"f", b"v"]]]] for key in streams]

    all_done(r, [["XGROUP", "CREATE", k, "g", 0, "MKSTREAM"] for k in keys])
    all_done(r, [["XADD", key, "1-1", "f", "v"] for key in some])
    for command in (["XREAD", "BLOCK", 0, "STREAMS", *keys, *[0] * n],
                    [*READ_GROUP, 0, "STREAMS", *keys, *new]):
        same(r.ask(*command), entries(some, b"1-1"))
    same(len(r.ask(*READ_GROUP, 0, "STREAMS", *keys, *[0] * n)), n)
    readers = [waiting(c, "XREAD", "BLOCK", 0, "STREAMS", *keys, *["$"] * n),
               waiting(c, *READ_GROUP, 0, "STREAMS", *keys, *new)]
    r.ask("XADD", keys[-1], "2-1", "f", "v")
    for reader in readers:
        same(reader.read(), entries(keys[-1:], b"2-1"))
        reader.close()
    r.ask("DEL", keys[7])
    fails(r.ask(*READ_GROUP, 0, "STREAMS", *keys, *new), "NOGROUP")
    r.ask("DEL", *keys)
    r.close()


@test
def blocking_commands_take_hundreds_of_keys():
    """Breaks if a worker with many queues is refused, misses a job or an error,
    or prefers a later key."""
    check_pops(shared_cluster(), 700)
    check_streams(shared_cluster(), 300)


@test
def an_impossible_name_does_not_spoil_its_batch():
    """Breaks if an empty or overlong key makes the leader refuse the wait for
    BLPOP's other keys."""
    c = shared_cluster()
    r, keys = redis_at(c), names("beside", 300)
    for key in keys[:12]:
        worker = waiting(c, "BLPOP", "", *keys, "k" * 70000, 0)
        r.ask("RPUSH", key, "job")
        same(worker.read(), [key, b"job"])
        worker.close()
    r.close()


@test(full=True)
def blocking_commands_take_16384_keys():
    """Breaks if some other limit is reached before 16,384 keys."""
    with Cluster() as c:
        check_pops(c, MOST)
        check_streams(c, MOST)
        fails(redis_at(c).ask("BLPOP", *names("q", MOST + 1), 0), "16384 keys")


@test(full=True)
def an_earlier_key_wins_while_jobs_arrive():
    """Breaks if BLPOP misses a push to a key that it has already checked."""
    keys, rounds = names("q", 2800), 150
    with Cluster() as c:
        producer, worker = redis_at(c, 2), redis_at(c)
        for i in range(rounds):
            worker.send("BLPOP", *keys, 0)
            for key in keys[i], keys[-1 - i]:
                producer.ask("RPUSH", key, "job")
            same(worker.read()[0], keys[i])
            producer.ask("DEL", keys[-1 - i])


@test(full=True)
def waits_for_many_keys_follow_leaders_and_slots():
    """Breaks if a wait for many keys is lost with its leader, or is not split
    between the groups after some of its slots have moved."""
    keys = names("q", 2800)
    with Cluster(groups=3, options=("--threads", "2")) as c:
        r, taken = redis_at(c), []
        workers = [waiting(c, "BLPOP", *keys, 0) for _ in range(18)]
        for w in workers:
            threading.Thread(target=lambda w=w: taken.append(w.read()[0]),
                             daemon=True).start()

        def serve_six():
            for key in keys[len(taken):len(taken) + 6]:
                same(r.ask("RPUSH", key, "job"), 1)
                wait_until(lambda: key in taken, 30, f"{key} is served")

        for number, asleep in (2, False), (3, True):
            with c.without(number, asleep):
                serve_six()
        ask(c, "move", "slots", "0-2500", "--to", "2", "--wait=3m")
        serve_six()
        same(blocked(r), 0)


@test(full=True)
def workers_without_room_to_wait_poll():
    """Breaks if a worker misses a job because the leader's wait table is
    full."""
    with Cluster(1, 1) as c:
        lists = [names(f"{i}{'q' * 300}", MOST) for i in range(5)]
        workers = [waiting(c, "BLPOP", *keys, 0) for keys in lists]
        r = redis_at(c)
        for keys, worker in reversed(list(zip(lists, workers))):
            r.ask("RPUSH", keys[-1], "job")
            same(worker.read(), [keys[-1], b"job"])
