"""test_redis_commands.py - the table of all of Redis' commands in the manual.

The commands are those of Redis 7.0's source and of NEWER. The running cluster
shows which of them work. How one differs and why one is missing is written by
hand, in the table itself; the rows "works" are made here."""
import collections
import glob
import json
import os
import re

import redis_suite
from cluster import Cluster, build_folder, expect
from harness import test
from paths import ROOT
from real_servers import VALKEY_9, RealRedis
from resp import Error, Resp

MANUAL = os.path.join(ROOT, "docs/reference/redis.md")
ROW = re.compile(r"^\| (works|differs|not yet|never) \| (.*?) \| (.*?) \|\n",
                 re.M)
MISSING = re.compile(r"unknown (sub)?command|between databases", re.I)
# What Valkey 9.1 has beyond Redis 7.0, by group.
NEWER = {
    "cluster": "CLUSTERSCAN, CLUSTER CANCELSLOTMIGRATIONS, CLUSTER FLUSHSLOT, "
               "CLUSTER GETSLOTMIGRATIONS, CLUSTER MIGRATESLOTS, "
               "CLUSTER MYSHARDID, CLUSTER SLOT-STATS, CLUSTER SYNCSLOTS",
    "connection": "CLIENT CAPA, CLIENT IMPORT-SOURCE, CLIENT NO-TOUCH, "
                  "CLIENT SETINFO",
    "generic": "WAITAOF",
    "hash": "HEXPIRE, HEXPIREAT, HEXPIRETIME, HGETDEL, HGETEX, HPERSIST, "
            "HPEXPIRE, HPEXPIREAT, HPEXPIRETIME, HPTTL, HSETEX, HTTL",
    "scripting": "SCRIPT SHOW",
    "server": "COMMANDLOG GET, COMMANDLOG HELP, COMMANDLOG LEN, "
              "COMMANDLOG RESET",
    "stream": "XACKDEL, XDELEX",  # from Redis 8.2
    "string": "DELIFEQ, MSETEX, "
              "DELEX, DIGEST, INCREX",  # from Redis 8.8
}


def of_redis():
    """Returns {command: group}. Subcommands, such as "CLIENT ID", replace
    their parent command."""
    found = {name: group for group, names in NEWER.items()
             for name in names.split(", ")}
    for path in glob.glob(redis_suite.fetch(build_folder()) +
                          "/src/commands/*.json"):
        with open(path) as f:
            (name, row), = json.load(f).items()
        whole = f"{row.get('container', '')} {name}".strip()
        if row["group"] != "sentinel" and not whole.startswith("SENTINEL"):
            found[whole] = row["group"].replace("_", " ")
    containers = {name.split()[0] for name in found if " " in name}
    return {name: group for name, group in found.items()
            if name not in containers or name == "COMMAND"}


def is_served(port, name):
    """Returns whether a command exists, by calling it with harmless
    arguments."""
    for more in [], ["x"], ["x", "x"]:
        r = Resp(port)
        reply = r.ask(*name.split(), *more)
        r.close()
        if not isinstance(reply, Error) or "wrong number" not in reply:
            break
    return not (isinstance(reply, Error) and MISSING.search(reply))


def names_in(cell, known):
    """Returns the commands in a table cell. "FUNCTION *" matches all of its
    subcommands in `known`."""
    return [name for item in cell.split(", ") for name in known
            if name == item or (item[-1] == "*" and name.startswith(item[:-1]))]


def table(rows, groups, served):
    """Returns the rows that the manual's table should have."""
    by_hand = [row for row in rows if row[0] != "works"]
    left = dict(groups)
    for state, cell, _ in sorted(by_hand, key=lambda row: "*" in row[1]):
        names = [n for n in names_in(cell, left)
                 if n in cell.split(", ") or served[n] == (state == "differs")]
        expect(all(names_in(item, names) for item in cell.split(", ")),
               f"no commands of Redis, or named twice: {cell}")
        for name in names:
            expect(served[name] == (state == "differs"), f"{name}: {state}?")
            del left[name]
    expect(all(served[name] for name in left), "missing, and no row says why: "
           + ", ".join(sorted(name for name in left if not served[name])))
    works = collections.defaultdict(list)
    for name in sorted(left):
        works[left[name]].append(name)
    return [("works", ", ".join(works[group]), group)
            for group in sorted(works)] + by_hand


@test
def the_manuals_table_of_commands_is_what_the_cluster_says():
    """Breaks if a command is added or removed without updating the manual."""
    groups = of_redis()
    with Cluster(nodes=1, groups=1, options=["--redis-mode=cluster"]) as c:
        served = {name: is_served(c.nodes[1].redis_port, name)
                  for name in groups}
    with open(MANUAL) as f:
        text = f.read()
    found = list(ROW.finditer(text))
    rows = table([row.groups() for row in found], groups, served)
    made = text[:found[0].start()] + "".join(
        f"| {' | '.join(row)} |\n" for row in rows) + text[found[-1].end():]
    path = os.path.join(build_folder(), "redis.md")
    with open(path, "w") as f:
        f.write(made)
    expect(made == text, f"the manual has to be as {path} is")


@test(full=True)
def the_table_covers_all_commands_of_valkey():
    """Breaks if NEWER lacks a command of Valkey."""
    with RealRedis(VALKEY_9) as server:
        names = {name.decode().upper().replace("|", " ")
                 for name in Resp(server.port).ask("COMMAND", "LIST")}
    left = names - {name.split()[0] for name in names if " " in name}
    left -= set(of_redis())
    expect(not left, f"not in NEWER: {sorted(left)}")
