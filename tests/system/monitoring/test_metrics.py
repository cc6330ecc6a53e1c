"""test_metrics.py - checks the metrics of real nodes with promtool, and
against the manual and the alert rules."""
import json
import os
import re
import shutil
import subprocess
import tempfile
import time

from cluster import BUSY, Cluster, authority_of, expect, wait_until
from harness import skip, test
from history.agents import Agent, ask
from namespaces import NetCluster
from paths import ROOT
from resp import Resp
from scrape import fetch, metric, samples

MONITORING = os.path.join(ROOT, "deploy", "monitoring")
LABEL_VALUES_MAX = {"alarm": 64, "status": 64, "op": 32}


def text_of(*path):
    with open(os.path.join(*path)) as f:
        return f.read()


def promtool(*arguments, stdin=""):
    if not shutil.which("promtool"):
        skip("promtool is not installed")
    done = subprocess.run(["promtool", *arguments], cwd=MONITORING, text=True,
                          input=stdin, capture_output=True, timeout=60 * BUSY)
    expect(done.returncode == 0,
           f"promtool {' '.join(arguments)}: {done.stdout}{done.stderr}")


def compare_with_manual(text):
    """Checks that a node serves the names, types and labels that the manual's
    generator has read from the source, and that labels have few values."""
    manual = {name: (kind, re.findall(r"\w+", labels))
              for name, kind, labels in re.findall(
                  r"^\| `(\w+)` \| (gauge|counter|histogram) \|([^|]*)\|",
                  text_of(ROOT, "docs/reference/metrics.md"), flags=re.M)}
    types = dict(re.findall(r"^# TYPE (\w+) (\w+)$", text, flags=re.M))
    differ = set(types.items()) ^ {(n, m[0]) for n, m in manual.items()}
    expect(not differ, f"only in the manual, or only served: {differ}")
    values = {}
    for name, labels, _ in samples(text):
        family = name if name in types else name.rsplit("_", 1)[0]
        labels.pop("le", None)
        expect(set(labels) == set(manual[family][1]), f"{name} has {labels}")
        for label, value in labels.items():
            values.setdefault((family, label), set()).add(value)
    for (family, label), seen in values.items():
        expect(len(seen) <= LABEL_VALUES_MAX.get(label, 8),
               f"{family} has {len(seen)} values of {label}")


def compare_with_queries(text, file, queries):
    """Checks that the metrics and label values in `queries` occur in the
    metrics page `text`."""
    served = samples(text)
    named = re.findall(r"\b((?:coatcheck|process)_\w+)(\{[^}]*\})?", queries)
    expect(len(named) > 15, f"{file} names only {named}")
    for name, matchers in named:
        series = [labels for n, labels, _ in served if n == name]
        expect(series, f"{file} names {name}, which is not served")
        for label, values in re.findall(r'(\w+)[=!~]+"([^"$]*)"', matchers):
            unknown = set(values.split("|")) - {s.get(label) for s in series}
            expect(not unknown, f"{name} has no {label} {unknown}")


def check_dashboard(text):
    """Checks that the dashboard's queries are valid and group by existing
    labels."""
    panels = json.loads(text_of(MONITORING, "dashboard.json"))["panels"]
    queries = [target["expr"].replace("$__rate_interval", "1m")
               for panel in panels for target in panel.get("targets", ())]
    compare_with_queries(text, "dashboard.json", "\n".join(queries))
    served = {name: {"instance", *labels} for name, labels, _ in samples(text)}
    for labels, name in re.findall(r"by \((.*?)\).*?(coatcheck_\w+)",
                                   "\n".join(queries)):
        expect(set(labels.split(", ")) <= served[name], f"{name} by {labels}")
    rules = [{"record": f"q{i}", "expr": q} for i, q in enumerate(queries)]
    with tempfile.NamedTemporaryFile("w") as f:
        json.dump({"groups": [{"name": "dashboard", "rules": rules}]}, f)
        f.flush()
        promtool("check", "rules", f.name)


