"""test_one_server.py - runs one generated program against one group and against
six, on every port, and compares the replies."""
import contextlib
import json
import random

from cluster import Cluster, expect
from harness import test
from http_client import API, Http
from redis_api.test_redis_types import (Kinds, batch, comparable, contents,
                                        difference)
from redis_grammar import CONDITIONAL, NEWER, PATTERNS, Grammar

LISTINGS = ["KEYS (*|s*|?1)", "DBSIZE", "SCAN 0 COUNT 1000 [MATCH *2]",
            "SCAN 0 COUNT 1000 TYPE (HASH|STRING)"]
COMMANDS = PATTERNS + NEWER + CONDITIONAL + 6 * LISTINGS + ["FLUSHDB"]
KEYS = [f"k{i}" for i in range(8)]


@contextlib.contextmanager
def one_and_six():
    with Cluster(1, 1, options=API) as one, Cluster(1, 6, options=API) as six:
        yield one, six


def compare_redis(seeds, rounds):
    with one_and_six() as (one, six):
        for seed in seeds:
            port = "cluster_port" if seed % 2 else "redis_port"
            pair = [Kinds(getattr(c.nodes[1], port)) for c in (six, one)]
            grammar = Grammar(seed, COMMANDS)
            for r in pair:
                r.pipeline([["HELLO", 2 + seed // 2 % 2], ["FLUSHDB"]])
            for i in range(rounds):
                what = difference(*pair, *batch(grammar))
                expect(not what, f"{port}, seed {seed}, round {i}: {what}")
            what = difference(*pair, *[contents(pair[1])] * 2)
            expect(not what, f"{port}, seed {seed}: {what}")


@test
def six_groups_answer_redis_commands_as_one_does():
    """Breaks if a command or listing depends on the groups: alone, in a
    pipeline, in MULTI or in a script, at either port."""
    compare_redis([0, 1], 25)


@test(full=True)
def six_groups_answer_many_redis_commands_as_one_does():
    compare_redis(range(2, 6), 200)


def as_resp(value):
    """A JSON result in the form that comparable() takes."""
    if isinstance(value, dict):
        return b"-", value["error"]
    if isinstance(value, list):
        return b"*", [as_resp(item) for item in value]
    if isinstance(value, str):
        return b"$", value.encode()
    return b"_" if value is None else b":", value


@test(ci=True)
def six_groups_answer_redis_over_http_as_one_does():
    """Breaks if a pipeline or transaction over HTTP depends on the groups."""
    def answers(c, path, commands):
        with Http(c.nodes[1]) as h:
            got = h.request("POST", path, commands).json()
        return got if isinstance(got, dict) else \
            [comparable(words, as_resp(item.get("result", item)))
             for words, item in zip(commands, got, strict=True)]

    grammar = Grammar(1, COMMANDS)
    with one_and_six() as pair:
        for i in range(100):
            commands = [[str(word) for word in words]
                        for words in batch(grammar)[0]]
            path = "/redis/multi-exec" if i % 2 else "/redis/pipeline"
            one, six = (answers(c, path, commands) for c in pair)
            expect(one == six, f"round {i}: {commands}: {one}, {six}"[:3000])


class Program:
    """Random calls of the command line and the HTTP API. Their conditions use
    the versions that earlier replies have reported."""

    def __init__(self, cluster, seed):
        self.c, self.r = cluster, random.Random(seed)
        self.versions = {key: ["0"] for key in KEYS}

    def step(self):
        keys = self.r.sample(KEYS, self.r.randint(1, 4))
        return self.r.choice([self.txn, self.txn, self.put, self.scan,
                              self.command, self.command])(keys)

    def plain(self, key, row):
        """Replaces the version by its place among those of its key."""
        if "version" not in row:
            return row
        version, known = str(row["version"]), self.versions[key]
        if version not in known:
            known.append(version)
        return row | {"version": known.index(version)}

    def recent(self, key):
        return self.versions[key][-self.r.choice([1, 1, 1, 2]):][0]

    def ask(self, *request):
        with Http(self.c.nodes[1]) as h:
            return h.request(*request)

    def txn(self, keys):
        def operation(key):
            return {"key": key} | self.r.choice([
                {"op": "get"}, {"op": "del"}, {"op": "incr"},
                {"op": "set", "value": "7"}, {"op": "append", "value": "1"}])
        body = {"if": [{"key": key, "version": self.recent(key)}
                       for key in keys[:self.r.randrange(3)]],
                "then": [operation(key) for key in keys],
                "else": [{"op": "get", "key": key} for key in keys]}
        got = self.ask("POST", "/v1/txn", body).json()
        return got.get("ran"), got.get("failed_condition"), got.get("error"), \
            [self.plain(*pair) for pair in zip(keys, got.get("results", []))]

    def put(self, keys):
        got = self.ask("PUT", f"/v1/kv/{keys[0]}", b"1",
                       {"If-Match": f'"{self.recent(keys[0])}"'})
        tag = got.headers.get("ETag", "0").strip('"')
        return got.status, self.plain(keys[0], {"version": tag})

    def rows(self, lines):
        return [self.plain(row.get("key"), row)
                for row in map(json.loads, lines.splitlines())]

    def scan(self, keys):
        return self.rows(self.ask("GET", f"/v1/kv?begin={keys[0]}").body)

    def command(self, keys):
        words = self.r.choice([
            ["mget", *keys], ["del", *keys], ["count"], ["scan"],
            ["mset", *(word for key in keys for word in (key, "5"))]])
        done = self.c.cli("-o", "json", *words)
        return words, done.code, done.err, \
            done.text if words == ["count"] else self.rows(done.text)


@test
def six_groups_answer_the_key_api_as_one_does():
    """Breaks if a reported version, a condition on it, a call on several keys,
    a scan or a count depends on the groups."""
    with one_and_six() as pair:
        programs = [Program(c, 1) for c in pair]
        for i in range(60):
            one, six = (program.step() for program in programs)
            expect(one == six, f"step {i}: {one} with one group, but {six}")
