"""interrupted.py - the samples of releases/interrupted/, and what they hold."""
import contextlib

from cluster import expect
from resp import Error, Resp
from upgrades.test_releases import Released

BASE_PORT = 21000
KEYS = 400
ACCOUNTS = [f"account:{i}" for i in range(8)]
# Subscriptions come last, as they allow no other command.
CHANNELS = {
    "publish news": ("PUBLISH", "news:a", 1),
    "publish other": ("PUBLISH", "payroll", 1),
    "subscribe news": ("SUBSCRIBE", "news:a"),
    "subscribe other": ("SUBSCRIBE", "payroll")}
PROBES = {"get": ("GET", "a:0")} | CHANNELS
# The users of the sample `rules`, and what they could do at level 8. There, a
# channel also needed rights on keys. Today's patterns grant their channels.
RIGHTS = {
    "keyless": ("&news:* +@all", set()),
    "elsewhere": ("~a:* &news:* +@all", {"get"}),
    "reading": ("%R~* &news:* +@all", {"get", "subscribe news"}),
    "confined": ("~* &news:* +@all", {"get", "publish news", "subscribe news"}),
    "free": ("~* +@all", set(PROBES))}


def value(key):
    return key.encode().ljust(3000, b".")


def content(tag):
    """The commands that wrote a sample's keys."""
    return [*(("SET", f"{tag}:{i}", value(f"{tag}:{i}")) for i in range(KEYS)),
            *(("RPUSH", f"{tag}:list:{i}", *range(500)) for i in range(8))]


def connect(c, number=1, *login):
    r = Resp(c.nodes[number].redis_port, over=c.socket())
    expect(not login or r.ask("AUTH", *login) == "OK", f"AUTH {login}")
    return contextlib.closing(r)


def expect_content(r, tags, other_keys=0):
    """The cluster has content() of each tag, and `other_keys` more."""
    for tag in tags:
        keys = [f"{tag}:{i}" for i in range(KEYS)]
        got = r.pipeline([("GET", key) for key in keys])
        wrong = [key for key, v in zip(keys, got) if v != value(key)]
        expect(not wrong, f"wrong values: {wrong[:9]}")
        for i in range(8):
            expect(r.ask("LRANGE", f"{tag}:list:{i}", 0, -1) ==
                   [b"%d" % n for n in range(500)], f"{tag}:list:{i}")
    count = len(r.ask("KEYS", "*"))
    expect(count == len(tags) * (KEYS + 8) + other_keys, f"{count} keys")


def rights_of(c, number, user, probes=PROBES):
    """The names of the probes that succeed."""
    with connect(c, number) as r:
        _, *replies = r.pipeline([("AUTH", user, "sesame"), *probes.values()])
    return {name for name, reply in zip(probes, replies)
            if not isinstance(reply, Error)}


class Interrupted(Released):
    """The nodes of a sample. They do not run yet."""
    sample_port = BASE_PORT

    def __init__(self, sample, login=(), **how):
        self.sample = f"{sample}.tar.xz"
        super().__init__("interrupted", login, **how)

    def start(self):
        self.unpack()
