"""test_http_stale.py - stale reads over HTTP."""
from cluster import Cluster, wait_until
from harness import test
from http_api.test_http_keys import ask, refused, same, scan
from http_client import API, Http


@test(ci=True)
def stale_reads_use_the_replicas_on_all_loops_of_a_node():
    """Breaks if a stale read needs the leader, as it would if only the replicas
    on the HTTP frontend's own loop served it."""
    keys = [f"k{i}" for i in range(20)]
    with Cluster(groups=4, options=(*API, "--threads", "3")) as c, \
            Http(c.nodes[1]) as h:
        for key in keys:
            ask(h, "PUT", key, 204, b"v")
        same(h.request("PUT", "/v1/json/d", b"[1]").status, 204)
        wait_until(lambda: len(scan(h, "stale=1")[0]) == len(keys) + 1, 30,
                   "the node's replicas have all keys")
        c.nodes[2].kill()
        c.nodes[3].kill()
        refused(h.request("PUT", "/v1/kv/k0?stale=1"), 400, "INVALID")
        ask(h, "GET", "k0?timeout_ms=200", 503)
        for key in keys:
            same(ask(h, "GET", key + "?stale=1", 200).body, b"v")
        same(h.request("GET", "/v1/json/d?stale=true").body, b"[1]")
        same(len(scan(h, "stale=1&prefix=k")[0]), len(keys))
