"""migrate.py compare|copy FROM_URL TO_URL - the keys of one database.

compare  names the keys that differ in their type or value, in having a TTL,
         or in the position or number of pending entries of a consumer group.
copy     writes each key with DUMP and RESTORE, and names those that fail.
         A hash whose payload the target refuses is copied field by field.

For a Redis Cluster, give the URL of any node. Stop all writers first.
Exits with 1 if it names a key, and with 2 if it could not finish."""
import collections
import itertools
import re
import sys
import urllib.parse
from typing import Any, Callable, Iterator

import redis
from redis.crc import key_slot

SLOTS = 16384
Problems = Iterator[tuple[bytes, str]]

READ = {
    b"string": lambda r, key: r.get(key),
    b"hash": lambda r, key: r.hgetall(key),
    b"list": lambda r, key: r.lrange(key, 0, -1),
    b"set": lambda r, key: r.smembers(key),
    b"zset": lambda r, key: r.zrange(key, 0, -1, withscores=True),
    # Not as dictionaries: an entry can have a field twice.
    b"stream": lambda r, key: r.execute_command("xrange", key, "-", "+"),
}


class Incomplete(Exception):
    """A server would show only a part of its database."""


def connect(url: str) -> redis.Redis:
    r = redis.Redis.from_url(url)
    for command in "xrange", "cluster":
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
        """A scan can miss the keys of a slot that moves."""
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
            keys = master.scan_iter(count=1000)
            while batch := list(itertools.islice(keys, 100)):
                yield batch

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


def copy_fields(source: redis.Redis, target: redis.Redis, key: bytes,
                ttl: int) -> None:
    """Valkey has field TTLs, but not Redis' payload format for them."""
    target.delete(key)
    pairs = source.hscan_iter(key, count=1000)
    while batch := dict(itertools.islice(pairs, 1000)):
        deadlines = source.execute_command("HPEXPIRETIME", key, "FIELDS",
                                           len(batch), *batch)
        pipeline = target.pipeline()  # no field is left without its TTL
        for (field, value), deadline in zip(batch.items(), deadlines):
            if deadline != -2:  # it has not expired
                pipeline.hset(key, field, value)
            if deadline >= 0:
                pipeline.execute_command("HPEXPIREAT", key, deadline, "FIELDS",
                                         1, field)
        pipeline.execute()
    if ttl:
        target.pexpire(key, ttl)


def copy_batch(source: Database, target: Database,
               keys: list[bytes]) -> Problems:
    payloads, ttls = source.each(redis.Redis.dump, keys), {}
    for key, ttl in source.each(redis.Redis.pttl, keys).items():
        if error := first_error(payloads[key], ttl):
            yield key, f"was not read from the source: {error}"
        elif payloads[key] and ttl not in (0, -2):  # it has not expired
            ttls[key] = max(ttl, 0)
    replies = target.each(
        lambda r, key: r.restore(key, ttls[key], payloads[key], replace=True),
        list(ttls))
    for key, reply in replies.items():
        old, new = source.owner(key), target.owner(key)
        if re.search("payload version|Bad data", str(reply)) and \
                old.type(key) == b"hash":
            try:
                copy_fields(old, new, key, ttls[key])
                continue
            except redis.ResponseError as refusal:
                new.delete(key)  # rather than leave a part of it
                reply = refusal
        if isinstance(reply, Exception):
            yield key, f"was not written: {reply}"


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
