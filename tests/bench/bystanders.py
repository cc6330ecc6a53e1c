"""bystanders.py - how long other clients wait during one large command.

Each bystander repeats one request on keys of its own, at every node. The table
shows its longest wait in seconds. Exits 1 if any request fails."""
import http.client
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import common
from cluster import Cluster, Node
from resp import Error, Resp, encode

SECONDS_MAX = 600
MSET_KEYS = 250_000  # limit per MSET; several MSETs share one MULTI
SADD_MEMBERS = 100_000
PIPELINES: dict[str, Callable[[str], list[list[str]]]] = {
    "GET": lambda key: [["GET", key]],
    "SET": lambda key: [["SET", key, "v"]],
    "pipeline": lambda key: [["INCR", key], ["GET", key]] * 10,
    "script": lambda key: [
        ["EVAL", "return redis.call('incr', KEYS[1])", "1", key]],
    "MULTI": lambda key: [
        ["MULTI"], *(["INCR", key + end] for end in "abcd"), ["EXEC"]],
}
KINDS = [*PIPELINES, "HTTP"]


def bystander(node: Node, kind: str, stop: threading.Event,
              errors: list[str]) -> float:
    """Repeats one kind of request until `stop`; returns the longest wait."""
    redis = Resp(node.redis_port, seconds=SECONDS_MAX)
    web = http.client.HTTPConnection(node.host, node.http_port, SECONDS_MAX)
    key, longest = f"{kind}:{node.number}", 0.0
    while not stop.wait(0.05):
        begin = time.monotonic()
        if kind == "HTTP":
            web.request("PUT", f"/v1/kv/{key}", "v")
            response = web.getresponse()
            body = response.read().decode()
            failed = [body] if response.status != 204 else []
        else:
            failed = [reply for reply in redis.pipeline(PIPELINES[kind](key))
                      if isinstance(reply, Error)]
        longest = max(longest, time.monotonic() - begin)
        errors += [f"{kind}: {text}" for text in failed[:1]]
    redis.close()
    web.close()
    return longest


def measure(c: Cluster, commands: list[list[str]],
            errors: list[str]) -> list[str]:
    """Sends `commands` while other clients run; returns a row of the table."""
    nodes, stop = c.nodes.values(), threading.Event()
    name, request = commands[0][0], b"".join(map(encode, commands))
    redis = Resp(c.nodes[1].redis_port, seconds=SECONDS_MAX)
    with ThreadPoolExecutor(len(KINDS) * len(nodes)) as pool:
        waits = [[pool.submit(bystander, node, kind, stop, errors)
                  for node in nodes] for kind in KINDS]
        begin, cpu = time.monotonic(), sum(n.cpu_seconds() for n in nodes)
        try:
            redis.socket.sendall(request)
            reply = [redis.read() for _ in commands][-1]
        finally:
            stop.set()
        figures = [time.monotonic() - begin,
                   sum(n.cpu_seconds() for n in nodes) - cpu]
    redis.close()
    if isinstance(reply, Error):
        errors.append(f"{name}: {reply}")
    figures += [max(wait.result() for wait in kind) for kind in waits]
    return [name, *(f"{figure:.2f}" for figure in figures)]


def load_set(c: Cluster, key: str, members: int) -> None:
    redis = Resp(c.nodes[1].redis_port, seconds=SECONDS_MAX)
    for i in range(0, members, SADD_MEMBERS):
        redis.ask("SADD", key, *range(i, min(i + SADD_MEMBERS, members)))
    redis.close()


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--keys", type=common.positive(int), default=200_000)
    p.add_argument("--value-size", type=common.positive(int), default=32)
    p.add_argument("--members", type=common.positive(int), default=1_000_000)
    o = p.parse_args()
    common.begin(o)
    keys, value = [f"key:{i}" for i in range(o.keys)], "v" * o.value_size
    mset = [["MSET", *(word for key in keys[i:i + MSET_KEYS]
                       for word in (key, value))]
            for i in range(0, o.keys, MSET_KEYS)]
    if len(mset) > 1:
        mset = [["MULTI"], *mset, ["EXEC"]]
    errors: list[str] = []
    with Cluster(3, o.groups, options=["--http-api"]) as c:
        c.wait_homes()
        rows = [measure(c, commands, errors) for commands in
                (mset, [["DEL", *keys]], mset, [["FLUSHDB"]])]
        load_set(c, "{a}set", o.members)  # "a" and "b" are in different groups
        rows += [measure(c, [command], errors) for command in
                 (["SUNIONSTORE", "{a}union", "{a}set"],
                  ["RENAME", "{a}union", "{b}union"])]
    common.print_table(["command", "seconds", "CPU seconds", *KINDS], rows)
    print(f"{len(errors)} requests failed", *sorted(set(errors)), sep="\n")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
