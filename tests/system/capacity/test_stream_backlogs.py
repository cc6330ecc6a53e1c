"""test_stream_backlogs.py - consumers whose backlog exceeds one reply."""
from cluster import Cluster, Failure
from harness import test
from membership.test_collections_life import all_done
from redis_api.test_long_members import far_from_a
from redis_api.test_many_queues import same
from resp import Error, Resp

KEY = "{a}jobs"
ACROSS = "redis.call('INCR', KEYS[2]) return redis.call(unpack(ARGV))"
# Errors that a timeout or an election can cause on a busy machine.
TRANSIENT = "LOADING", "TRYAGAIN", "UNKNOWN", "ERR Script ended after"


class Interrupted(Failure):
    """A command got a transient error."""


class Consumer(Resp):
    def read(self):
        reply = super().read()
        if isinstance(reply, Error) and reply.startswith(TRANSIENT):
            raise Interrupted(reply)
        return reply


def run_cases(nodes, check, cases, retries=4):
    """Runs `check` for each case. After a transient error, the case starts
    over in a new cluster, where no write of unknown outcome can disturb it."""
    while cases:
        with Cluster(nodes, 2) as c:
            c.wait_homes()
            r = Consumer(c.nodes[1].redis_port, seconds=240)
            far = far_from_a(c, "far")
            try:
                while cases:
                    check(r, far, *cases[0])
                    cases = cases[1:]
            except Interrupted as error:
                if not retries:
                    raise
                retries -= 1
                print(f"    {cases[0]}: {error}")


def fill(r, n, size):
    """Add entries that are pending for ann, and return their IDs."""
    ids = [b"%d-0" % i for i in range(1, n + 1)]
    r.ask("DEL", KEY)
    r.ask("XGROUP", "CREATE", KEY, "g", 0, "MKSTREAM")
    all_done(r, [["XADD", KEY, i, "f", bytes(size)] for i in ids])
    same(r.ask("XCLAIM", KEY, "g", "ann", 0, *ids, "FORCE", "JUSTID"), ids)
    return ids


def ids_of(entries):
    same(isinstance(entries, list) or entries, True)
    return [entry[0] for entry in entries]


def owned(r, name):
    return ids_of(r.ask("XPENDING", KEY, "g", "-", "+", 1 << 20, name))


def check_claims(r, ids, *prefix):
    cursor, claimed = "-", []
    while cursor != b"0-0":
        got = r.ask(*prefix, "XAUTOCLAIM", KEY, "g", "bob", 0, cursor, "COUNT",
                    len(ids))
        same(isinstance(got, list) or got, True)
        cursor, claimed = got[0], claimed + ids_of(got[1])
        same(owned(r, "bob"), claimed)
    same(claimed, ids)
    claimed = []
    while claimed != ids:
        claimed += ids_of(r.ask(*prefix, "XCLAIM", KEY, "g", "ann", 0,
                                *ids[len(claimed):]))
        same(owned(r, "ann"), claimed)


def check_reads(r, ids, other):
    read = [0]
    while read[1:] != ids:
        got = r.ask("XREAD", "STREAMS", KEY, other, read[-1], 0)
        same(ids_of(got), [KEY.encode()])
        read += ids_of(got[0][1])


@test(full=True, alone="on a busy machine, its scripts exceed their 5 seconds")
def a_large_backlog_is_claimed_and_read_in_parts():
    """Breaks if a consumer fails forever above 16 MiB, skips an entry, or owns
    one that it was not sent."""
    def check(r, far, n, size):
        ids = fill(r, n, size)
        check_claims(r, ids)
        check_claims(r, ids, "EVAL", ACROSS, 2, KEY, far)
        r.ask("DEL", far)
        check_reads(r, ids, far)

    run_cases(3, check, [(100, 200000), (5000, 4000)])


@test(full=True)
def a_script_across_groups_pops_more_than_one_reply_holds():
    """Breaks if the script commits, but the replicas drop its pop."""
    jobs = [bytes([i]) * 1000000 for i in range(20)]

    def check(r, far, *pop):
        all_done(r, [["RPUSH", KEY, job] for job in jobs])
        got = r.ask("EVAL", ACROSS, 2, KEY, far, *pop)
        same(got if pop[0] == "LPOP" else got[1], jobs[:19])
        same(r.ask("LLEN", KEY), 1)
        same(r.ask("LPOP", KEY), jobs[19])

    run_cases(1, check, [("LPOP", KEY, 19),
                         ("LMPOP", 2, "none", KEY, "LEFT", "COUNT", 19)])
