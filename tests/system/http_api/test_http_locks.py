"""test_http_locks.py - locks over HTTP, beside those of the command line."""
from cluster import Cluster, expect
from harness import test
from http_client import API, Http, basic
from security.test_users import add, done, guarded

LOCK = "/v1/locks/l?ttl_ms=900000"


def refused(r, status, code):
    expect((r.status, r.json()["error"]["code"]) == (status, code), r)


def begin_wait(h, owner):
    """Sends a request that waits for the lock, and leaves it unanswered."""
    h.request("GET", "/v1/kv/l")  # connects
    h.conn.request("POST", f"{LOCK}&wait_ms=600000&owner={owner}",
                   headers={"Authorization": h.auth})


@test
def an_http_lock_is_handed_over_and_fences():
    """Breaks if a waiter that has disconnected gets the lock, if a former
    holder can renew, release or write, or if bad requests are accepted."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h, \
            Http(c.nodes[1]) as waiter:
        old = h.request("POST", LOCK).json()["token"]
        refused(h.request("POST", LOCK + "&wait_ms=20"), 409, "NOT_MET")
        with Http(c.nodes[1]) as gone:
            begin_wait(gone, "gone")
            refused(h.request("POST", LOCK), 409, "NOT_MET")
        begin_wait(waiter, "next")
        expect(h.request("PUT", f"{LOCK}&token={old}").status == 204, "renew")
        expect(h.request("DELETE", f"/v1/locks/l?token={old}").status == 204,
               "release")
        expect(waiter.conn.getresponse().status == 200, "no handover")
        r = h.request("GET", "/v1/kv/l")
        new = r.headers["ETag"][1:-1]
        expect(r.body == b"next" and int(new) > int(old), r)
        refused(h.request("PUT", f"{LOCK}&token={old}"), 412, "NOT_MET")
        refused(h.request("DELETE", f"/v1/locks/l?token={old}"), 412, "NOT_MET")
        expect(h.request("PUT", f"/v1/kv/a?fence={new}", b"1").status == 204,
               "the holder cannot write")
        for headers in None, {"Idempotency-Key": "k"}:
            refused(h.request("PUT", f"/v1/kv/a?fence={old}", b"2", headers),
                    409, "FENCED")
        for request in (("POST", "/v1/locks/l"), ("PUT", LOCK),
                        ("POST", "/v1/locks/l?ttl_ms=9"), ("POST", LOCK, b"x")):
            refused(h.request(*request), 400, "INVALID")
        refused(h.request("POST", "/v1/locks/?ttl_ms=10"), 400, "KEY_EMPTY")


@test(ci=True)
def a_stopping_node_refuses_its_lock_waits():
    """Breaks if the node waits for them, and then answers UNKNOWN."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h, \
            Http(c.nodes[1]) as waiter:
        h.request("POST", LOCK)
        begin_wait(waiter, "next")
        refused(h.request("POST", LOCK + "&wait_ms=20"), 409, "NOT_MET")
        c.nodes[1].stop()
        status = waiter.conn.getresponse().status
        expect(status == 503, status)


@test(ci=True)
def an_http_lock_needs_rights_on_its_key():
    """Breaks if a user cannot wait for its own lock, or can take another."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("anna", "sesame")) as h:
        done(c, "role", "add", "some", "--write", "default/l")
        add(c, "anna", "some")
        for _ in range(2):  # the second waits for the first to expire
            r = h.request("POST", "/v1/locks/l?ttl_ms=500&wait_ms=600000")
            expect(r.status == 200, r)
        refused(h.request("POST", "/v1/locks/other?ttl_ms=500&wait_ms=600000"),
                403, "DENIED")
