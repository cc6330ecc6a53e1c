"""test_http_json.py - JSON documents in the REST API and the command line."""
import concurrent.futures
import json

from cluster import Cluster, expect
from harness import test
from http_api.event_stream import EventStream
from http_api.test_http_keys import refused, same, scan
from http_client import API, Http, basic
from security.test_users import add, done, guarded

CART = b'{"z":18446744073709551617,"price":19.90,"a":[{"n":1},{"n":2}]}'


def ask(h, method, key, status, body=None, says="", **headers):
    """A request for /v1/json/KEY that must end with this status and text."""
    r = h.request(method, "/v1/json/" + key, body,
                  {k.replace("_", "-"): v for k, v in headers.items()})
    expect(r.status == status and says.encode() in r.body,
           f"{method} {key} {headers}: {r}")
    return r


def redis(h, *words):
    return h.request("POST", "/redis", list(words)).json()["result"]


def check_paths(h):
    ask(h, "GET", "d", 404)
    ask(h, "PUT", "d?path=$.a", 404, b"1", "no such key")
    ask(h, "PUT", "d", 204, b" " + CART + b"\n")
    r = ask(h, "GET", "?key=d", 200)
    same((r.body, r.headers.get_content_type()), (CART, "application/json"))
    same(r.headers["X-Content-Type-Options"], "nosniff")
    expect("sandbox" in r.headers["Content-Security-Policy"], r.headers)
    same(ask(h, "HEAD", "d", 200).headers["Content-Length"], str(len(CART)))
    for path, text in (("$..n", b"[1,2]"), (".price", b"19.90"), ("$.x", b"[]"),
                       (".a[0]&indent=2", b'{\n  "n": 1\n}')):
        same(ask(h, "GET", "d?path=" + path, 200).body, text)
    ask(h, "PUT", "d?path=$..n", 204, b"0")
    ask(h, "PATCH", "d", 204, b'{"z":null,"o":{"p":1}}')
    ask(h, "PATCH", "d?path=.o", 204, b'{"q":2}',
        Content_Type="application/merge-patch+json; charset=utf-8")
    tag = ask(h, "DELETE", "d?path=$.a[0]", 204).headers["ETag"]
    same(ask(h, "GET", "d", 200, If_Match=tag).body,
         b'{"price":19.90,"a":[{"n":0}],"o":{"p":1,"q":2}}')
    same(ask(h, "DELETE", "d", 204).headers["ETag"], None)
    ask(h, "DELETE", "d", 404)


def check_errors_change_nothing(h):
    tag = ask(h, "PUT", "e", 204, CART).headers["ETag"]
    redis(h, "SET", "text", "1")
    for method in ("PUT", "PATCH"):
        for path, status, body, says in (
                ("$", 400, b'{"a":}', "JSON at offset 5"),
                ("$", 400, b"", "offset 0"), ("a", 400, b"1", "offset 0"),
                ("$.a[", 400, b"1", "path at offset 4"),
                ("$.x.y", 404, b"1", "parent"), ("$..x", 404, b"1", "nothing"),
                ("$.a[9]", 404, b"1", "index"),
                ("$.z", 413, b"[" * 128 + b"]" * 128, "128 levels")):
            ask(h, method, f"e?ttl_ms=1&path={path}", status, body, says)
        ask(h, method, "text?ttl_ms=1", 409, b"1", "JSON document")
    for method in ("GET", "DELETE"):
        ask(h, method, "e?path=.x", 404)
        ask(h, method, "e?path=", 400)
        ask(h, method, "text", 409, says="WRONG_TYPE")
        ask(h, method, "", 400, says="KEY_EMPTY")
    ask(h, "PATCH", "e", 415, b"[]", Content_Type="application/json-patch+json")
    patch = b' [{"value":{"op":1}, "path":"/a", "op":"add"}]'
    for kind in ("application/json", "application/merge-patch+json"):
        ask(h, "PATCH", "e", 415, patch, "RFC 6902", Content_Type=kind)
    ask(h, "PATCH", "e", 415, b"[ ]", "RFC 6902")
    for body in (b'[{"op":"add","x":{"path":"/"}}]', b'["op","path"]'):
        ask(h, "PATCH", "list", 204, body)
        same(ask(h, "GET", "list", 200).body, body)
    for encoding in ("utf-8-sig", "utf-16"):
        ask(h, "PUT", "list", 204, '["ü"]'.encode(encoding))
        same(ask(h, "GET", "list", 200).body.decode(), '["ü"]')
    ask(h, "PUT", "e", 400, b"\xff\xfe1", "UTF-16")
    ask(h, "DELETE", "list", 204)
    ask(h, "PATCH", "e", 403, b"1", Sec_Fetch_Site="cross-site")
    expect("PATCH" in ask(h, "POST", "e", 405).headers["Allow"], "Allow")
    ask(h, "GET", "e", 304, If_None_Match=tag)
    same((redis(h, "TTL", "e"), redis(h, "TTL", "text")), (-1, -1))


