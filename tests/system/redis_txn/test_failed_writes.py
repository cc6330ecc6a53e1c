"""test_failed_writes.py - on an ordered connection, the writes that are
pipelined after a failed write are refused."""
from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http
from redis_txn.pipeline_history import has_failed
from redis_txn.test_pipeline_order import INCREMENTS, choose_outage, insist
from resp import encode
from spread import Placement, connect

REFUSED = "LOADING not executed: an earlier write of this pipeline failed"


def send(node, commands):
    r = connect(node, 0)
    r.socket.sendall(b"".join(map(encode, commands)))
    return r


def leaves_no_gap(leaderless):
    with Cluster(nodes=5, groups=10, options=API) as c:
        lost, down, kept = choose_outage(c)
        job, queue, other = (Placement(c).key_in(*x) for x in (
            (lost, "job"), (kept, "queue"), (kept, "other")))
        for number in down:
            c.nodes[number].kill()
        node = next(n for n in c.nodes.values() if n.number not in down)
        insist(connect(node, 0), 0, "SET", other, 1)
        if leaderless:
            wait_until(lambda: not c.leader_of(lost), 30, "it steps down")

        # The large value keeps the last writes unread in the socket.
        later = [[("SET", queue, "x" * 560_000)], [("PUBLISH", "news", 1)],
                 *(increment(queue) for increment in INCREMENTS * 100)]
        writers = [(send(node, sum(later, first(job))), first(job))
                   for first in INCREMENTS]
        unfinished = send(node, [("INCR", job), ("MULTI",), ("INCR", queue)])
        reader = send(node, [("GET", job), ("SET", other, 2)])
        with Http(node) as h:
            got = h.request("POST", "/redis/pipeline", [
                ["INCR", job], ["INCR", queue]]).json()
        expect(got[1] == {"error": REFUSED.replace("LOADING", "CLUSTERDOWN")},
               got)
        for r, first in writers:
            failed, *rest = ([r.read() for _ in commands][-1]
                             for commands in (first, *later))
            expect(has_failed(failed), failed)
            expect(set(map(str, rest)) == {REFUSED}, f"{first}: {rest[-3:]}")
            expect(r.ask("SET", other, 3) != REFUSED, "a write sent afterward")
        got = [unfinished.read() for _ in range(3)]
        expect(unfinished.ask("EXEC") == REFUSED, f"a late EXEC after {got}")
        expect(has_failed(reader.read()) and reader.read() != REFUSED,
               "a failed read holds back a write")
        expect(insist(reader, 0, "EXISTS", queue) == 0, "a write was executed")


@test(ci=True)
def writes_after_a_failed_write_are_refused():
    """Breaks if a job's ID is queued although storing the job has failed."""
    leaves_no_gap(leaderless=True)


@test(full=True)
def writes_after_an_unknown_write_are_refused():
    """Breaks if they only wait until the first write has been canceled."""
    leaves_no_gap(leaderless=False)
