"""test_http_ranges.py - deleting a prefix or a range over HTTP."""
from contextlib import closing

from cluster import Cluster, expect, wait_until
from harness import test
from http_api.test_http_keys import ask, refused, same, scan
from http_api.test_http_listing import write
from http_client import API, Http, basic
from resp import Resp
from security.test_users import add, done, guarded


def delete(h, query, headers=None):
    return h.request("DELETE", "/v1/kv?" + query, None, headers)


def keys(h):
    return [entry["key"] for entry in scan(h, "keys_only=1")[0]]


@test
def only_the_selected_keys_are_deleted():
    """Breaks if a slip deletes keys, or a selection deletes other ones."""
    names = ["a:1", "a:2", "b:1", "b:2", "c:1", "c:2", "d"]
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        write(c, [("SET", name, 1) for name in names])
        for slip in ("", "prefix", "prefix=", "match=", "match=*", "match=**",
                     "begin=a", "end=z", "begin=&end=z", "match=*&begin=a",
                     "prefix=a:&end=", "prefix=a:&begin=2", "prefx=a", "all=0",
                     "all=", "all=1&prefix=", "all=1&prefix=a", "match=[",
                     "prefix=a&dry_run=", "prefix=a&keyspace=",
                     "prefix=a&limit=1"):
            refused(delete(h, slip), 400, "INVALID")
        refused(delete(h, "prefix=a", {"If-Match": "*"}), 400, "INVALID")
        refused(delete(h, "prefix=a&keyspace=no"), 404, "NO_KEYSPACE")
        same(delete(h, "all=1&dry_run=1").json(), {"would_delete": 7})
        same(keys(h), names)
        same(delete(h, "prefix=a:").json(), {"deleted": 2})
        same(delete(h, "begin=b:2&end=c:2").json(), {"deleted": 2})
        same(delete(h, "match=*:2").json(), {"deleted": 1})
        same(keys(h), ["b:1", "d"])
        done(c, "keyspace", "create", "other")
        ask(h, "PUT", "d?keyspace=other", 204)
        same(delete(h, "all=true&keyspace=other").json(), {"deleted": 1})
        same(delete(h, "all=true").json(), {"deleted": 2})


@test(ci=True, plain="it creates its own users")
def a_denied_delete_says_how_far_it_came():
    """Breaks if rights are ignored, or a partial result looks like none."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("anna", "sesame")) as h:
        done(c, "role", "add", "some", "--read", "default/a",
             "--write", "default/a:")
        add(c, "anna", "some")
        for key in ("a:1", "a:2", "az", "b"):
            c.set(key, b"1")
        refused(delete(h, "all=1"), 403, "DENIED")
        r = delete(h, "prefix=a")
        same((r.status, r.json()["deleted"]), (403, 2))
        same(r.json()["error"]["maybe_executed"], True)
        refused(delete(h, "prefix=a"), 403, "DENIED")
        same([entry["key"] for entry in scan(h, "prefix=a")[0]], ["az"])


@test(ci=True)
def a_delete_stops_when_its_client_leaves():
    """Breaks if an abandoned delete goes on, or keeps its place in the pool."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h, \
            closing(Resp(c.nodes[1].redis_port)) as r:
        write(c, [("SET", f"k{i}", 1) for i in range(30000)])
        for _ in range(5):
            before = r.pipeline([("DBSIZE",)])[0]
            with Http(c.nodes[1]) as gone:
                same(gone.request("GET", "/livez").status, 200)
                gone.conn.request("DELETE", "/v1/kv?prefix=k",
                                  headers={"Authorization": gone.auth})
                while r.pipeline([("DBSIZE",)])[0] == before:
                    pass
        left = delete(h, "prefix=k&dry_run=1").json()["would_delete"]
        expect(left > 0, "abandoned requests have deleted all keys")
        expect(delete(h, "prefix=k").json()["deleted"] > 0, "nothing was left")
        wait_until(lambda: not keys(h), 30, "all keys are gone")
