"""test_http_listing.py - scans with a delimiter, a type or a budget."""
import itertools
import json
import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from urllib.parse import urlencode

from cluster import Cluster, wait_until
from harness import test
from http_api.test_http_keys import bytes_of, refused, same, scan
from http_client import API, Http, basic
from resp import Resp
from security.test_users import add, done, guarded, log_in


def words(longest):
    return [bytes(word) for n in range(1, longest + 1)
            for word in itertools.product(b"\0:a\xff", repeat=n)]


def write(c, commands):
    with closing(Resp(c.nodes[1].redis_port)) as r:
        for at in range(0, len(commands), 1000):
            r.pipeline(commands[at:at + 1000])


def fill(c, longest):
    """Stores binary keys, and returns the type of each."""
    rng = random.Random(1)
    keys = {key: "set" if rng.random() < 0.05 else "string"
            for key in words(longest) if rng.random() < 0.8}
    write(c, [("SADD" if kind == "set" else "SET", key, 1)
              for key, kind in keys.items()])
    return keys


def listed(h, **query):
    """Follows the cursors. Returns (name, is a prefix) for each entry."""
    found = []
    while query.get("cursor", True):
        entries, last = scan(h, urlencode(query))
        found += [(bytes_of(e, "key"), False) if "type" in e
                  else (bytes_of(e, "prefix"), True) for e in entries]
        query["cursor"] = last["cursor"]
    return found


def compare(h, keys, seeds):
    """Compares random listings with a model."""
    for rng in map(random.Random, seeds):
        prefix = rng.choice([b"", b"", *words(1), b"a\xff"])
        delimiter = rng.choice(words(rng.choice((1, 2))))
        optional = {"type": "set", "match": b"*a", "reverse": 1, "budget_ms": 1,
                    "limit": rng.choice((1, 7)) + len(keys) // 1000 * 50,
                    "begin": rng.choice(words(3)), "end": rng.choice(words(3))}
        q = {k: v for k, v in optional.items() if rng.random() < 0.35}
        model = set()
        for key, kind in keys.items():
            if (key.startswith(prefix) and q.get("type", kind) == kind
                    and key.endswith(q.get("match", b"*")[1:])
                    and q.get("begin", b"") <= key < q.get("end", key + b"a")):
                head, found, _ = key[len(prefix):].partition(delimiter)
                model.add((prefix + head + found, bool(found)))
        q.update(prefix=prefix, delimiter=delimiter)
        same((q, listed(h, **q)), (q, sorted(model, reverse="reverse" in q)))


@test
def listings_of_binary_keys_match_a_model():
    """Breaks if a seek or a cursor skips or repeats a key or a prefix."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        compare(h, fill(c, 4), range(60))
        cursor = scan(h, "delimiter=:&limit=1")[1]["cursor"]
        for query in ("", "delimiter=a", "delimiter=:&type=set"):
            refused(h.request("GET", f"/v1/kv?{query}&cursor={cursor}"),
                    400, "BAD_CURSOR")
        for query in ("type=prefix", "delimiter=" + "x" * 65):
            refused(h.request("GET", "/v1/kv?" + query), 400, "INVALID")


@test
def a_listing_describes_live_keys():
    """Breaks if a length or value is wrong, or an expired key is listed."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h:
        large = "v" * 300000
        write(c, [("SET", "gone:1", 1, "PX", 1), ("SET", "d:1", large),
                  ("HSET", "h", 1, 2), ("RPUSH", "l", *range(3000)),
                  ("SET", "v", large), ("XADD", "x", "*", 1, 2),
                  ("ZADD", "z", *range(4000))])
        wait_until(lambda: c.get("gone:1") is None, 10, "the key expires")
        prefix, *entries = scan(h, "delimiter=:")[0]
        same(prefix, {"prefix": "d:"})
        same([e.get("length", e.get("value")) for e in entries],
             [1, 3000, large, None, 2000])
        same(done(c, "scan", "--delimiter", ":", "--to", "l").text.splitlines(),
             ["d:\t\t(prefix)", "h\t\t(hash)"])
        same(json.loads(done(c, "-o", "json", "scan", "--delimiter", ":",
                             "--type", "string", "--to", "v").text), prefix)


@test(plain="it creates its own users")
def a_listing_stays_within_the_readable_prefix():
    """Breaks if other names leak, or a cursor leaves the user's range."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("anna", "sesame")) as h:
        done(c, "role", "add", "some", "--read", "default/a:")
        add(c, "anna", "some")
        for key in ("a", "a:1:x", "a:2:x", "b:1"):
            c.set(key, b"1")
        for reverse in (0, 1):
            how = {"delimiter": ":", "limit": 1, "reverse": reverse}
            same(sorted(listed(h, prefix="a:", **how)),
                 [(b"a:1:", True), (b"a:2:", True)])
            same(listed(h, match="a:*", **how), [(b"a:", True)])
        refused(h.request("GET", "/v1/kv?delimiter=:"), 403, "DENIED")
        command = ("scan", "--delimiter", ":", "--from", "a:", "--to", "a;")
        log_in(c, "anna")
        cursor = done(c, *command, "--show-cursor").err.split()[-1]
        same(done(c, *command, "--cursor", cursor).text, "")


@test(full=True)
def listings_are_right_while_slots_move():
    """Breaks if a slot move hides or repeats a prefix."""
    with Cluster(nodes=1, groups=2, options=API) as c, Http(c.nodes[1]) as h, \
            ThreadPoolExecutor(1) as pool:
        keys = fill(c, 6)
        moving = pool.submit(done, c, "group", "add", "2", "--wait")
        for seed in itertools.count():
            compare(h, keys, [seed])
            if moving.done():
                break
        moving.result()
        compare(h, keys, range(20))
