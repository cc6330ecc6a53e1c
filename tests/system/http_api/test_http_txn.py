"""test_http_txn.py - transactions with conditions over HTTP."""
import json

from cluster import Cluster, expect
from harness import test
from http_api.test_http_keys import ask, refused, same
from http_client import API, Http

SET = {"op": "set", "key": "untouched", "value": "1"}
MALFORMED = [
    b"", b"{", b"[]", b"{}", b"[" * 100000, b'{"then":[],"then":[]}',
    {"iff": [], "then": [SET]}, {"if": {}, "then": [SET]}, {"then": [SET, 1]},
    *({"if": [{"key": "a", **rest}], "then": [SET]} for rest in (
        {}, {"version": 1}, {"version": "-1"}, {"version": "9" * 20},
        {"number": "x"}, {"value": "1", "is": "=="},
        {"value": "1", "version": "1"})),
    *({"then": [{**SET, **rest}]} for rest in (
        {"op": "get"}, {"op": "put"}, {"ttl_ms": 0}, {"ttl": 5}, {"value": 1},
        {"key_base64": "YQ=="}))]


def check_conditions(c, h, names):
    first, *others = names
    for name in names:
        ask(h, "PUT", name, 204, b"5")
    for failing in (None, 0, 3):
        got = h.request("POST", "/v1/txn", {
            "if": [{"key": name, "number": "4",
                    "is": "<" if failing is not None and i >= failing else ">"}
                   for i, name in enumerate(names)],
            "then": [{"op": "incr", "key": first, "by": 2}],
            "else": [{"op": "get", "key": first}]}).json()
        same((got["ran"], got.get("failed_condition")),
             ("then" if failing is None else "else", failing))
        same(got["results"][0]["value"], "7")
    clauses = [f"if present {first}", "if fence lock 1",
               *(f"if absent {name}" for name in others)]
    got = c.cli("txn", *clauses)
    same(got.code, 1)
    expect(f"'{clauses[2]}' does not hold" in got.err, got.err)
    got = json.loads(c.cli("-o", "json", "txn", *clauses).text)
    same((got["failed_condition"], got["failed_clause"]), (1, clauses[2]))


@test
def a_transaction_names_its_failed_condition():
    """Breaks if the wrong condition is named, in one group or across groups, or
    if a malformed transaction is executed."""
    with Cluster(nodes=1, groups=3, options=API) as c, Http(c.nodes[1]) as h:
        def run(body):
            return h.request("POST", "/v1/txn", body)

        check_conditions(c, h, [f"{{lock}}{i}" for i in range(6)])
        check_conditions(c, h, list("abcdef"))
        for body in MALFORMED:
            refused(run(body), 400, "INVALID")
        refused(run({"then": [SET] * 129}), 413, "TOO_LARGE")
        refused(run({"fence": [{"key": "a", "token": "x"}]}), 400, "INVALID")
        got = run({"fence": [{"key": "a", "token": "9"}], "then": [
            {"op": "set", "key": "s", "value_base64": "/w==", "ttl_ms": 900000},
            {"op": "append", "key": "s", "value": "\0"},
            {"op": "get", "key_base64": "cw=="}, {"op": "del", "key": "none"},
            {"op": "expire", "key": "a", "ttl_ms": 900000}]}).json()["results"]
        same((got[2]["value_base64"], got[3]["status"]), ("/wA=", "NOT_FOUND"))
        for key in "as":
            expect("Coatcheck-Ttl-Ms" in ask(h, "GET", key, 200).headers, key)
        got = run({"fence": [{"key": "a", "token": "8"}], "then": [SET]})
        same(got.json()["error"]["code"], "FENCED")
        got = run({"if": [{"key": "a", "version": "0"},
                          {"key": "s", "number": "1"}], "else": [SET]})
        refused(got, 409, "NOT_A_NUMBER")
        expect("condition 1" in got.json()["error"]["message"], got)
        ask(h, "GET", "untouched", 404)


@test
def a_transaction_across_groups_reports_its_versions():
    """Breaks if a reported version is not the key's, in a small or a large
    transaction, or if backups count the receipts as keys."""
    keys = list("abcdef")
    with Cluster(nodes=1, groups=3, options=API) as c, Http(c.nodes[1]) as h:
        def versions(reply):
            return [int(result["version"]) for result in reply["results"]]

        def run(**operation):
            return versions(h.request("POST", "/v1/txn", {"then": [
                {"key": key, **operation} for key in keys]}).json())

        for size in (1, 300_000):
            same(run(op="set", value="v" * size), run(op="get"))
        got = c.cli("-o", "json", "txn", *(f"then del {key}" for key in keys),
                    *(f"then set {key} w" for key in keys))
        same(versions(json.loads(got.text))[len(keys):], run(op="get"))
        got = c.cli("-o", "json", "backup", f"{c.folder}/backup")
        same(int(json.loads(got.text)["keys"]), len(keys))