@test(ci=True)
def metrics_tell_what_happened_and_are_those_of_the_manual():
    """Breaks if Prometheus rejects the page, if a metric does not follow what
    it counts, or if the manual, rules or dashboard name a missing metric."""
    with Cluster(groups=3, secure=True, options=("--threads", "2")) as c:
        c.wait_homes()
        nodes, first = c.nodes.values(), c.nodes[1]
        done = c.cli("keyspace", "create", "carts", "--bytes-max", "1000000")
        expect(done.code == 0, f"keyspace create: {done.err}")
        door = Resp(first.redis_port)
        for i in range(20):
            expect(c.cli("-k", "carts", "set", f"k{i}", "v").code == 0, "set")
            door.ask("SET", f"k{i}", "v")
            door.ask("GET", f"k{i}")
        door.close()

        def total(name, **labels):
            return sum(metric(n, "coatcheck_" + name, **labels) for n in nodes)
        wait_until(lambda: total("keyspace_keys", keyspace="carts") == 20, 30,
                   "the leaders' parts of a keyspace add up")
        wait_until(lambda: total("peer_up") == 6 and
                   total("groups", role="leader") == 4, 30, "all is well")
        expect(total("keyspace_limit_bytes") == 3000000, "the limit")
        expect(total("requests_total", door="redis", op="get") >= 20, "gets")
        for name in ("forwarded_total", "request_duration_seconds_sum",
                     "commit_duration_seconds_sum",
                     "read_round_duration_seconds_sum",
                     "apply_duration_seconds_sum", "peer_round_trip_seconds",
                     "log_sync_duration_seconds_sum", "log_bytes",
                     "store_bytes", "keys_estimate", "memory_bytes",
                     "tls_handshakes_total",
                     "certificate_expiry_timestamp_seconds"):
            expect(total(name) > 0, f"{name} is 0")
        # Check that mean durations are plausible. An unset start time would
        # make one as long as the host's uptime.
        for name in ("request", "commit", "read_round"):
            name += "_duration_seconds_"
            expect(total(name + "sum") / total(name + "count") <
                   total("uptime_seconds"), f"{name}sum is more than can be")
        ask(c, "archive", "start", "--every", "100ms")
        with Agent(c) as agent:
            agent.wait(lambda: "restorable from" in ask(c, "status"), "window")
        text = fetch(c.nodes[c.wait_home(0)], "/metrics?groups=1")[1]
    expect('op="lock"' not in text, "an operation between nodes has a series")
    compare_with_manual(text)
    compare_with_queries(text, "alerts.yml", text_of(MONITORING, "alerts.yml"))
    check_dashboard(text)
    promtool("check", "metrics", stdin=text)


@test(ci=True)
def alert_rules_fire_when_they_should():
    """Breaks if Prometheus refuses a file of deploy/monitoring, or if a rule
    stays silent, fires for a healthy node, or has no test."""
    files = "alerts_test.yml", "alerts_backup_test.yml"
    tests = "".join(text_of(MONITORING, file) for file in files)
    for name in re.findall(r"alert: (\w+)", text_of(MONITORING, "alerts.yml")):
        expect(f'alertname="{name}"' in tests, f"{name} has no test")
    promtool("check", "config", "prometheus.yml")
    promtool("check", "rules", "alerts.yml")
    promtool("test", "rules", *files)


@test
def the_dashboard_and_the_rules_keep_clusters_apart():
    """Breaks if a query mixes Helm releases, which share their job and may
    share pod names, or if a cluster that lacks a label cannot be chosen."""
    names = "cluster", "namespace", "service"
    clusters = [("", "", ""), ("main", "", ""), ("", "a", "x-nodes"),
                ("", "a", "y-nodes"), ("", "b", "x-nodes")]
    dashboard = json.loads(text_of(MONITORING, "dashboard.json"))
    menus = {v["name"]: v["query"] for v in dashboard["templating"]["list"]}
    queries = [target["expr"] for panel in dashboard["panels"]
               for target in panel.get("targets", ())] + [menus["instance"]]
    selectors = set(re.findall(r"\b(?:up|(?:coatcheck|process)_\w+)\b"
                               r'\{?((?:\w+=~"\$\w+",?)*)', " ".join(queries)))
    series, cases = [], []

    def must_give(query, chosen, results):
        cases.append({"expr": re.sub(r"\$(\w+)", lambda m: chosen[m[1]], query),
                      "exp_samples": [{"labels": labels, "value": 1}
                                      for labels in results]})
    for values in clusters:
        labels = "".join(f',{n}="{v}"' for n, v in zip(names, values) if v)
        series.append(f'up{{job="coatcheck",instance="pod-0"{labels}}}')
        chosen = {"job": "coatcheck", "instance": ".*", "__range": "1h"}
        for i, name in enumerate(names):
            must_give(menus[name].removeprefix("query_result"), chosen,
                      {f'{{{name}="{other[i] or "(none)?"}"}}'
                       for other in clusters if other[:i] == values[:i]})
            chosen[name] = values[i] or "(none)?"
        for selector in selectors:
            must_give(f"up{{{selector}}}", chosen, series[-1:])
    with tempfile.NamedTemporaryFile("w") as f:
        json.dump({"tests": [{
            "interval": "1m", "promql_expr_test": cases, "input_series": [
                {"series": s, "values": "1"} for s in series]}]}, f)
        f.flush()
        promtool("test", "rules", f.name)
    for whole, kept in re.findall(
            r"\b((?:sum|min|max|avg|count|group|on)(?: by)? ?\((.*?)\))",
            text_of(MONITORING, "alerts.yml")):
        expect(set(names) <= set(kept.split(", ")), f"{whole} mixes clusters")


