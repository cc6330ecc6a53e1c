"""test_redirect.py - MOVED at the cluster port."""
import itertools

from cluster import Cluster, expect, wait_until
from harness import test
from membership.test_nodes import add, blank
from resp import Error, Resp


@test(full=True)
def a_running_client_is_redirected_to_a_new_node():
    """Breaks if a client never hears of a new node, if a redirected write is
    executed too, or if redirects to a dead node go on."""
    with Cluster(groups=8) as c:
        old, numbers = Resp(c.nodes[1].cluster_port), itertools.count()
        new = c.nodes[4] = blank(c).start().wait_ready()
        add(c, new, "--wait")

        def redirected():
            key = f"k{next(numbers)}"
            got = old.ask("INCR", key)
            return str(got).endswith(f" 127.0.0.1:{new.cluster_port}") and \
                (key, got)
        key, moved = wait_until(redirected, 240, "MOVED names the new node")
        slot = old.ask("CLUSTER", "KEYSLOT", key)
        expect(moved.startswith(f"MOVED {slot} "), moved)
        expect(Resp(new.cluster_port).ask("INCR", key) == 1, "executed once")
        new.kill()
        wait_until(lambda: not isinstance(old.ask("GET", key), Error), 60,
                   "the old node serves the slot")
