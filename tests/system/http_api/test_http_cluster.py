"""/v1/status, and the files and data that the daemon serves to the console."""
import json
import pathlib
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from cluster import Cluster, expect, wait_until
from harness import test
from http_client import API, Http, basic
from resp import Resp

SOURCES = pathlib.Path(__file__).resolve().parents[3] / "node/console"
FOR_OPERATORS = ("/v1/status", "cluster", "series", "slow", "top")
ROUTES = (*FOR_OPERATORS, "users", "slots", "keyspaces")
# Status fields that change between two requests.
VOLATILE = {"uptime_ms", "resident_bytes", "memory", "requests"}


def get(node, route, code=200, **how):
    with Http(node, **how) as h:
        r = h.request("GET", route if route[0] == "/"
                      else f"/console/api/{route}")
    expect(r.status == code, f"{route}: {r}, not {code}")
    return r.json()


def until(node, condition, what, route="cluster"):
    def found():
        document = get(node, route)
        return condition(document) and document
    return wait_until(found, 20, what)


def run(c, *arguments, **how):
    done = c.cli("-o", "json", *arguments, **how)
    expect(done.code == 0, f"{arguments}: {done.err}")
    return done.text


def steady(status):
    for node in status["nodes"]:
        for name in VOLATILE:
            node[name] = type(node[name])
    return status


def expect_status_of_cli(c, node):
    wait_until(lambda: steady(get(node, "/v1/status")) == steady(c.status()),
               20, "/v1/status equals `coatcheck -o json status`")


def reachable(document):
    return [n["node"] for n in document["nodes"] if n["reachable"]]


@test
def status_over_http_is_that_of_the_command_line():
    """Breaks if the documents differ, or if the route needs the console."""
    with Cluster(groups=2, options=("--http-api",)) as c:
        expect_status_of_cli(c, c.nodes[2])


@test
def a_blank_node_serves_the_console_and_says_that_it_is_blank():
    """Breaks if an embedded file differs from its source, or lacks the CSP
    header."""
    with Cluster(nodes=1, start=False, options=API) as c:
        node = c.nodes[1]
        node.start()
        node.wait_ready()
        files = {str(p.relative_to(SOURCES)): p for p in SOURCES.rglob("*")
                 if p.suffix in (".html", ".css", ".js", ".svg", ".png")}
        with Http(node, auth=None) as h:
            for name, path in {**files, "": files["index.html"]}.items():
                r = h.request("GET", f"/console/{name}",
                              headers={"If-None-Match": '"older"'})
                expect(r.body == path.read_bytes(), f"{name}: {r}")
                expect("default-src 'none'"
                       in r.headers["Content-Security-Policy"], name)
                r = h.request("GET", f"/console/{name}",
                              headers={"If-None-Match": r.headers["ETag"]})
                expect(r.status == 304, f"{name} again: {r}")
            r = h.request("GET", "/console/chart.js")
            expect(b"Chart" in r.body and
                   r.headers.get_content_type() == "text/javascript", f"{r}")
            expect(h.request("GET", "/console/README.md").status == 404, "404")
        d = until(node, reachable, "its own status")
        expect(d["cluster"] is None and d["nodes"][0]["state"] == "blank", d)
        expect(get(node, "series") == {"points": []}, "no history")
        expect(get(node, "series?step=minute") == {"points": []}, "no minutes")
        get(node, "series?step=hour", 400)
        expect(get(node, "slow")["requests"] == [], "no slow requests")
        for route in ("slots", "users", "keyspaces"):
            expect(get(node, route, 503)["error"]["code"] == "NOT_INITIALISED",
                   route)
        expect_status_of_cli(c, node)


@test
def cached_cluster_data_needs_the_rights_of_the_command_line():
    """Breaks if one viewer gets what was collected for another."""
    with Cluster(nodes=1, groups=1, options=API) as c:
        def add(user, role):
            run(c, "user", "add", user, f"--role={role}",
                "--new-password-file=-", stdin=b"sesame\n")
            return basic(user, "sesame")
        node = c.nodes[1]
        run(c, "keyspace", "create", "shop")
        root = add("root", "admin")
        c.prefix = ["env", "COATCHECK_USER=root", "COATCHECK_PASSWORD=sesame"]
        run(c, "role", "add", "carts", "--read", "shop/<cart>")
        ann, ops = add("ann", "carts"), add("ops", "operator")
        for route in ROUTES:
            get(node, route, auth=root)
            get(node, route, 401, auth=None)
            get(node, route, 403 if route == "users" else 200, auth=ops)
        for route in (*FOR_OPERATORS, "users"):
            get(node, route, 403, auth=ann)
        expect(get(node, "keyspaces", auth=ann)["keyspaces"] ==
               [{"name": "shop", "read": [{"prefix": "<cart>"}], "write": []}],
               "only the keyspace of her role")
        expect(get(node, "users", auth=root) ==
               {f"{kind}s": json.loads(run(c, kind, "list"))
                for kind in ("user", "role")}, "the lists of the CLI")


