"""test_short_scans.py - short scans need one group, no worker and one chunk."""
import itertools
import re
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, expect
from harness import test
from http_api.test_http_keys import bytes_of, refused, same, scan
from http_api.test_http_listing import listed, write
from http_client import API, Http, basic
from membership.test_moves import ask
from resp import Resp
from scrape import metric
from security.test_users import add, done, guarded, redis_as

KEYS = [f"ts:{{{tag}}}:{i:02}".encode() for tag in ("a", "b", "c", "")
        for i in range(20)]
FILL = [("SET", key, 1) for key in KEYS]
TAGGED = KEYS[:20]


def by_cli(c, *options):
    return re.findall(rb"^ts:\S+", ask(c, "scan", *options).encode(), re.M)


def by_http(h, **query):
    return [name for name, _ in listed(h, **query)]


def by_redis(connections, count, cursor=0):
    got = []
    for r in itertools.cycle(connections):
        cursor, page = r.ask("SCAN", cursor, "MATCH", "ts:{a}:*",
                             "COUNT", count)
        got += page
        if cursor == b"0":
            return got


@test(ci=True)
def a_scan_within_a_hash_tag_reads_one_group():
    """Breaks if it reads all groups, or if a range that only begins within a
    tag misses the keys of other groups."""
    with Cluster(1, 6, options=API) as c, Http(c.nodes[1]) as h:
        r, other = Resp(c.nodes[1].redis_port), Resp(c.nodes[1].redis_port)
        other.ask("SELECT", 3)
        same((other.ask("KEYS", "ts:{a}*"), by_redis([other], 5)), ([], []))
        r.pipeline(FILL)
        other.pipeline(FILL[5:])
        for i, (way, wanted) in enumerate((
                (lambda: by_cli(c, "--prefix", "ts:{a}"), TAGGED),
                (lambda: by_cli(c, "ts:{a}:?5"), TAGGED[5::10]),
                (lambda: by_cli(c, "--from", "ts:{a}:0", "--to", "ts:{a}:3"),
                 TAGGED),
                (lambda: int(ask(c, "count", "ts:{a}*")), 20),
                (lambda: c.cli("del", "--prefix", "ts:{d}").code < 2, True),
                (lambda: by_http(h, prefix="ts:{a}", reverse=1), TAGGED[::-1]),
                (lambda: by_http(h, prefix="ts:", match="ts:{a}*",
                                 delimiter=":"), [b"ts:{a}:"]),
                (lambda: by_http(h, prefix="ts:{a}", keyspace="db3"),
                 TAGGED[5:]),
                (lambda: other.ask("KEYS", "ts:{a}*"), TAGGED[5:]),
                (lambda: r.ask("KEYS", "ts:{a}*"), TAGGED),
                (lambda: by_redis([r], 100), TAGGED))):
            before = metric(c.nodes[1], "coatcheck_reads_total")
            for _ in range(5):
                same((i, way()), (i, wanted))
            reads = metric(c.nodes[1], "coatcheck_reads_total") - before
            expect(5 <= reads < 25, f"way {i}: {reads} reads for five scans")
        same(by_redis([r], 3), TAGGED)
        same(by_cli(c, "--from", "ts:{a}", "--to", "ts:{c}:2"), KEYS[:60])
        same(by_cli(c, "--from", "ts:{a}"), KEYS)
        same(by_cli(c, "--prefix", "ts:{}"), KEYS[60:])
        same(by_cli(c, "ts:{?}:*"), KEYS[:60])
        same(sorted(r.ask("KEYS", "ts:{?}:*")), KEYS[:60])
        ask(c, "del", "--prefix", "ts:{a}")
        same(by_cli(c), KEYS[20:])


@test(ci=True)
def tagged_scans_follow_their_slot_and_respect_rights():
    """Breaks if a cursor stays with a group or node, or if the tag needs a
    right of its own or grants one."""
    with guarded(options=[*API, "--threads=2"]) as c, \
            Http(c.nodes[1], basic("anna", "sesame")) as h, \
            ThreadPoolExecutor(1) as pool:
        done(c, "role", "add", "some", "--read", "default/ts:{a}:")
        add(c, "anna", "some")
        root = redis_as(c.nodes[1], "root")
        root.pipeline(FILL)
        slot = str(root.ask("CLUSTER", "KEYSLOT", "{a}"))
        annas = [redis_as(node, "anna") for node in c.nodes.values()]
        refused(h.request("GET", "/v1/kv?match=ts:%7Ba%7D*"), 403, "DENIED")
        expect("NOPERM" in annas[0].ask("KEYS", "ts:{b}:*"), "another tag")
        for group in "121":
            _, last = scan(h, "prefix=ts:%7Ba%7D:&limit=5")
            cursor, page = root.ask("SCAN", 0, "MATCH", "ts:{a}:*", "COUNT", 5)
            moving = pool.submit(done, c, "move", "slots", slot, "--to", group,
                                 "--wait")
            while not moving.done():
                same(by_http(h, match="ts:{a}:*", limit=7), TAGGED)
                same(annas[1].ask("KEYS", "ts:{a}:*"), TAGGED)
                same(sorted(set(by_redis(annas, 3))), TAGGED)
            moving.result()
            same(by_http(h, prefix="ts:{a}:", cursor=last["cursor"]),
                 TAGGED[5:])
            same(page + by_redis([root], 5, cursor), TAGGED)


@test(ci=True)
def only_short_cached_pages_are_read_on_the_loop():
    """Breaks if a short page needs a worker or a chunk for each record, or if
    the loop reads the disk, many keys, many bytes or a large value."""
    with Cluster(1, 1, options=API, start=False) as c:
        node = c.nodes[1]
        node.daemon = "coatcheckd_failpoints"
        node.environment = {"COAT_FAILPOINT": "scan_read=delay:1@1+"}
        c.start()
        shapes = {"short": (50, 10), "many": (300, 10), "wide": (40, 4000),
                  "large": (1, 20_000)}
        write(c, [("SET", f"{{{tag}}}{i}", "x" * size)
                  for tag, (n, size) in shapes.items() for i in range(n)])
        node.stop()
        node.start().wait_ready()
        c.wait_healthy()

        def needs_worker(tag):
            before = node.said().count("SCAN_READ")
            entries, _ = scan(h, f"prefix=%7B{tag}%7D")
            n, size = shapes[tag]
            same([e["value"] for e in entries], ["x" * size] * n)
            return node.said().count("SCAN_READ") > before

        with Http(node) as h:
            for tag in shapes:
                same((tag, needs_worker(tag), needs_worker(tag)),
                     (tag, True, tag != "short"))
            response = h.open("GET", "/v1/kv?limit=20&prefix=%7Bs")
            chunk = response.fp.read(int(response.fp.readline(), 16))
            same(chunk.count(b"\n"), 21)


@test(ci=True)
def any_byte_at_any_position_survives_a_scan():
    """Breaks if the fast path for plain ASCII lets another byte through."""
    values = [b"x" * at + bytes([byte]) + b"x" * (10 - at)
              for at in range(11) for byte in range(256)]
    with Cluster(1, 1, options=API) as c, Http(c.nodes[1]) as h:
        write(c, [("SET", f"{i:04}", value) for i, value in enumerate(values)])
        same([bytes_of(e, "value") for e in scan(h, "")[0]], values)