@test
def every_node_reports_the_last_completed_backup():
    """Breaks if a backup that fails halfway silences the alert, or if a
    restart loses the time."""
    with Cluster(groups=1) as c:
        def times():
            return {metric(n, "coatcheck_last_backup_timestamp_seconds")
                    for n in c.nodes.values()}
        c.set("k", os.urandom(100_000))
        prefix = c.prefix
        c.prefix = [*prefix, "env", "--ignore-signal=XFSZ", "prlimit",
                    "--fsize=50000"]
        done = c.cli("backup", f"{c.folder}/cut")
        expect(done.code and "too large" in done.err, f"cut off: {done.err}")
        c.prefix = prefix
        c.wait_healthy()
        expect(times() == {0}, "a failed backup counts")

        start = int(time.time())
        done = c.cli("backup", f"{c.folder}/series", "--keep", "1")
        expect(done.code == 0, f"backup: {done.err}")
        wait_until(lambda: min(times()) >= start, 30, "all nodes have the time")
        before = times()
        expect(max(before) <= time.time(), f"{before} is in the future")
        c.kill_all_and_start()
        wait_until(lambda: times() == before, 30, "the time has survived")


@test
def other_machines_get_probes_and_metrics_only_if_they_are_open():
    """Breaks if a remote client is treated as local, or metrics-open has no
    effect."""
    with NetCluster(nodes=1, groups=1) as c:
        node = c.nodes[1]

        def curl(path):
            return subprocess.run(
                [*c.prefix, "curl", "-s", "--noproxy", "*", "-w",
                 "%{http_code}", f"http://{node.host}:{node.http_port}{path}"],
                capture_output=True, text=True, timeout=30 * BUSY).stdout
        expect(curl("/livez") == "ok\n200", "probes are for everybody")
        said = curl("/metrics")
        expect(said.endswith("metrics-open\n403"), f"closed: {said[-200:]}")
        expect(node.stop() == 0, "stops with 0")
        node.extra.append("--metrics-open")
        node.start().wait_ready()
        said = curl("/metrics")
        expect(said.endswith("\n200"), f"open: {said[-200:]}")


@test
def other_machines_log_in_for_metrics():
    """Breaks if metrics are served without the right, if a login outlasts its
    request or its token, or if probes need one."""
    with NetCluster(nodes=1, groups=1, secure=True) as c:
        node, ca = c.nodes[1], authority_of(c.folder)
        cert, key = ca.user("admin")

        def admin(*words):
            done = c.cli("--cert", cert, "--key", key, *words, stdin=b"sesame")
            expect(done.code == 0, f"{words}: {done.err}")
            return done.text.strip()

        def curl(*logins, path="/metrics"):
            """Sends one request per login on a single connection. Returns the
            output."""
            words = []
            for login in logins:
                words += ["--next", "-s", "--noproxy", "*", "--cacert", ca.cert,
                          "-w", "code %{http_code}\n",
                          *(["-u", login] if login else []),
                          f"https://{node.host}:{node.http_port}{path}"]
            return subprocess.run([*c.prefix, "curl", *words[1:]], text=True,
                                  capture_output=True, timeout=60 * BUSY).stdout

        def codes(*logins, **where):
            return " ".join(re.findall(r"^code (\d+)", curl(*logins, **where),
                                       flags=re.M))
        admin("user", "add", "admin", "--role=admin", "--no-password")
        for name, role in (("eye", "operator"), ("anna", "reader")):
            admin("user", "add", name, f"--role={role}",
                  "--new-password-file=-")
        token = "eye:" + admin("token", "create", "eye", "prometheus")
        got = codes("", "eye:sesame", "eye:sesame", "", "eye:wrong",
                    "eye:wrong", "anna:sesame", token)
        expect(got == "401 200 200 401 401 401 403 200", got)
        expect(codes("", path="/livez") == "200", "probes need no login")
        text = curl(token)
        for line in ('logins_total{result="wrong"} 2', "denied_total 1",
                     'alarm{alarm="insecure"} 1'):
            expect(f"coatcheck_{line}\n" in text, f"no {line}: {text[:200]}")
        admin("token", "revoke", "eye", "prometheus")
        expect(codes(token) == "401", "the token is revoked")
