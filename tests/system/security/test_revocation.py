"""test_revocation.py - taking a right away adds none, and reaches the requests
that wait or stream."""
import random
from concurrent.futures import ThreadPoolExecutor

from cluster import expect, wait_until
from harness import test
from http_api.test_http_redis import same
from http_client import API, Http, basic
from real_servers import VALKEY_9, RealRedis
from resp import Resp
from security.test_denials import OWN_USERS
from security.test_users import add, done, guarded, is_error, log_in, redis_as

NAMES = ("@all @read @write @admin @dangerous @pubsub @connection @scripting "
         "@transaction @slow get set del keys info publish subscribe eval "
         "config|get acl").split()
GRANTS = ["~*", "~a*", "%R~b*", "%W~b*", "~c", "&*", "&a*", "&b", "+@all",
          "+@all", "~*", *("+" + name for name in NAMES)]
DENIALS = ["-" + name for name in NAMES]
RESETS = ["resetkeys", "resetchannels", "nocommands"]
PROBES = [words.split() for words in (
    *(f"{command} {key}" for key in "abc" for command in (
        "get", "del", "incr", "subscribe", "ssubscribe", "keys", "watch")),
    *(f"{command} {key} 1" for key in "abc" for command in ("set", "publish")),
    "psubscribe *", "psubscribe a*", "pubsub channels", "eval 1 0", "multi",
    "eval 1 1 a", "info", "ping", "save", "dbsize", "flushall", "monitor",
    "config get x", "acl list", "function list")]


def allowed(admin, user="app"):
    replies = admin.pipeline([["ACL", "DRYRUN", user, *p] for p in PROBES])
    return {" ".join(p) for p, reply in zip(PROBES, replies) if reply == "OK"}


def take_away(admin, draw, rounds):
    """Yields, for generated users, the rules so far and what each removal has
    left. Equal seeds give equal rules on every server."""
    for _ in range(rounds):
        admin.ask("ACL", "DELUSER", "app")
        history = [draw.choices(GRANTS + DENIALS[:12], k=draw.randint(1, 5))
                   for _ in range(draw.randint(1, 3))]
        for rules in history:
            admin.ask("ACL", "SETUSER", "app", "on", *rules)
        admin.ask("ACL", "SETUSER", "app")
        before = allowed(admin)
        for _ in range(3):
            rules = draw.choices(DENIALS + RESETS * 4, k=draw.randint(1, 2))
            history.append(rules)
            same(admin.ask("ACL", "SETUSER", "app", *rules), "OK")
            after = allowed(admin)
            expect(after <= before, (history, "adds", after - before))
            yield history, after
            before = after


@test(ci=True, plain=OWN_USERS)
def no_acl_rule_that_takes_a_right_adds_one():
    """Breaks if removing the last pattern or rule of a kind lifts a limit."""
    with guarded(nodes=1) as c:
        root = redis_as(c.nodes[1], "root")
        expect(sum(bool(left) for _, left in
                   take_away(root, random.Random(2), 60)) > 50, "variety")
        for rules in "resetchannels", "reset ~* +@all":
            root.ask("ACL", "SETUSER", "app", "reset", "~*", "&a*", "+@all")
            root.ask("ACL", "SETUSER", "app", *rules.split())
            same([p for p in allowed(root) if "subscribe" in p], [])
        expect(root.ask("ACL", "LIST")[0].endswith(b"~* resetchannels +@all"),
               "ACL LIST shows no pattern")
        root.ask("ACL", "SETUSER", "app", "on", ">sesame", "resetpass")
        for password in "sesame", "other":
            expect(is_error(Resp(root.port).ask("AUTH", "app", password),
                            "WRONGPASS"), "a user without a password")


@test(full=True, plain=OWN_USERS)
def removals_take_what_they_take_in_valkey():
    """Breaks if a user keeps the keys or channels that Valkey takes away."""
    with guarded(nodes=1) as c, RealRedis(VALKEY_9) as real:
        for (history, ours), (_, theirs) in zip(*(
                take_away(admin, random.Random(3), 100)
                for admin in (redis_as(c.nodes[1], "root"), Resp(real.port)))):
            taken = set()
            if "resetchannels" in history[-1]:
                taken |= {"subscribe", "ssubscribe", "psubscribe", "publish"}
            if {"resetkeys", "nocommands", "-@all"} & {*history[-1]}:
                taken |= {"get", "set", "del", "incr"}
            same(*((history, {p for p in left if p.split()[0] in taken})
                   for left in (ours, theirs)))


