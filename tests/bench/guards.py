"""guards.py - IDs, tokens and the COAT commands beside their plain forms.

Prints a Markdown table for each number of groups, and fails if any reply was an
error."""
import contextlib
import json
import re
import statistics
import subprocess
import sys
from argparse import Namespace
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import common
import cluster
import job_list
from jobs import WARM_UP_SECONDS, send
from resp import Error, Resp, encode

KEYS, DOCUMENTS, PAGE = 100_000, 1000, 100
ID = "@U@V"  # one field has too few digits for ten minutes
SCRIPT = "redis.call('incr', KEYS[1]) return redis.call('get', KEYS[2])"
SET = "set key:@R #100"
SETTINGS = [f"setting:{i}" for i in range(PAGE)]
Form = Callable[[Resp], bytes]  # prepares a turn, and returns its steps


class Row(NamedTuple):
    title: str
    plain: Form
    new: Form
    clients: int = 50
    depth: int = 1
    keys: int = KEYS


class Turn(NamedTuple):
    rate: float
    cpu_us: float
    p99_ms: float
    peak_mib: float


def step(kind: str, count: int, data: bytes) -> bytes:
    return f"{kind} {count} {len(data)}\n".encode() + data


def commands(*steps: str, depth: int = 1) -> bytes:
    """Each step is a round trip of `depth` commands. After a step that begins
    with "=", the word "@@" stands for its reply's first string."""
    out = b""
    for text in steps:
        each = [encode(map(job_list.argument, job_list.widen_fields(
            text.lstrip("="), caller).split())) for caller in range(depth)]
        out += step("k" if text[0] == "=" else "r", depth,
                    b"".join(each).replace(b"$2\r\n@@\r\n", b"@@"))
    return out


def redis(*steps: str, depth: int = 1) -> Form:
    return lambda _: commands(*steps, depth=depth)


def http_row(title: str, line: str, body: str, keys: int) -> Row:
    def form(field: str) -> Form:
        content = job_list.widen_fields(body)
        head = job_list.widen_fields(
            f"{line} HTTP/1.1\r\nHost: 127.0.0.1\r\n{field}"
            f"Content-Length: {len(content)}\r\n\r\n")
        return lambda _: step("w", 1, (head + content).encode())
    return Row(title, form(""), form(f"Idempotency-Key: {ID}\r\n"), keys=keys)


def wrapped_row(wrapper: str, depth: int) -> Row:
    title = f"`{wrapper.split()[0]}` beside `SET`" + \
        (f", pipelines of {depth}" if depth > 1 else "")
    return Row(title, redis(SET, depth=depth),
               redis(f"{wrapper} {SET}", depth=depth), depth=depth)


def ask(r: Resp, *words: object) -> object:
    reply = r.ask(*words)
    cluster.expect(not isinstance(reply, Error), f"{words[0]}: {reply}")
    return reply


def from_now(r: Resp) -> bytes:
    """Makes "@@" the position of the changes to come."""
    position = ask(r, "COAT.SCAN", "feed:", "COUNT", 1)[1]
    return step("=", 0, b"$%d\r\n%s\r\n" % (len(position), position))


def follow_changes(r: Resp) -> bytes:
    return from_now(r) + commands(
        "set feed:@R #100", f"=coat.changes feed: @@ block 1000 count {PAGE}")


def follow_stream(_: Resp) -> bytes:
    return step("=", 0, b"$1\r\n$\r\n") + commands(
        f"xread count {PAGE} streams feed @@",
        "=xadd feed maxlen ~ 10000 * value #100")


def replay_changes(r: Resp) -> bytes:
    position = from_now(r)
    send(r.port, (encode(["set", f"feed:{i}", job_list.value(100)])
                  for i in range(PAGE)))
    return position + commands(f"coat.changes feed: @@ count {PAGE}")


