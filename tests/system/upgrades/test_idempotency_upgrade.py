"""test_idempotency_upgrade.py - idempotency keys outlast the change of their
protocol at level 11."""
from cluster import Cluster, expect
from harness import test
from history.agents import ask
from http_api.test_http_idempotency import INCREMENTS, insist, send
from http_client import API
from resp import Resp
from upgrades.test_mixed_releases import SEVENTH, build_release, change

WRITES = {**INCREMENTS, "flush": ("POST", "/redis/db/1", ["FLUSHDB"]),
          "json": ("PUT", "/v1/json/json", b"{}")}
TRANSACTION = WRITES.pop("txn")


def first_use(node, prefix):
    replies = {prefix + name: (request, insist([node], prefix + name, *request))
               for name, request in WRITES.items()}
    expect(all(got[0] < 300 for _, got in replies.values()), replies)
    return replies


def repeat(c, used):
    for node in c.nodes.values():
        for key, (request, first) in used.items():
            if key.endswith("flush") and not key.startswith("new"):
                got = send(node, key, *request)
                expect(b"not repeated" in got[1], (key, got))
            else:
                got = insist([node], key, *request)
                expect(got == first, f"{key}: {got}, not {first}")
            got = insist([node], key, "POST", "/v1/kv/other?incr=1")
            expect(got[0] == 422, (key, got))


@test(full=True)
def a_key_from_before_the_upgrade_does_not_run_again():
    """Breaks if the releases disagree at level 10, or if a node forgets the old
    protocol at the upgrade or at a restart."""
    build_release(7)
    with Cluster(nodes=2, groups=2, options=API, start=False) as c:
        c.nodes[1].daemon = SEVENTH
        c.start()
        used = first_use(c.nodes[1], "old") | first_use(c.nodes[2], "mixed")
        repeat(c, used)
        for request in (TRANSACTION, ("DELETE", "/v1/kv?prefix=k"),
                        ("POST", "/redis?fence=1", ["INCR", "kv"])):
            got = send(c.nodes[2], "early", *request)
            expect(got[0] == 400 and b"upgrade" in got[1], got)
        r = Resp(c.nodes[2].redis_port)
        for words in (("COAT.ONCE", "id", "INCR", "kv"), ("COAT.SCAN", "k"),
                      ("COAT.FENCE", 1, "INCR", "kv"),
                      ("COAT.CHANGES", "k", "$")):
            said = r.ask(*words)
            expect("upgrade" in said, (words, said))
        token = r.ask("COAT.LOCK", "l", 900000)
        expect(r.ask("COAT.LOCK", "l", 900000, "WAIT", 20) is None and
               r.ask("COAT.RENEW", "l", token, 900000) == 1 and
               r.ask("COAT.UNLOCK", "l", token) == 1, token)
        change(c, 1, "coatcheckd")
        ask(c, "upgrade")
        used |= first_use(c.nodes[1], "new")
        change(c, 2, "coatcheckd")
        repeat(c, used)
        for name in INCREMENTS.keys() - {"txn"}:
            expect(c.get(name) == b"3", name)