def check_conditions(h):
    ask(h, "PATCH", "c", 412, b"{}", If_Match="*")
    old = ask(h, "PUT", "c", 204, b"{}", If_None_Match="*").headers["ETag"]
    ask(h, "PUT", "c", 412, b"{}", "NOT_MET", If_None_Match="*")
    redis(h, "EXPIRE", "c", 9000)
    new = ask(h, "PATCH", "c", 204, b'{"a":1}', If_Match=old).headers["ETag"]
    for method, body in (("PUT", b"1"), ("PATCH", b"1"), ("DELETE", None),
                         ("GET", None)):
        ask(h, method, "c", 412, body, If_Match=old)
    ask(h, "DELETE", "c", 204, If_Match=new)


def check_expiry(c, h):
    done(c, "keyspace", "create", "brief", "--default-ttl", "5h")
    for key, usual in (("t?", 0), ("t?keyspace=brief", 5)):
        for method, query, hours in (
                ("PATCH", "", usual), ("PUT", "ttl_ms=3600000", 1),
                ("PUT", "keep_ttl=1", 1), ("PUT", "path=$.a", 1),
                ("PATCH", "", 1), ("PATCH", "ttl_ms=7200000", 2),
                ("PUT", "", usual)):
            ask(h, method, f"{key}&{query}", 204, b"{}")
            left = ask(h, "GET", key, 200).headers.get("Coatcheck-Ttl-Ms", 0)
            same((query, round(int(left) / 3600000)), (query, hours))


def check_other_routes(c, h):
    with EventStream(c.nodes[1], "key=w") as events:
        tag = ask(h, "PUT", "w", 204, ["x" * 9000]).headers["ETag"]
        entry = {"key": "w", "version": tag.strip('"'), "type": "ReJSON-RL"}
        same(events.next(), ("put", entry))
        redis(h, "BF.ADD", "wb", "x")
        for name in ("json", "ReJSON-RL"):
            same(scan(h, "prefix=w&type=" + name)[0],
                 [{**entry, "expires_at_ms": None}])
        same([(e["type"], e.get("length")) for e in scan(h, "type=bloom")[0]],
             [("MBbloom--", None)])
        r = h.request("GET", "/v1/kv/w")
        expect(r.status == 409 and b"/v1/json" in r.body, r)
        refused(h.request("DELETE", "/v1/kv/w?path=$[0]"), 400, "INVALID")
        ask(h, "PUT", "w?path=$[1]&ttl_ms=1", 404, b"1")
        ask(h, "PUT", "w?path=$[0]&ttl_ms=1", 204, b"1")
        same([events.next()[0], events.next()[0]], ["put", "expire"])


@test
def http_documents_have_paths_conditions_and_expiry():
    """Breaks if a status code changes with a command's error text, or a refused
    write still sets its TTL."""
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h:
        check_paths(h)
        check_errors_change_nothing(h)
        check_conditions(h)
        check_expiry(c, h)
        check_other_routes(c, h)


def count_up(node, times):
    with Http(node) as h:
        while times:
            r = ask(h, "GET", "d?path=.n", 200)
            r = h.request("PATCH", "/v1/json/d", {"n": r.json() + 1},
                          {"If-Match": r.headers["ETag"]})
            expect(r.status in (204, 412), r)
            times -= r.status == 204


@test(ci=True)
def http_documents_are_edited_once_through_any_node():
    """Breaks if an ETag belongs to another text, a repetition is executed, or a
    condition fails when a replica must first read the document from disk."""
    with Cluster(nodes=3, groups=1, options=API) as c:
        with Http(c.nodes[1]) as h:
            large = {"n": 0, "a": [1, 2, 3], "pad": "x" * (3 << 20)}
            tag = ask(h, "PUT", "d?ttl_ms=9000000", 204, large,
                      If_None_Match="*").headers["ETag"]
            ask(h, "PUT", "d", 412, large, If_None_Match="*")
        for node in c.nodes.values():
            node.stop()
            node.start().wait_ready()
        c.wait_healthy()
        tags = set()
        for node in c.nodes.values():
            with Http(node) as h:
                tags.add(ask(h, "DELETE", "d?path=.a[0]", 204, If_Match=tag,
                             Idempotency_Key="1").headers["ETag"])
                ask(h, "DELETE", "d?path=.a[1]", 422, If_Match=tag,
                    Idempotency_Key="1")
                ask(h, "PUT", "d", 400, b"[", "offset 1", Idempotency_Key="2")
                ask(h, "PUT", "d", 412, b"1", If_Match=tag, Idempotency_Key="3")
                r = ask(h, "GET", "d", 200)
                same(r.json(), {**large, "a": [2, 3]})
                same({r.headers["ETag"]}, tags)
                expect(r.headers["Coatcheck-Ttl-Ms"], r.headers)
        with Http(c.nodes[1]) as h, \
                concurrent.futures.ThreadPoolExecutor(3) as pool:
            ask(h, "PUT", "d", 204, {"n": 0})
            list(pool.map(count_up, c.nodes.values(), [10] * 3))
            same(ask(h, "GET", "d", 200).json(), {"n": 30})


