"""test_http_openapi.py - the OpenAPI file describes the running server."""
import json
import pathlib
import re

from cluster import Cluster, expect
from harness import test
from http_api.event_stream import EventStream
from http_client import API, Http
from tools import absent

ROOT = pathlib.Path(__file__).resolve().parents[3]
STALE, ANY = {"If-Match": '"0"'}, {"If-None-Match": "*"}
COMMANDS = [["SET", "r", {"base64": "/w=="}], ["INCR", "r"], ["MGET", "x", 1]]
DOC = "/v1/json/d"
LOCK = "/v1/locks/l?ttl_ms=900000"
ONCE = {"Idempotency-Key": "lock"}
REQUESTS = [
    ("PUT", "/v1/kv/a?ttl_ms=900000", b"1"), ("PUT", "/v1/kv/%ff", b"\0"),
    ("GET", "/v1/kv/a"), ("GET", "/v1/kv/a", None, ANY), ("GET", "/v1/kv/b"),
    ("HEAD", "/v1/kv/a"), ("HEAD", "/v1/kv/a", None, ANY), ("HEAD", "/v1/kv/b"),
    ("POST", "/v1/kv/a?incr=1"), ("POST", "/v1/kv/a?incr=1", None, STALE),
    ("PUT", "/v1/kv/a", b"", ANY), ("DELETE", "/v1/kv/a", None, STALE),
    ("POST", "/redis", ["HSET", "h", "f", 1]), ("POST", "/redis", ["NO"]),
    ("POST", "/redis/pipeline", COMMANDS),
    ("POST", "/redis/multi-exec", COMMANDS),
    ("POST", "/redis/set/r", b"1"), ("GET", "/redis/get/r"),
    ("GET", "/redis/del/r"),
    ("PUT", DOC + "?ttl_ms=900000", b"{}"), ("PUT", DOC, b"{"),
    ("PUT", DOC, b"1", ANY), ("PATCH", DOC, b'{"a":1}'),
    ("PATCH", DOC, b"1", ANY), ("PATCH", DOC, b"1", {"Content-Type": "a/b"}),
    ("GET", DOC), ("GET", DOC, None, ANY), ("GET", DOC + "?path=.b"),
    ("GET", "/v1/json/a"), ("HEAD", DOC), ("HEAD", DOC, None, ANY),
    ("DELETE", DOC + "?path=.a"), ("DELETE", DOC + "?path=.a"),
    ("DELETE", DOC, None, STALE),
    ("GET", "/v1/kv?delimiter=a"), ("GET", "/v1/kv?delimiter=%ff"),
    ("GET", "/v1/kv"), ("GET", "/v1/kv?limit=1"),
    ("DELETE", "/v1/kv/a"), ("DELETE", "/v1/kv/a"),
    ("POST", LOCK, None, ONCE), ("POST", LOCK), ("PUT", LOCK + "&token=1"),
    ("DELETE", "/v1/locks/l?token=1"),
    ("DELETE", "/v1/kv"), ("DELETE", "/v1/kv?prefix=r"),
    ("DELETE", "/v1/kv?all=1&dry_run=1"),
    ("POST", "/v1/txn", {"if": [{"key": "a", "version": "1"}],
                         "else": [{"op": "incr", "key": "n"}]}),
    ("GET", "/v1/status"), ("GET", "/v1/openapi.yaml"),
    ("GET", "/console/api/doctor"),
]


