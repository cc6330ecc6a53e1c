"""migrate.py compare|copy FROM_URL TO_URL - the keys of one database.

compare  names the keys that differ in their type or value, in having a TTL,
         or in the position or number of pending entries of a consumer group.
copy     writes each key with DUMP and RESTORE, and names those that fail.
         If a payload is too large, refused or unsafe, it uses plain commands.

For a Redis Cluster, give the URL of any node. Stop all writers first.
Exits with 1 if it names a key, and with 2 if it could not finish."""
import collections
import hashlib
import heapq
import itertools
import json
import re
import sys
import urllib.parse
from typing import Any, Callable, Iterable, Iterator

import redis
from redis.crc import key_slot

SLOTS = 16384
PAGE = 200
Commands = Iterator[tuple]
Problems = Iterator[tuple[bytes, str]]

READ = {
    b"string": lambda r, key: r.get(key),
    b"hash": lambda r, key: r.hgetall(key),
    b"list": lambda r, key: r.lrange(key, 0, -1),
    b"set": lambda r, key: r.smembers(key),
    b"zset": lambda r, key: r.zrange(key, 0, -1, withscores=True),
    # Read raw lists, not dictionaries: an entry can have a field twice.
    b"stream": lambda r, key: r.execute_command("xrange", key, "-", "+"),
    b"ReJSON-RL": lambda r, key: r.execute_command("JSON.GET", key),
}


class Incomplete(Exception):
    """Raised if a server would list only part of its database."""


def pages(items: Iterable, size: int = PAGE) -> Iterator[list]:
    rest = iter(items)
    while page := list(itertools.islice(rest, size)):
        yield page


def connect(url: str) -> redis.Redis:
    r = redis.Redis.from_url(url)
    for command in "xrange", "xpending", "xclaim", "cluster":
        r.set_response_callback(command, lambda reply, **_: reply)
    return r


class Database:
    """A database of one server, of Coatcheck, or of a whole Redis Cluster."""

    def __init__(self, url: str) -> None:
        self.url = urllib.parse.urlsplit(url)
        login, at, self.address = self.url.netloc.rpartition("@")
        self.seed = connect(url)
        self.masters, self.owners = [self.seed], [self.seed] * SLOTS
        self.layout: list[str] = []
        info = self.seed.info()
        if info.get("coatcheck_port") == "cluster":
            raise Incomplete(f"{self.address} lists only one node's keys: "
                             "use the node's ordinary Redis port")
        if info.get("cluster_enabled") and "coatcheck_version" not in info:
            self.layout = self.read_layout()
            masters = {address: connect(self.url._replace(
                netloc=login + at + address).geturl())
                for address in set(self.layout)}
            self.masters = list(masters.values())
            self.owners = [masters[address] for address in self.layout]
            self.check_layout()
        elif info.get("role") == "slave":
            raise Incomplete(f"{self.address} is a replica, which may lack "
                             "keys: use its master")

    def read_layout(self) -> list[str]:
        """The address of each slot's master."""
        layout = [""] * SLOTS
        for first, last, (name, port, *_), *_ in \
                self.seed.execute_command("cluster", "slots"):
            host = name.decode() if name else self.url.hostname
            address = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
            layout[first:last + 1] = [address] * (last + 1 - first)
        if not all(layout):
            raise Incomplete(f"slot {layout.index('')} of the cluster at "
                             f"{self.address} has no master")
        return layout

    def check_layout(self) -> None:
        """Fails if slots are moving, because a scan could miss their keys."""
        if self.layout and (self.layout != self.read_layout() or any(
                re.search(rb"\[\d+-[<>]-",
                          r.execute_command("cluster", "nodes"))
                for r in self.masters)):
            raise Incomplete(f"slots of the cluster at {self.address} are "
                             "moving: try again when that has ended")

    def owner(self, key: bytes) -> redis.Redis:
        return self.owners[key_slot(key)]

    def batches(self) -> Iterator[list[bytes]]:
        for master in self.masters:
            yield from pages(master.scan_iter(count=1000), 100)

    def each(self, command: Callable, keys: list[bytes]) -> dict[bytes, Any]:
        """Each key's reply to command(r, key). An error is an Exception."""
        shares = collections.defaultdict(list)
        replies: dict[bytes, Any] = {}
        for key in keys:
            shares[self.owner(key)].append(key)
        for master, share in shares.items():
            pipeline = master.pipeline(transaction=False)
            for key in share:
                command(pipeline, key)
            replies.update(zip(share, pipeline.execute(raise_on_error=False)))
        return replies