@test(ci=True, plain=OWN_USERS)
def no_revocation_of_the_command_line_adds_a_right():
    """Breaks if revoking a role or a role's rule allows something new."""
    draw = random.Random(4)
    options = ("--read=*/a", "--read=*", "--write=*/b", "--read-write=*/c",
               "--operate", "--commands=+info")
    with guarded(nodes=1) as c:
        root = redis_as(c.nodes[1], "root")
        for n in range(12):
            user, steps = f"user{n}", []
            done(c, "user", "add", user, "--no-password",
                 *draw.choice([(), ("--role=writer",)]))
            root.ask("ACL", "SETUSER", user, *draw.sample(GRANTS[:8], 2))
            for role in f"a{n}", f"b{n}":
                its = draw.sample(options, 2)
                denial = draw.choice(["-info", "-@dangerous", "-get"])
                done(c, "role", "add", role, "--write=*/z",
                     f"--commands={denial}", *its)
                done(c, "user", "grant", user, role)
                steps += [("role", "revoke", role, option) for option in its]
                steps += [("user", "revoke", user, role),
                          ("role", "remove", role)]
            for step in draw.sample(steps, len(steps)):
                before = allowed(root, user)
                expect(c.cli(*step).code in (0, 1, 4), step)
                gained = allowed(root, user) - before
                expect(not gained, (n, step, "adds", gained))


def polls(admin):
    text = admin.request("GET", "/metrics").body.decode().lower()
    return sum(float(line.split()[-1]) for line in text.splitlines()
               if '"await"' in line)


# A command that waits or streams, and the rules that must each end it.
WAITS = {"BLPOP a 0": ("-blpop", "resetkeys", "resetkeys %R~*"),
         "XREAD BLOCK 0 STREAMS a $": ("-@stream", "resetkeys ~b*"),
         "SUBSCRIBE a": ("-subscribe", "resetkeys ~b*", "resetchannels"),
         "SSUBSCRIBE a": ("-ssubscribe", "&b"),
         "PSUBSCRIBE a*": ("-@pubsub", "resetchannels"),
         "CLIENT TRACKING ON": ("-client",),
         "MONITOR": ("-monitor", "-@admin")}


@test(plain=OWN_USERS)
def a_redis_command_that_waits_ends_with_its_right():
    """Breaks if it outlives a right that it needs, or ends with another."""
    with guarded(nodes=1) as c:
        root = redis_as(c.nodes[1], "root")
        add(c, "app")
        for command, removals in WAITS.items():
            blocks = command.startswith(("B", "X"))
            for rules in removals:
                root.ask("ACL", "DELUSER", "app")
                root.ask("ACL", "SETUSER", "app", "on", ">sesame", "~*",
                         "+@all")
                r = redis_as(c.nodes[1], "app")
                number = r.ask("CLIENT", "ID")
                r.send(*command.split())
                if blocks:
                    wait_until(lambda: b"blocked_clients:1" in root.ask("INFO"),
                               30, f"{command} blocks")
                else:
                    r.read()
                root.ask("ACL", "SETUSER", "app", "-hset")
                expect(root.ask("CLIENT", "LIST", "ID", number) and
                       (b"blocked_clients:1" in root.ask("INFO")) == blocks,
                       f"{command} needs no HSET")
                root.ask("ACL", "SETUSER", "app", *rules.split())
                if blocks:
                    expect(is_error(r.read(), "NOPERM"), (command, rules))
                    same(r.ask("PING"), "PONG")
                else:
                    r.file.read()  # times out unless the node disconnects


@test(plain=OWN_USERS)
def a_wait_of_the_library_ends_with_its_command():
    """Breaks if it only polls, so that a command rule never applies to it."""
    with guarded(nodes=1, options=API) as c, ThreadPoolExecutor() as pool, \
            Http(c.nodes[1], basic("root", "sesame")) as admin:
        add(c, "app", "writer")
        log_in(c, "app")
        waiting = pool.submit(c.cli, "run", "BLPOP", "a", "40")
        wait_until(lambda: polls(admin), 30, "the command waits")
        redis_as(c.nodes[1], "root").ask("ACL", "SETUSER", "app", "-blpop")
        same(waiting.result().code, 4)


@test(plain=OWN_USERS)
def http_requests_that_wait_end_with_their_right():
    """Breaks if a wait for a lock outlives its login or right, or a watch the
    denial of a command that it counts as."""
    with guarded(nodes=1, options=API) as c, \
            Http(c.nodes[1], basic("root", "sesame")) as admin:
        root = redis_as(c.nodes[1], "root")

        def as_app():
            root.ask("ACL", "DELUSER", "app")
            root.ask("ACL", "SETUSER", "app", "on", ">sesame", "~*", "+@all")
            return Http(c.nodes[1], basic("app", "sesame"))

        same(admin.request("POST", "/v1/locks/a?ttl_ms=600000").status, 200)
        for changes, status in ((["off", "on"], 401), (["resetkeys"], 403),
                                (["-set"], 403)):
            with as_app() as h:
                before = polls(admin)
                h.conn.request("POST", "/v1/locks/a?ttl_ms=1000&wait_ms=20000",
                               headers={"Authorization": h.auth})
                wait_until(lambda: polls(admin) > before, 30, "it waits")
                for rule in changes:
                    root.ask("ACL", "SETUSER", "app", rule)
                same((changes, h.conn.getresponse().status), (changes, status))
        for rule in "-json.get", "-get", "-scan", "resetkeys":
            with as_app() as h:
                events = h.open("GET", "/v1/watch?prefix=a&documents=true")
                same(events.status, 200)
                root.ask("ACL", "SETUSER", "app", rule)
                wait_until(lambda: b"DENIED" in events.readline(), 30,
                           f"the watch ends after {rule}")
