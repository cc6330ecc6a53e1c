"""test_activity.py - INFO's counters, the slow log, MONITOR and `top`."""
import fcntl
import json
import os
import re
import select
import shutil
import socket
import struct
import subprocess
import termios
import time
import types

from cluster import (Cluster, die_with_parent, expect, free_base_port,
                     program, wait_until)
from harness import skip, test
from redis_txn.test_scripts import fails, same
from resp import Resp
from scrape import fetch, metric, samples

ARGUMENTS = 3  # index of the arguments in a SLOWLOG GET entry
CLEAR = b"\033[H\033[J"


def info(r, *sections):
    """Returns INFO as {field: text}. A line `a:b=1,c=2` also yields "a.b" and
    "a.c"."""
    fields = dict(re.findall(r"^([^#\s:]+):(.*)\r$",
                             r.ask("INFO", *sections).decode(), re.M))
    for name, value in list(fields.items()):
        fields.update((f"{name}.{part}", n)
                      for part, n in re.findall(r"([\w.]+)=([^,]*)", value))
    return fields


def has(r, wanted):
    got = info(r, "all")
    same({name: got.get(name) for name in wanted},
         {name: n if n is None else str(n) for name, n in wanted.items()})


def as_json(c, *arguments):
    done = c.cli("-o", "json", *arguments)
    expect(done.code == 0, done.err)
    return json.loads(done.text)


def counts_commands_and_errors(c):
    # Checks INFO's command and error counters, with enough connections to
    # reach both event loops.
    clients = [Resp(c.nodes[1].redis_port) for _ in range(8)]
    r = clients[0]
    same(r.ask("CONFIG", "RESETSTAT"), "OK")
    for each in clients:
        each.pipeline([("SET", "s", "text"), ("GET", "s"), ("GET",),
                       ("INCR", "s"), ("LPUSH", "s", 1), ("NOTHING",)])
    r.pipeline([("CLIENT", "SETNAME", "a"), ("MULTI",), ("INCR", "s"),
                ("PING",), ("EXEC",), ("MULTI",), ("GET",), ("EXEC",)])
    clients[1].ask("SUBSCRIBE", "news")
    has(r, {"cmdstat_get.calls": 8, "cmdstat_get.rejected_calls": 9,
            "cmdstat_incr.calls": 9, "cmdstat_incr.failed_calls": 9,
            "cmdstat_exec.calls": 2, "cmdstat_exec.failed_calls": 1,
            "cmdstat_ping.calls": 1, "cmdstat_client|setname.calls": 1,
            "errorstat_ERR.count": 26, "errorstat_WRONGTYPE.count": 8,
            "errorstat_EXECABORT.count": 1, "total_error_replies": 35,
            "total_commands_processed": 41, "connected_clients": 8,
            "pubsub_clients": 1, "pubsub_channels": 1})
    expect(int(info(r, "commandstats")["cmdstat_set.usec"]), "SET takes time")
    expect("cmdstat_set" not in info(r), "only on request")
    same(r.ask("LATENCY", "HISTOGRAM", "GET")[1][:2], [b"calls", 8])
    r.pipeline([("EVAL", "return {err=ARGV[1]}", 0, f"A:{i} text")
                for i in range(140)])
    codes = [name for name in info(r, "errorstats") if "." not in name]
    expect(len(codes) == 128 and "errorstat_A_0" in codes, f"{codes}")
    r.ask("CONFIG", "RESETSTAT")
    has(r, {"cmdstat_get": None, "errorstat_ERR": None,
            "total_commands_processed": 1, "total_connections_received": 0})
    for each in clients:
        each.close()


def counts_hits_and_misses(r):
    r.pipeline([("HSET", "h", "f", "v"), ("ZADD", "z", 0, "m"),
                ("MSET", "{t}a", "", "{t}b", 1)])
    for line, hits, misses in [
            ("GET {t}a", 1, 0), ("GET no", 0, 1), ("GET h", 1, 0),
            ("TTL s", 1, 0), ("TYPE no", 0, 1), ("GETDEL no", 0, 1),
            ("GETEX s", 1, 0), ("SET s text GET", 1, 0), ("SET s text", 0, 0),
            ("MGET {t}a {t}b {t}c", 2, 1), ("MGET s no n2 n3 n4", 1, 4),
            ("EXISTS {t}a {t}c", 1, 1), ("EXISTS s h z no n2", 3, 2),
            ("HGET h f", 1, 0), ("HGET h other", 1, 0), ("HGETALL no", 0, 1),
            ("HMGET no a b", 0, 1), ("HSCAN no 0", 0, 1), ("HSCAN h 0", 1, 0),
            ("ZRANK z m", 1, 0), ("ZSCORE z m", 1, 0), ("LLEN no", 0, 1),
            ("BITPOS no 1", 0, 1), ("PFCOUNT {t}c {t}d", 0, 2),
            ("HTTL h FIELDS 1 other", 1, 0), ("XINFO GROUPS no", 0, 1),
            ("MULTI;HGET h f;HGET h other;EXEC", 1, 1),
            ("SET s text;GET s", 1, 0), ("LRANGE h x y", 0, 0),
            ("MULTI;GET s;TTL no;TYPE no;SET s text;EXEC", 1, 2),
            ("WATCH s;MULTI;GET s;EXEC", 1, 0)]:
        r.ask("CONFIG", "RESETSTAT")
        r.pipeline([command.split() for command in line.split(";")])
        got = info(r, "stats")
        same((line, int(got["keyspace_hits"]), int(got["keyspace_misses"])),
             (line, hits, misses))