ROWS = {
    "http-set": http_row("HTTP `PUT` with an ID", "PUT /v1/kv/key:@R",
                         job_list.value(100), KEYS),
    "http-script": http_row(
        "HTTP script with an ID, reply of 4 kB", "POST /redis",
        json.dumps(["EVAL", SCRIPT, 2, "{@R}reads", "{@R}text"]), DOCUMENTS),
    "once": wrapped_row(f"COAT.ONCE {ID}", 1),
    "once16": wrapped_row(f"COAT.ONCE {ID}", 16),
    "fence": wrapped_row("COAT.FENCE 7", 1),
    "fence16": wrapped_row("COAT.FENCE 7", 16),
    "lock": Row("`COAT.LOCK`, `COAT.UNLOCK` beside `SET NX`, `DEL`",
                redis("set lock:@U me nx px 30000", "del lock:@U"),
                redis("=coat.lock lock:@U 30000", "coat.unlock lock:@U @@")),
    "scan": Row(f"`COAT.SCAN` of {PAGE} keys beside `SCAN`, `MGET`",
                redis(f"scan 0 match setting:* count {2 * PAGE}",
                      "mget " + " ".join(SETTINGS)),
                redis(f"coat.scan setting: count {2 * PAGE}"), clients=8),
    "follow": Row("`SET`, `COAT.CHANGES` beside `XADD`, `XREAD`",
                  follow_stream, follow_changes, clients=8, keys=PAGE),
    "replay": Row(f"`COAT.CHANGES` of {PAGE} old changes beside `XREAD`",
                  redis(f"xread count {PAGE} streams old 0"), replay_changes,
                  clients=8),
}


def load(port: int) -> None:
    send(port, map(encode, [
        *(["set", f"{{{i:013}}}text", job_list.rng.randbytes(2048).hex()]
          for i in range(DOCUMENTS)),
        *(["set", key, job_list.value(100)] for key in SETTINGS),
        *(["xadd", "old", "*", "value", job_list.value(100)]
          for _ in range(PAGE))]))


def peak_mib(process: subprocess.Popen) -> float:
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) / 1024


def measure(o: Namespace, c: cluster.Cluster, row: Row, form: Form) -> Turn:
    node, daemons = c.nodes[1], common.processes(c)
    with contextlib.closing(Resp(node.redis_port)) as r:
        steps = form(r)
    port = node.http_port if steps.startswith(b"w") else node.redis_port
    for process in daemons:  # resets the peak
        Path(f"/proc/{process.pid}/clear_refs").write_text("5")
    with subprocess.Popen(
            [o.loader, *map(str, (port, row.clients, WARM_UP_SECONDS,
                                  o.duration, 10**12, row.keys))],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            preexec_fn=cluster.die_with_parent) as loader:
        loader.stdin.write(steps)
        loader.stdin.close()
        parts = [([*map(float, line.split())], common.cpu_seconds(daemons))
                 for line in loader.stdout]
    cluster.expect(loader.returncode == 0, f"{row.title}: the load failed")
    (warm_up, before), ((done, took, p99, errors, _), after) = parts
    if errors + warm_up[3]:
        o.failures.append(f"{row.title}: {errors + warm_up[3]:.0f} errors")
    done *= row.depth
    return Turn(done / took, (after - before) / done * 1e6, p99,
                max(map(peak_mib, daemons)))


def compare(o: Namespace, c: cluster.Cluster, row: Row) -> list[str]:
    print(row.title, file=sys.stderr, flush=True)
    sides = list(zip(*([measure(o, c, row, row.plain),
                        measure(o, c, row, row.new)] for _ in range(o.pairs))))
    plain, new = (Turn(*map(statistics.median, zip(*side))) for side in sides)
    ratio = common.ratio(*([turn.rate for turn in side] for side in sides))
    peaks = (f"{max(turn.peak_mib for turn in side):.0f}" for side in sides)
    return [row.title, common.rounded(plain.rate), common.rounded(new.rate),
            f"{ratio:.2f}", f"{plain.cpu_us:.1f}, {new.cpu_us:.1f}",
            f"{plain.p99_ms:.1f}, {new.p99_ms:.1f}", ", ".join(peaks)]


def main() -> None:
    p = common.arguments(__doc__.split("\n")[0], groups=False)
    p.add_argument("--groups", type=common.positive(int), nargs="+",
                   default=[1, 6])
    p.add_argument("--only", nargs="+", choices=ROWS, default=list(ROWS))
    p.add_argument("--pairs", type=common.positive(int), default=3)
    p.add_argument("--duration", type=common.positive(float), default=0.3,
                   help="seconds of each turn")
    o = p.parse_args()
    o.loader, o.failures = common.load_generator(o.build, "job_load"), []
    common.begin(o)
    for groups in o.groups:
        with cluster.Cluster(3, groups, options=["--http-api"]) as c:
            load(c.nodes[1].redis_port)
            common.attract_leaders([c])
            rows = [compare(o, c, ROWS[name]) for name in o.only]
        print()
        common.print_table(
            [f"groups: {groups}", "plain/s", "new/s", "ratio", "server CPU, us",
             "p99, ms", "peak MiB of a node"], rows)
    if o.failures:
        sys.exit("\n".join(o.failures))


if __name__ == "__main__":
    main()
