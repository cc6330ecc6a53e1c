"""test_kept_replies.py - the replies under IDs go wherever the data goes."""
import os

from backups.test_restore import restored
from cluster import Cluster, expect
from harness import test
from history.agents import ask
from resp import Resp

SMALL = [("COAT.ONCE", f"id{i}", "INCR", "n") for i in range(40)]
LARGE = [("COAT.ONCE", f"{{{tag}}}", "GETDEL", f"{{{tag}}}large")
         for tag in "ab"]  # one slot stays, and the other moves


def repeats(c, first, when):
    r = Resp(c.nodes[1].redis_port)
    expect([r.ask(*words) for words in SMALL + LARGE] == first, when)
    expect(r.ask("DBSIZE") == 0, f"a write ran again {when}")


@test(full=True)
def replies_survive_a_flush_a_restart_a_move_and_a_restore():
    """Breaks if a record is lost, or one of the largest size stops a copy."""
    with Cluster(1, 1) as c:
        r, value = Resp(c.nodes[1].redis_port), b"x" * (16 << 20)
        for words in LARGE:
            r.ask("SET", words[-1], value)
        first = [r.ask(*words) for words in SMALL + LARGE]
        expect(first == [*range(1, 41), value, value], "the first replies")
        r.ask("FLUSHALL")
        c.nodes[1].stop()
        c.nodes[1].start().wait_ready()
        repeats(c, first, "after a flush and a restart")
        ask(c, "group", "add", "1", "--wait")
        repeats(c, first, "after a move")
        path = os.path.join(c.folder, "backup")
        ask(c, "backup", path)
        with restored(path) as other:
            repeats(other, first, "after a restore")
