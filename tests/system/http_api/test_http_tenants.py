"""test_http_tenants.py - a client with a token for one named keyspace."""
import http.client
from contextlib import closing

import certificates
from cluster import Cluster, wait_until
from harness import test
from http_api.test_http_redis import fails, post, run, same, wait_keyspace
from http_client import API, DEFAULT, Http, Response, basic
from security.test_users import add, done, guarded, redis_as

SHOP = "/keyspace/shop"
PUBLISH = """for _, key in ipairs(KEYS) do redis.call('INCR', key) end
             return redis.call(ARGV[1], 'news', ARGV[2])"""
LIBRARY = f"""#!lua name=shop
    redis.register_function('announce', function(KEYS, ARGV) {PUBLISH} end)"""


def event(stream):
    return (stream.readline() + stream.readline()).decode().strip()


def add_tenant(c, name):
    """Creates a keyspace and a user for it alone, and returns a token."""
    done(c, "keyspace", "create", name)
    done(c, "role", "add", name, "--read-write", name)
    add(c, name, name)
    return done(c, "token", "create", name, "live").text.strip()


@test
def a_url_may_contain_raw_utf8():
    """Breaks if a URL as curl sends it is refused or means another key, or if
    the API reports a bad URL in plain text."""
    with Cluster(nodes=1, groups=1, options=API) as c, certificates.connect(
            c.nodes[1].host, c.nodes[1].http_port, 30) as s:
        def get(target):
            s.sendall(f"GET {target} HTTP/1.1\r\nHost: localhost\r\n"
                      f"Authorization: {DEFAULT}\r\n\r\n".encode())
            reply = http.client.HTTPResponse(s)
            reply.begin()
            return Response(reply)

        c.set("größe/😀", b"52")
        same(get("/v1/kv/größe/😀").body, b"52")
        same(get("/v1/kv/?key=gr%C3%B6ße/😀").body, b"52")
        same(get("/v1/kv?prefix=größe/").body.decode().count("größe/😀"), 1)
        same(get("/redis/get/größe%2F😀").json(), {"result": "52"})
        for query in ("a" + "ö" * 40, "prefix=\t"):
            same(get("/v1/kv?" + query).json()["error"]["code"], "INVALID")


@test(plain="it has users of its own")
def a_token_may_come_in_x_api_key():
    """Breaks if the header is ignored, logged, outlives its request or token,
    or displaces another login."""
    with guarded(nodes=1, options=API) as c, Http(c.nodes[1], None) as h:
        def status(key, path="/v1/kv?keyspace=shop", **headers):
            return h.request("GET", path, None,
                             {"X-API-Key": key, **headers}).status

        token = add_tenant(c, "shop")
        same(status(token), 200)
        same(status(token, Authorization=token), 401)
        same(status(token, f"/redis{SHOP}/get/a"), 200)
        same(status(token, "/v1/kv"), 403)
        same(status(token, Origin="http://other.example"), 403)
        same(h.request("GET", "/v1/kv?keyspace=shop").status, 401)
        for wrong in ("", token + "x", token * 50, "Bearer " + token):
            same(status("gateway", Authorization="Bearer " + token), 200)
            same(status(wrong), 401)
        session = h.request("POST", "/console/api/session",
                            {"user": "root", "password": "sesame"})
        cookie = session.headers["Set-Cookie"].partition(";")[0]
        same(status("gateway", Cookie=cookie), 200)
        same(status(token, Cookie=cookie + "0"), 200)
        done(c, "token", "revoke", "shop", "live")
        wait_until(lambda: status(token) == 401, 30, "the revocation")
        same(token in c.nodes[1].said(), False)


@test(plain="it has users of its own")
def messages_of_a_named_keyspace_reach_its_readers():
    """Breaks if any way to publish loses or repeats a message, or if it
    reaches another keyspace, even a subscriber with all rights."""
    keys = list("abcdefgh")  # in both groups
    with guarded(options=API) as c, Http(c.nodes[1]) as h, \
            Http(c.nodes[2]) as reader, Http(c.nodes[2]) as stranger, \
            Http(c.nodes[1], basic("root", "sesame")) as root, \
            closing(redis_as(c.nodes[3], "root")) as outside:
        stranger.auth = "Bearer " + add_tenant(c, "bank")
        h.auth = reader.auth = "Bearer " + add_tenant(c, "shop")
        wait_keyspace(h, SHOP)
        wait_keyspace(reader, SHOP)
        run(root, "FUNCTION", "LOAD", LIBRARY)
        ours = reader.open("POST", f"/redis{SHOP}/subscribe/news")
        theirs = stranger.open("POST", "/redis/keyspace/bank/subscribe/news")
        outside.ask("SSUBSCRIBE", "news")
        outside.ask("PSUBSCRIBE", "*")
        same({event(ours), event(theirs)}, {"data: subscribe,news,1"})
        # This query follows the report of the subscription to all nodes.
        with closing(redis_as(c.nodes[2], "root")) as r:
            r.ask("PUBSUB", "NUMPAT")
        for verb in ("PUBLISH", "SPUBLISH"):
            for i, (path, *commands) in enumerate([
                    ("/pipeline", [verb, "news"]),
                    ("/pipeline", ["EVAL", PUBLISH, 0, verb]),
                    ("/pipeline", ["EVAL", PUBLISH, 1, "a", verb]),
                    ("/pipeline", ["EVAL", PUBLISH, 8, *keys, verb]),
                    ("/pipeline", ["FCALL", "announce", 1, "a", verb]),
                    ("/multi-exec", ["INCR", "a"], [verb, "news"]),
                    ("/multi-exec", ["DEL", *keys], [verb, "news"]),
                    ("/multi-exec", ["EVAL", PUBLISH, 1, "a", verb]),
                    ("/pipeline", ["INCR", "a"], [verb, "news"])]):
                commands[-1].append(i)
                same(post(h, SHOP + path, commands).json()[-1],
                     {"result": int(verb == "PUBLISH")})
                if verb == "PUBLISH":
                    same(event(ours), f"data: message,news,{i}")
        fails(post(h, SHOP + "/publish/__keyevent@0__:del/a"), 403, "NOPERM")
        fails(post(h, "/keyspace/bank/publish/news/x"), 403, "NOPERM")
        run(root, "PUBLISH", "news", "first", query="/keyspace/bank")
        same(event(theirs), "data: message,news,first")
        same(run(root, "PUBLISH", "news", "numbered"), 1)
        same(outside.read()[-1], b"numbered")