def counts_deadlines(c, r):
    each = [Resp(n.redis_port) for n in c.nodes.values()]
    r.pipeline([("SELECT", 2), ("HSET", "forever", *"aabbcc"),
                ("HEXPIRE", "forever", 1000, "FIELDS", 1, "a"),
                ("HPEXPIRE", "forever", 1, "FIELDS", 2, "b", "c"),
                ("HSETEX", "gone", "PX", 1, "FIELDS", 3, *"aabbcc"),
                ("SET", "large", "x" * 100000), ("EXPIRE", "large", 1000),
                *[("SET", f"brief{i}", 1, "PX", 1) for i in range(10)],
                ("SELECT", 0)])

    def is_settled(got):
        return (got.get("db2.keys") == "2" and got["db2.expires"] == "1" and
                got["db2.keys_with_volatile_items"] == "1" and
                500000 < int(got["db2.avg_ttl"]) <= 1005000)
    wait_until(lambda: all(is_settled(info(x)) for x in each), 60,
               "every node has two keys left, one with a deadline")
    wait_until(lambda: sum(int(info(x)["expired_keys"]) for x in each) == 10,
               60, "ten keys have expired")
    wait_until(lambda: sum(int(info(x)["expired_fields"]) for x in each) == 5,
               60, "five fields have expired")
    got = info(r)
    share = 100 * int(got["used_memory"]) / int(got["used_memory_peak"])
    same(got["used_memory_peak_perc"], f"{share:.2f}%")


def keeps_a_slow_log(c, r):
    """Checks the slow log. Only node 2 runs with --slow-keys."""
    other = Resp(c.nodes[2].redis_port)
    same(r.ask("CONFIG", "GET", "slowlog*"),
         [b"slowlog-log-slower-than", b"100000", b"slowlog-max-len", b"256"])
    fails(r.ask("CONFIG", "SET", "slowlog-max-len", 10001), "between 0 and")
    fails(r.ask("SLOWLOG", "GET", -2), "greater than or equal to -1")
    for each in r, other:
        each.pipeline([("CONFIG", "SET", "slowlog-log-slower-than", 0),
                       ("SLOWLOG", "RESET"), ("AUTH", "sesame"),
                       ("SET", "private", "v" * 130)])
    same([e[ARGUMENTS] for e in r.ask("SLOWLOG", "GET", 2)],
         [[b"set", b"... (2 more arguments)"],
          [b"auth", b"... (1 more arguments)"]])
    same([e[ARGUMENTS] for e in other.ask("SLOWLOG", "GET", 2)],
         [[b"SET", b"private", b"v" * 128 + b"... (2 more bytes)"],
          [b"AUTH", b"(redacted)"]])

    began = time.monotonic()
    r.send("BLPOP", "queue", 0)
    watcher = Resp(c.nodes[1].redis_port)
    wait_until(lambda: info(watcher)["blocked_clients"] == "1", 60, "it waits")
    time.sleep(0.2)
    other.ask("RPUSH", "queue", 1)
    same(r.read(), [b"queue", b"1"])
    busy_us = (time.monotonic() - began - 0.2) * 1e6
    took, = [e[2] for e in r.ask("SLOWLOG", "GET", -1)
             if e[ARGUMENTS][0] == b"blpop"]
    expect(0 < took <= busy_us, f"waiting counts: {took} us")

    # Log every request on all nodes: any of them may lead the key's group.
    for n in c.nodes.values():
        Resp(n.redis_port).ask("CONFIG", "SET", "slowlog-log-slower-than", 0)
    expect(c.cli("-k", "db2", "run", "HGET", "hidden", "f").code < 2, "run")
    rows = as_json(c, "slow", "--limit", "1000")["requests"]
    same({row["node"] for row in rows}, {1, 2, 3})
    ended = [int(row["ended_ms"]) for row in rows]
    same(ended, sorted(ended, reverse=True))
    native = next(row for row in rows if row["command"] == "hget")
    same((native["protocol"], native["keyspace"], native["arguments"][1:]),
         ("native", "db2", ["hidden"] if native["node"] == 2 else []))
    expect("private" not in str([row for row in rows if row["node"] != 2]) and
           "sesame" not in str(rows), f"{rows}")
    expect(metric(c.nodes[1], "coatcheck_slow_requests_total", door="redis"),
           "the metric counts them")
    same(r.pipeline([("CONFIG", "SET", "slowlog-max-len", 3,
                      "slowlog-log-slower-than", -1), ("SLOWLOG", "LEN"),
                     ("SLOWLOG", "RESET"), ("PING",), ("SLOWLOG", "LEN")]),
         ["OK", 3, "OK", "PONG", 0])