@test(full=True)
def a_node_shows_the_cluster_while_others_freeze_and_die():
    """Breaks if an unresponsive node delays the status or is still shown as
    down after it returns, or if the status needs a majority."""
    with Cluster(groups=2, options=API, secure=True) as c:
        node = c.nodes[1]
        d = until(node, lambda d: d["healthy"] and d["plan"] and
                  all("cpu_percent" in n for n in d["nodes"]), "all figures")
        for n in d["nodes"]:
            expect(int(n["certificate_expires_ms"]) > int(d["time_ms"]) and
                   int(n["disk_free_bytes"]) and len(n["peers_up"]) == 2, n)
        c.nodes[3].pause()
        d = until(node, lambda d: reachable(d) == [1, 2], "node 3 is silent")
        expect(not d["healthy"] and int(d["nodes"][2]["silent_ms"]), d)
        c.nodes[3].resume()
        until(node, lambda d: d["healthy"], "node 3 is back")
        c.nodes[2].kill()
        c.nodes[3].kill()
        d = until(node, lambda d: d["nodes"][0].get("alarms") and
                  not any(g["leader"] for g in d["groups"]), "no majority")
        expect(reachable(d) == [1] and d["plan"] is None, d)
        expect([m["role"] for m in d["groups"][1]["members"]]
               .count("unreachable") == 2, d)
        until(node, lambda d: len(d["missing_nodes"]) == 2, "gaps", "slow")
        expect(node.stop() == 0, "it stops cleanly")


@test(full=True)
def viewers_share_samples_and_find_the_load_of_other_nodes():
    """Breaks if there is no history before the first viewer, or if each viewer
    takes its own samples."""
    options = (*API, "--slow-ms", "0", "--threads", "2")
    with Cluster(groups=2, options=options) as c:
        node = c.nodes[1]

        def has_load(d):
            with closing(Resp(c.nodes[2].redis_port)) as r:
                expect(r.ask("SET", "a", "1") == "OK" and r.ask("GET", "a"),
                       "a write and a read")
            return any(p["read_p99_us"] and p["write_p50_us"] and p["requests"]
                       and p["sync_p99_us"] for p in d["points"])
        last = until(node, has_load, "load", "series")["points"][-1]["time_ms"]
        until(node, lambda d: any(r["node"] == 2 for r in d["requests"]),
              "slow requests of node 2", "slow")
        seen = until(node, lambda d: d["plan"], "a plan")["time_ms"]
        until(node, lambda d: d["time_ms"] != seen, "the next sample")
        expect(all(r["command"] != "plan"
                   for r in get(node, "slow")["requests"]), "its own requests")
        began = time.monotonic()
        with ThreadPoolExecutor(8) as pool:
            samples = set(pool.map(lambda _: get(node, "cluster")["time_ms"],
                                   range(400)))
        expect(len(samples) <= time.monotonic() - began + 2, samples)
        points = get(node, f"series?after={last}")["points"]
        expect(points and points[0]["time_ms"] > last, points)
        get(node, "series?after=-1", 400)


@test(full=True)
def the_console_follows_a_move_of_slots():
    """Breaks if the reported slot ranges have gaps, or a running slot move
    shows no progress."""
    with Cluster(nodes=1, groups=2, options=API) as c:
        node = c.nodes[1]
        owners = [group for first, last, group in get(node, "slots")["ranges"]
                  for _ in range(first, last + 1)]
        expect(len(owners) == 16384, "each slot has one owner")
        expect(get(node, "slots?key=%7Bhello%7Dx") ==
               {"slot": 866, "group": owners[866]}, "the slot of a key")
        get(node, "slots?key=a&keyspace=missing", 404)
        with closing(Resp(node.redis_port)) as r:
            for i in range(200):
                expect(r.ask("SET", str(i), b"v" * 50000) == "OK", "SET")
        run(c, "move-rate", "64K")
        run(c, "move", "slots", "group=1", "--to", "2")
        move = until(node, lambda d: d["moves"] and
                     int(d["moves"][0].get("bytes_copied", 0)),
                     "progress")["moves"][0]
        expect((move["from"], move["to"], move["slots"]) ==
               (1, 2, owners.count(1)) and int(move["bytes_estimate"]), move)
        run(c, "move-rate", "64M")
        until(node, lambda d: d["ranges"] == [[0, 16383, 2]] and
              not d["planned"], "the move has ended", "slots")