def first_error(*replies: Any) -> Exception | None:
    return next((x for x in replies if isinstance(x, Exception)), None)


def filter_chunks(r: redis.Redis, key: bytes) -> Iterator[list]:
    reply = [0]
    while (reply := r.execute_command("BF.SCANDUMP", key, reply[0]))[0]:
        yield reply


def filter_digest(r: redis.Redis, key: bytes) -> str | Exception:
    """Hashes a Bloom filter. Servers split it differently, and may leave out
    zeros. A chunk's iterator says where it ends."""
    digest, end = hashlib.sha256(), 1
    try:
        for iterator, chunk in filter_chunks(r, key):
            start = iterator - len(chunk)
            if data := chunk.rstrip(b"\0"):
                for at in range(end, start, 1 << 20):
                    digest.update(bytes(min(start - at, 1 << 20)))
                digest.update(data)
                end = start + len(data)
    except redis.ResponseError as error:
        return error
    return digest.hexdigest()


def contents(db: Database, keys: list[bytes]) -> Iterator[tuple | Exception]:
    types = db.each(redis.Redis.type, keys)
    values = db.each(lambda r, key: READ[types[key]](r, key),
                     [key for key in keys if types[key] in READ])
    groups = db.each(redis.Redis.xinfo_groups,
                     [key for key in keys if types[key] == b"stream"])
    ttls = db.each(redis.Redis.pttl, keys)
    for key in keys:
        value = values.get(key)
        if isinstance(value, bytes) and value.startswith(b"HYLL"):
            value = value[:8] + value[16:]  # without the cached count
        elif isinstance(value, bytes) and types[key] == b"ReJSON-RL":
            value = json.dumps(json.loads(value))  # 1.50 is the same as 1.5
        elif types[key] == b"MBbloom--":
            value = filter_digest(db.owner(key), key)
        yield first_error(types[key], value, groups.get(key), ttls[key]) or (
            types[key], value, ttls[key] >= 0,
            [(g["name"], g["last-delivered-id"], g["pending"])
             for g in groups.get(key, ())])


def compare(source: Database, target: Database) -> Problems:
    for keys in source.batches():
        for key, a, b in zip(keys, contents(source, keys),
                             contents(target, keys)):
            if isinstance(a, Exception):
                yield key, f"was not read from the source: {a}"
            elif isinstance(b, Exception):
                yield key, f"was not read from the target: {b}"
            elif a != b:
                yield key, "is missing" if b[0] == b"none" else "differs"
    for keys in target.batches():
        for key, found in source.each(redis.Redis.exists, keys).items():
            if isinstance(found, Exception):
                yield key, f"was not looked up in the source: {found}"
            elif found == 0:
                yield key, "is only in the target"


def id_order(entry_id: bytes) -> tuple[int, ...]:
    return tuple(map(int, entry_id.split(b"-")))