def next_command(monitor):
    line = monitor.read()
    found = re.fullmatch(r"\d+\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\] (.*)", line)
    expect(found, f"a line of MONITOR: {line}")
    return f"{found[1]} {found[2]}"


def monitors(c):
    whole, local = Resp(c.nodes[1].redis_port), Resp(c.nodes[1].cluster_port)
    same([whole.ask("MONITOR"), local.ask("MONITOR")], ["OK", "OK"])
    far = Resp(c.nodes[2].redis_port)
    expect(b"flags=O" in far.ask("CLIENT", "LIST"), "it is listed as one")
    far.pipeline([("SELECT", 2), ("SET", "k", b'a"\n\xff'), ("AUHT", "sesame"),
                  ("HELLO", 2, "AUTH", "auth", "sesame", "SETNAME", "n"),
                  ("CONFIG", "GET", "port"), ("MULTI",), ("ECHO", "x"),
                  ("GET", "k"), ("EXEC",)])
    same([next_command(whole) for _ in range(7)],
         ['2 "SELECT" "2"', r'2 "SET" "k" "a\"\n\xff"',
          '2 "HELLO" "2" "AUTH" "(redacted)" "(redacted)" "SETNAME" "n"',
          '2 "MULTI"', '2 "ECHO" "x"', '2 "GET" "k"', '2 "EXEC"'])
    for i in range(8):  # enough connections to reach both event loops
        Resp(c.nodes[1].redis_port).ask("ECHO", i)
        same([next_command(whole), next_command(local)],
             [f'0 "ECHO" "{i}"'] * 2)
    same(local.ask("RESET"), "RESET")
    same(next_command(whole), '0 "RESET"')
    far.ask("ECHO", "x" * (2 << 20))
    expect(next_command(whole).endswith(' more bytes)"'), "it is shortened")
    same(local.ask("PING"), "PONG")
    whole.close()


def fits_the_terminal(c):
    """Checks that `top` escapes and truncates arguments. Node 2 must be
    logging every request with its arguments."""
    r = Resp(c.nodes[2].redis_port)
    r.ask("ECHO", "\033[2J\0\n" + "\u00e9" * 60)
    screen, terminal = os.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 11, 90, 0, 0))
    with subprocess.Popen(
            [*c.prefix, program("coatcheck"), "-e", c.endpoints, "--timeout",
             "30000", "top", "--interval", "100ms"],
            stdout=terminal, preexec_fn=die_with_parent) as top:
        os.close(terminal)
        shown = b""
        try:
            while shown.count(CLEAR) < 2:
                expect(select.select([screen], [], [], 240)[0], "top prints")
                shown += os.read(screen, 4096)
        finally:
            top.kill()
            os.close(screen)
    lines = shown.split(CLEAR)[1].decode().splitlines()
    expect(len(lines) == 10 and max(map(len, lines)) <= 90 and
           r"ECHO \x1b[2J\0\x0a" in lines[-1], "\n".join(lines))


def shows_the_load(c, r):
    """Checks the figures of `top` and `slow`, before and after stopping node
    3."""
    with subprocess.Popen(
            [*c.prefix, program("coatcheck"), "-e", c.endpoints, "-o",
             "json", "--timeout", "30000", "top", "--interval", "100ms"],
            stdout=subprocess.PIPE, preexec_fn=die_with_parent) as top:
        def refresh():
            r.pipeline([("SELECT", 2), ("SET", "k", 1), ("SELECT", 0)])
            return json.loads(top.stdout.readline())

        def is_busy():
            now = refresh()
            return (now["nodes"][0]["requests_per_second"] and
                    now["nodes"][0]["p99_us"] and
                    [k["name"] for k in now["keyspaces"]] == ["db2"] and
                    sum(n["leads"] for n in now["nodes"]) == c.groups + 1)
        try:
            wait_until(is_busy, 60, "top sees the requests")
            c.nodes[3].stop()
            wait_until(lambda: "error" in refresh()["nodes"][2], 60,
                       "top sees that the node is down")
            top.stdout.close()
            top.wait(60)  # top must exit once its output is closed
        finally:
            top.kill()
    text = c.cli("top", "--once", "--interval", "100ms").text
    expect("2 of 3 nodes answered" in text and "node 3 has no figures" in text
           and "\033" not in text, text)
    done = c.cli("slow")
    expect(done.code == 0 and "node 3" in done.err and "TOOK" in done.text,
           done.err)
    same([n["node"] for n in as_json(c, "slow")["missing_nodes"]], [3])


