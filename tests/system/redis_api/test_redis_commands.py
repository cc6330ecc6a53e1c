"""test_redis_commands.py - the manual accounts for all of Redis' commands.

The commands are those of Redis 7.0's source and of NEWER. The manual's list is
generated from the command table, and a cluster shows which of them work."""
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

MANUAL = os.path.join(ROOT, "docs/reference/redis-commands.md")
MISSING = re.compile(r"unknown (sub)?command|between databases", re.I)
# What Valkey 9.1 has beyond Redis 7.0, and some commands of Redis 8.
NEWER = {
    "CLIENT CAPA", "CLIENT IMPORT-SOURCE", "CLIENT NO-TOUCH", "CLIENT SETINFO",
    "CLUSTER CANCELSLOTMIGRATIONS", "CLUSTER FLUSHSLOT",
    "CLUSTER GETSLOTMIGRATIONS", "CLUSTER MIGRATESLOTS", "CLUSTER MYSHARDID",
    "CLUSTER SLOT-STATS", "CLUSTER SYNCSLOTS", "CLUSTERSCAN", "COMMANDLOG GET",
    "COMMANDLOG HELP", "COMMANDLOG LEN", "COMMANDLOG RESET", "DELEX", "DELIFEQ",
    "DIGEST", "HEXPIRE", "HEXPIREAT", "HEXPIRETIME", "HGETDEL", "HGETEX",
    "HPERSIST", "HPEXPIRE", "HPEXPIREAT", "HPEXPIRETIME", "HPTTL", "HSETEX",
    "HTTL", "INCREX", "MSETEX", "SCRIPT SHOW", "WAITAOF", "XACKDEL", "XDELEX",
}


def of_redis():
    """Returns the commands' names. Subcommands, such as "CLIENT ID", replace
    their parent command."""
    found = set(NEWER)
    for path in glob.glob(redis_suite.fetch(build_folder()) +
                          "/src/commands/*.json"):
        with open(path) as f:
            (name, row), = json.load(f).items()
        whole = f"{row.get('container', '')} {name}".strip()
        if row["group"] != "sentinel" and not whole.startswith("SENTINEL"):
            found.add(whole)
    containers = {name.split()[0] for name in found if " " in name}
    return found - (containers - {"COMMAND"})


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


@test
def the_manuals_table_of_commands_is_what_the_cluster_says():
    """Breaks if the command table omits a command of Redis, or is wrong about
    whether it is served."""
    with open(MANUAL) as f:
        text = " ".join(f.read().split())
    supported, unsupported = text.split("## Unsupported commands")
    with Cluster(nodes=1, groups=1, options=["--redis-mode=cluster"]) as c:
        for name in sorted(of_redis()):
            if is_served(c.nodes[1].redis_port, name):
                expect(re.search(f"- `{name}[ `]", supported),
                       f"{name} is served, but not listed as supported")
            else:
                expect(f"`{name}`" in unsupported,
                       f"{name} is neither served nor listed as unsupported")


@test(full=True)
def the_table_covers_all_commands_of_valkey():
    """Breaks if NEWER lacks a command of Valkey."""
    with RealRedis(VALKEY_9) as server:
        names = {name.decode().upper().replace("|", " ")
                 for name in Resp(server.port).ask("COMMAND", "LIST")}
    left = names - {name.split()[0] for name in names if " " in name}
    left -= of_redis()
    expect(not left, f"not in NEWER: {sorted(left)}")