class Rebuild:
    """Copies one key with plain commands, a page at a time."""

    def __init__(self, source: redis.Redis, target: redis.Redis,
                 key: bytes) -> None:
        self.source, self.target, self.key = source, target, key
        self.lost_ttls = 0

    def run(self) -> Problems:
        try:
            kind = self.source.type(self.key).decode()
            self.target.delete(self.key)
            size = 1 if kind == "MBbloom--" else PAGE  # chunks are large
            for commands in pages(self.commands(kind), size):
                pipeline = self.target.pipeline(transaction=False)
                for command in commands:
                    pipeline.execute_command(*command)
                if error := first_error(*pipeline.execute(False)):
                    raise error
            if (ttl := self.source.pttl(self.key)) != -1:
                # -2 (expired) deletes the key
                self.target.pexpire(self.key, ttl)
        except redis.ResponseError as refusal:
            self.target.delete(self.key)  # do not leave a partial key
            yield self.key, f"was not written: {refusal}"
            return
        if self.lost_ttls:
            yield self.key, (f"was copied, but {self.lost_ttls} of its fields "
                             "will not expire: the target has no field TTLs")

    def scan(self, scan: Callable) -> Iterator:
        """Scans the key, with a lower COUNT if a page is too large for a
        reply."""
        cursor, count = 0, PAGE
        while True:
            try:
                cursor, page = scan(self.key, cursor, count=count)
            except redis.ResponseError:
                if not (count := count // 2):
                    raise
                continue
            yield page
            if not cursor:
                return
            count = min(count + 1, PAGE)

    def commands(self, kind: str) -> Commands:
        r, key = self.source, self.key
        if kind == "string":
            if (value := r.get(key)) is not None:
                yield "SET", key, value
        elif kind == "list":
            for at in range(0, r.llen(key), PAGE):
                for item in r.lrange(key, at, at + PAGE - 1):
                    yield "RPUSH", key, item
        elif kind == "set":
            for page in self.scan(r.sscan):
                yield from (("SADD", key, member) for member in page)
        elif kind == "zset":
            for page in self.scan(r.zscan):
                yield from (("ZADD", key, score, name) for name, score in page)
        elif kind == "hash":
            yield from self.hash()
        elif kind == "stream":
            yield from self.stream()
        elif kind == "ReJSON-RL":
            if (text := r.execute_command("JSON.GET", key)) is not None:
                yield "JSON.SET", key, "$", text
        elif kind == "MBbloom--":
            for iterator, chunk in filter_chunks(r, key):
                yield "BF.LOADCHUNK", key, iterator, chunk
        elif kind != "none":
            raise redis.ResponseError(f"no commands for the type {kind}")

    def has_field_ttls(self, r: redis.Redis) -> bool:
        try:
            r.execute_command("HPEXPIRETIME", self.key, "FIELDS", 1, "")
        except redis.ResponseError as error:
            if "unknown command" in str(error):
                return False
            raise
        return True

    def hash(self) -> Commands:
        r, key = self.source, self.key
        has, keeps = map(self.has_field_ttls, (r, self.target))
        for page in filter(len, self.scan(r.hscan)):
            deadlines = [-1] * len(page) if not has else r.execute_command(
                "HPEXPIRETIME", key, "FIELDS", len(page), *page)
            for (field, value), deadline in zip(page.items(), deadlines):
                if deadline != -2:  # -2: the field has expired
                    yield "HSET", key, field, value
                if deadline >= 0 and keeps:
                    yield "HPEXPIREAT", key, deadline, "FIELDS", 1, field
                elif deadline >= 0:
                    self.lost_ttls += 1

    def rows(self, group: bytes | None = None) -> Iterator[list]:
        """The stream's entries, or the group's pending entries."""
        start, ask = b"-", self.source.execute_command
        while page := (ask("xrange", self.key, start, "+", "COUNT", PAGE)
                       if group is None else
                       ask("xpending", self.key, group, start, "+", PAGE)):
            yield from page
            if id_order(page[-1][0]) == (2 ** 64 - 1,) * 2:
                break
            start = b"(" + page[-1][0]

    def entries(self, groups: list[bytes]) -> Iterator[tuple[bytes, Any]]:
        """Yields all entries; deleted but pending ones have no fields."""
        deleted = [((row[0], None) for row in self.rows(g)) for g in groups]
        merged = heapq.merge(self.rows(), *deleted,
                             key=lambda row: id_order(row[0]))
        for entry_id, rows in itertools.groupby(merged, lambda row: row[0]):
            yield entry_id, next(rows)[1]

    def group(self, name: bytes) -> Commands:
        yield "XGROUP", "CREATE", self.key, name, 0
        for consumer in self.source.xinfo_consumers(self.key, name):
            yield "XGROUP", "CREATECONSUMER", self.key, name, consumer["name"]
        for entry_id, owner, idle, deliveries in self.rows(name):
            yield ("XCLAIM", self.key, name, owner, 0, entry_id, "IDLE", idle,
                   "RETRYCOUNT", deliveries, "FORCE", "JUSTID")

    def stream(self) -> Commands:
        """Yields the commands that rebuild a stream. A deleted entry that is
        still pending gets a temporary placeholder, because XCLAIM needs the
        entry to exist."""
        key, placeholders, length = self.key, [], 0
        reply = self.source.execute_command("XINFO", "STREAM", key, "FULL",
                                            "COUNT", 1)
        info = dict(zip(reply[::2], reply[1::2]))
        groups = self.source.xinfo_groups(key)
        yield "XGROUP", "CREATE", key, "", 0, "MKSTREAM"  # creates the stream
        yield "XGROUP", "DESTROY", key, ""
        for entry_id, fields in self.entries([g["name"] for g in groups]):
            yield "XADD", key, entry_id, *(fields or ("", ""))
            if fields:
                length += 1
            elif length:  # XTRIM removes leading placeholders without a trace
                placeholders.append(entry_id)
        for g in groups:
            yield from self.group(g["name"])
        for entry_id in placeholders:
            yield "XDEL", key, entry_id
        yield "XTRIM", key, "MAXLEN", length
        yield ("XSETID", key, info[b"last-generated-id"],
               "ENTRIESADDED", info[b"entries-added"],
               "MAXDELETEDID", info[b"max-deleted-entry-id"])
        for g in groups:
            read = g["entries-read"]
            yield ("XGROUP", "SETID", key, g["name"], g["last-delivered-id"],
                   "ENTRIESREAD", -1 if read is None else read)


def is_unsafe(payload: bytes) -> bool:
    """Returns whether a DUMP payload may be a stream with a string of one of
    two sizes that servers encode differently. A server that expects the other
    encoding accepts the payload, and crashes when it is read."""
    stream_types = 15, 19, 21
    return payload[0] in stream_types and any(
        b"\xf0" + size.to_bytes(4, "little") in payload
        for size in (16378, 2097146))


def says(reply: Any, pattern: str) -> bool:
    return isinstance(reply, Exception) and bool(re.search(pattern, str(reply)))


def copy_batch(source: Database, target: Database,
               keys: list[bytes]) -> Problems:
    payloads, ttls, rebuilt = source.each(redis.Redis.dump, keys), {}, []
    for key, ttl in source.each(redis.Redis.pttl, keys).items():
        if says(payloads[key], "DUMP returns at most"):
            rebuilt.append(key)
        elif error := first_error(payloads[key], ttl):
            yield key, f"was not read from the source: {error}"
        elif payloads[key] and is_unsafe(payloads[key]):
            rebuilt.append(key)
        elif payloads[key] and ttl not in (0, -2):  # skip expired keys
            ttls[key] = max(ttl, 0)
    replies = target.each(
        lambda r, key: r.restore(key, ttls[key], payloads[key], replace=True),
        list(ttls))
    for key, reply in replies.items():
        if says(reply, "payload version|Bad data|unknown command"):
            rebuilt.append(key)
        elif isinstance(reply, Exception):
            yield key, f"was not written: {reply}"
    for key in rebuilt:
        yield from Rebuild(source.owner(key), target.owner(key), key).run()


def copy(source: Database, target: Database) -> Problems:
    for keys in source.batches():
        yield from copy_batch(source, target, keys)


def main() -> int:
    actions = {"compare": compare, "copy": copy}
    if len(sys.argv) != 4 or sys.argv[1] not in actions:
        print(__doc__, file=sys.stderr)
        return 2
    problems = 0
    try:
        source, target = map(Database, sys.argv[2:])
        for key, problem in actions[sys.argv[1]](source, target):
            print(repr(key)[1:], problem)
            problems += 1
        source.check_layout()
        target.check_layout()
    except (Incomplete, ValueError, redis.RedisError) as error:
        print(f"{sys.argv[1]} did not finish: {error}", file=sys.stderr)
        return 2
    print("problems:", problems)
    return int(problems > 0)


if __name__ == "__main__":
    sys.exit(main())