@test(ci=True, plain="it has its own users")
def http_documents_have_the_rights_of_each_request():
    """Breaks if a reader can write, with or without an idempotency key."""
    root, anna = basic("root", "sesame"), basic("anna", "sesame")
    with guarded(nodes=1, options=API) as c, Http(c.nodes[1], anna) as h:
        done(c, "role", "add", "some", "--read", "default/a")
        add(c, "anna", "some")
        for key in "ab":
            ask(h, "PUT", key, 204, b"1", Authorization=root)
        ask(h, "GET", "b", 403)
        ask(h, "GET", "a", 401, Authorization=basic("anna", "wrong"))
        for method, body in (("PUT", b"2"), ("PATCH", b"2"), ("DELETE", None)):
            ask(h, method, "a", 403, body)
            ask(h, method, "a", 403, body, Idempotency_Key=method)
        same(ask(h, "GET", "a", 200).body, b"1")


@test(ci=True)
def the_command_line_gets_sets_and_lists_documents():
    """Breaks if a document loses digits, or turns into a string."""
    with Cluster(nodes=1, groups=1) as c:
        def fails(says, *words):
            r = c.cli(*words)
            expect(r.code and says in r.err, r.err)

        text, store = CART.decode(), ("set", "--type", "json")
        done(c, *store, "d", text, "--ttl", "9h", "--if-absent")
        fails("offset 1", *store, "d", "[")
        fails("condition", *store, "d", "1", "--if-absent")
        fails("cannot be combined", *store, "d", "1", "--previous")
        fails("string or json", "set", "--type", "hash", "d", "1")
        same(c.cli("get", "d").text, text)
        got = json.loads(c.cli("-o", "json", "get", "--stale", "d").text)
        same((got["type"], got["value"], round(got["ttl_ms"] / 3600000)),
             ("ReJSON-RL", text, 9))
        done(c, *store, "d", "1", "--if-version", str(got["version"]))
        done(c, "run", "BF.ADD", "b", "x")
        fails("another type", "get", "b")
        same(c.cli("scan", "--type", "json").text, "d\t\t(ReJSON-RL)\n")
        same(c.cli("scan", "--type", "bloom").text, "b\t\t(MBbloom--)\n")


@test(ci=True)
def files_are_stored_as_documents():
    """Breaks if rows stay strings, or a row replaces another in silence."""
    with Cluster(nodes=1, groups=2) as c:
        def load(text, *options):
            return c.cli("load", "--type", "json", *options, "-",
                         stdin=text.encode())

        def stored(key):
            got = json.loads(c.cli("-o", "json", "get", key).text)
            return got["type"], got["value"], bool(got.get("ttl_ms"))

        c.cli("set", "--type", "json", "w", "-", stdin='["ü"]'.encode("utf-16"))
        same(stored("w"), ("ReJSON-RL", '["ü"]', False))
        done(c, "set", "k1", "a string")
        rows = [f'{{"sku":"k{i}","price":1.50}}' for i in (*range(900), 7, 8)]
        r = load("\n".join(rows), "--key", "sku")
        expect(r.code == 0 and 'line 901 repeats the key "k7"' in r.err
               and "in all: 2\n" in r.err, r.err)
        same(stored("k1"), ("ReJSON-RL", rows[1], False))
        r = load('{"key":"t","value":[1],"ttl_ms":900000}\n'
                 '{"key":"k1","value":"no JSON"}')
        expect(r.code == 2 and "line 2" in r.err and "repeats" not in r.err,
               r.err)
        same((stored("t"), stored("k1")[1]),
             (("ReJSON-RL", "[1]", True), rows[1]))
        done(c, "keyspace", "alter", "default", "--default-ttl", "1h")
        load('{"key":"a","value":1}\n{"key":"b","value":2,"persist":true}')
        same((stored("a")[2], stored("b")[2]), (True, False))