def resolve(node, root):
    """Returns a copy of `node` with every $ref expanded."""
    if isinstance(node, list):
        return [resolve(item, root) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        _, _, kind, name = node["$ref"].split("/")
        return resolve(root["components"][kind][name], root)
    return {key: resolve(value, root) for key, value in node.items()}


def check_request(h, paths, validate, method, url, body=None, headers=None):
    """Sends a request, and checks it and its response against the OpenAPI
    file. Returns the path, method and status."""
    path = url.partition("?")[0]
    if path not in paths:
        path = re.match("/v1/(kv|json|locks)/|/redis/", path)[0] + "{path}"
    operation = paths[path][method.lower()]
    if isinstance(body, list):
        validate(body, operation["requestBody"]["content"]["application/json"]
                 ["schema"])
    r = h.request(method, url, body, headers)
    responses = operation["responses"]
    described = responses.get(str(r.status), responses["default"])
    for name, header in described.get("headers", {}).items():
        if header.get("required") or name in r.headers:
            validate(r.headers[name], header["schema"])
    if r.body:
        kind = r.headers.get_content_type()
        schema = described["content"][kind].get("schema", {})
        for part in r.body.splitlines() if "ndjson" in kind else [r.body]:
            validate(json.loads(part) if "json" in kind else part.decode(),
                     schema)
    return path, method.lower(), str(r.status)


def check_parameters(h, path, method, item):
    """Checks that the server takes the documented parameters and bounds."""
    def message(query):
        r = h.request(method.upper(), f"{path.format(path='p')}?{query}")
        expect(r.status == 400, f"{method} {path}?{query}: {r}")
        return r.json()["error"]["message"]

    schemas = {p["name"]: p["schema"] for part in (item, item[method])
               for p in part.get("parameters", []) if p["in"] == "query"}
    taken = message("unknown=1").partition("takes: ")[2].split(", ")
    expect(set(taken) == set(schemas), f"{method} {path} takes {taken}")
    for name, schema in schemas.items():
        if schema["type"] != "string":
            words = message(f"{name}=x").split()
            expect(all(str(schema[bound]) in words for bound in schema
                       if bound in ("minimum", "maximum")), words)


@test
def the_openapi_file_describes_the_server():
    """Breaks if a route, parameter or response changes, but the OpenAPI file
    does not."""
    # Imported here, so that other tests run without these packages.
    try:
        import yaml
        from jsonschema import validate
    except ModuleNotFoundError as e:
        absent(e.name)
        raise

    text = (ROOT / "docs/reference/openapi.yaml").read_bytes()
    spec = yaml.safe_load(text)
    paths = {path.replace("{name}", "{path}"): item
             for path, item in resolve(spec, spec)["paths"].items()}
    routes = re.findall('{"(/(?:v1|redis|console/api/doctor).*?)", [A-Z]',
                        (ROOT / "node/front/http/routes.c").read_text())
    expect({r.replace("*", "{path}").rstrip("/") for r in routes} == set(paths),
           routes)
    with Cluster(nodes=1, groups=1, options=API) as c, Http(c.nodes[1]) as h, \
            EventStream(c.nodes[1]) as events:
        expect(h.request("GET", "/v1/openapi.yaml").body == text, "not served")
        seen = {check_request(h, paths, validate, *r) for r in REQUESTS}
        token = "token=" + h.request("GET", "/v1/kv/l").headers["ETag"][1:-1]
        for r in (("PUT", f"{LOCK}&{token}"),
                  ("DELETE", "/v1/locks/l?" + token),
                  ("POST", LOCK, None, ONCE)):
            seen.add(check_request(h, paths, validate, *r))
        page = h.request("GET", "/v1/kv?limit=1").body.splitlines()
        seen.add(check_request(h, paths, validate, "DELETE",
                               "/v1/cursor?cursor=" +
                               json.loads(page[-1])["cursor"]))
        content = paths["/v1/watch"]["get"]["responses"]["200"]["content"]
        name = None
        while name != "delete":
            name, data = events.next(skip=())
            validate(data, content[events.response.headers["Content-Type"]]
                     ["schema"])
        seen.add(("/v1/watch", "get", "200"))
        for path, item in paths.items():
            for method in set(item) - {"parameters"}:
                for status in set(item[method]["responses"]) - {"default"}:
                    expect((path, method, status) in seen,
                           f"{method} {path} never returned {status}")
                if (re.match("/v1/(kv|json|watch|locks)", path) and
                        method != "head"):
                    check_parameters(h, path, method, item)