@test
def a_cluster_shows_what_its_clients_do():
    """Breaks if a counter misses an event loop or counts twice, if the slow
    log leaks keys or passwords or counts blocked time, if MONITOR misses a
    loop or a node, or if `slow` or `top` fails while a node is down."""
    with Cluster(groups=3, options=("--threads", "2"), start=False) as c:
        c.nodes[2].extra.append("--slow-keys")
        c.start()
        counts_commands_and_errors(c)
        r = Resp(c.nodes[1].redis_port)
        counts_hits_and_misses(r)
        # Let leadership settle first: a new leader may count an expiry again.
        c.wait_homes()
        counts_deadlines(c, r)
        keeps_a_slow_log(c, r)
        fits_the_terminal(c)
        monitors(c)
        shows_the_load(c, r)


@test
def a_monitor_must_read_and_stay_an_admin():
    """Breaks if a monitor that reads nothing makes the node's memory grow, or
    if one sees commands without being an admin."""
    with Cluster(nodes=1, groups=1) as c:
        port = c.nodes[1].redis_port
        r, deaf = Resp(port), Resp(port)
        deaf.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        same(deaf.ask("MONITOR"), "OK")

        def is_cut_off():
            r.ask("EXISTS", *[b"\0" * 60000] * 10)
            return info(r)["client_output_buffer_limit_disconnections"] == "1"
        wait_until(is_cut_off, 60, "the monitor is disconnected")

        for name in "root", "anna":
            same(r.ask("ACL", "SETUSER", name, "on", ">sesame", "~*", "+@all"),
                 "OK")
            same(r.ask("AUTH", "root", "sesame"), "OK")
        anna = Resp(port)
        same(anna.pipeline([("AUTH", "anna", "sesame"), ("MONITOR",)]),
             ["OK", "OK"])
        same(r.ask("ACL", "SETUSER", "anna", "-@admin"), "OK")
        r.ask("ECHO", "unseen")
        fails(anna.read(), "NOPERM")
        same(anna.file.read(), b"")


@test(full=True)
def redis_exporter_finds_what_dashboards_show():
    """Breaks if Prometheus' redis_exporter cannot read INFO, or sends a command
    that fails."""
    path = shutil.which("prometheus-redis-exporter")
    if not path:
        skip("prometheus-redis-exporter is not installed")
    with Cluster(nodes=1, groups=1, options=("--slow-ms", "0")) as c:
        r = Resp(c.nodes[1].redis_port)
        r.pipeline([("SET", "k", 1, "EX", 1000), ("GET", "k"), ("GET", "no"),
                    ("LPUSH", "k", 1)])
        exporter = types.SimpleNamespace(host="127.0.0.1",
                                         http_port=free_base_port(1) + 13)
        with subprocess.Popen(
                [path, "-redis.addr", f"redis://127.0.0.1:{r.port}",
                 "-web.listen-address", f"127.0.0.1:{exporter.http_port}"],
                stderr=subprocess.PIPE, text=True,
                preexec_fn=die_with_parent) as process:
            try:
                wait_until(lambda: fetch(exporter, "/health")[0] == 200, 60,
                           "the exporter listens")
                found = samples(fetch(exporter, "/metrics")[1])
            finally:
                process.kill()
            log = process.stderr.read()
        expect("level=error" not in log, log)
        same(info(r)["total_error_replies"], "1")
    values = {name[len("redis_"):]: value for name, _, value in found}
    wanted = {"up": 1, "exporter_last_scrape_error": 0,
              "keyspace_hits_total": 1, "keyspace_misses_total": 1,
              "expired_keys_total": 0, "errors_total": 1, "blocked_clients": 0}
    same({name: values.get(name) for name in wanted}, wanted)
    for name in "db_keys", "db_keys_expiring":
        expect(("redis_" + name, {"db": "db0"}, 1) in found, name)
    for name in """commands_total commands_duration_seconds_total
            commands_processed_total connected_clients memory_used_bytes
            net_input_bytes_total net_output_bytes_total cpu_user_seconds_total
            slowlog_length slowlog_last_id""".split():
        expect(values.get(name), f"{name}: {values.get(name)}")
