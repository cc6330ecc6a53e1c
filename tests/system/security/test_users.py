"""test_users.py - users and rights on a cluster of several nodes."""
import os
import re
import select
import shutil
import subprocess
import time

import cluster
from cluster import Cluster, Node, Skipped, authority_of, expect, wait_until
from harness import test
from monitoring.test_alarms import slow_syncs
from namespaces import NetCluster
from resp import Error, Resp


def done(c, *arguments, code=0, words="", **how):
    ran = c.cli(*arguments, **how)
    said = ran.text + ran.err
    expect(ran.code == code and words in said,
           f"{arguments}: {ran.code}, not {code} with '{words}': {said}")
    return ran


def log_in(c, user):
    """Makes the CLI log in as `user` from now on."""
    c.prefix = ["env", f"COATCHECK_USER={user}", "COATCHECK_PASSWORD=sesame"]


def add(c, user, *roles):
    done(c, "user", "add", user, "--new-password-file", "-",
         *(f"--role={r}" for r in roles), stdin=b"sesame\n")


def guarded(**how):
    c = Cluster(groups=2, **how)
    try:
        add(c, "root", "admin")
        log_in(c, "root")
    except BaseException:
        c.stop_all()
        raise
    return c


def redis_as(node, user):
    r = Resp(node.redis_port)
    expect(r.ask("AUTH", user, "sesame") == "OK", f"{user} logs in")
    return r


def is_error(reply, word):
    return isinstance(reply, Error) and reply.startswith(word)


# The CLI commands that contact a cluster, with valid arguments.
COMMANDS = """set k v; get k; del k; mget k; mset k v; incr k; append k v;
    expire k 1h; persist k; ttl k; scan; count; watch k; load -; dump -;
    backup FOLDER; lock k; unlock k 1; keyspace create s; user list;
    role add r; token create nobody t; status; group add 1; node drain 1;
    replica move 1 1 2; leader transfer 1 2; move slots 0-9 --to 2; plan;
    slow; top --once; read-leases on; auto-groups off; follow-clients on;
    pause; resume; replace-after 1h; copies 3; move-rate 1M; upgrade;
    value-limit 32M;
    recover --lost 3; txn THEN; run HGETALL k; run LPUSH k v; run EVAL x 0"""
# Redis commands that need no rights: connection state and client handshakes.
HARMLESS = set("""ping echo hello auth select quit reset time command info
    client readonly readwrite cluster multi exec discard unwatch
    unsubscribe punsubscribe sunsubscribe""".split())
HARMLESS.update(("asking", "module"))
# PSUBSCRIBE needs no rights itself; each message is checked (test_push.c).
HARMLESS.add("psubscribe")
# These only report that the connection's writes are durable.
HARMLESS.update("wait waitaof save bgsave lastsave role".split())
# Arguments that make these commands name a key. For all other commands, "1"
# serves as both key and count.
WORDS = {"object": "encoding k", "memory": "usage k", "xread": "streams k 0",
         "msetex": "1 k v", "coat.once": "id del k", "coat.fence": "1 del k",
         "xreadgroup": "group g c streams k >", "xgroup": "destroy k g",
         "xinfo": "groups k", "json.debug": "memory k",
         "script": "load x", "pubsub": "channels", "function": "list"}


@test
def a_user_without_rights_can_do_nothing():
    """Breaks if some command, of the command line or of Redis, is not
    guarded."""
    with guarded() as c:
        c.set("k", b"1")
        add(c, "nobody")
        log_in(c, "nobody")
        others = []
        for line in COMMANDS.split(";"):
            words = [{"FOLDER": c.folder + "/backup",
                      "THEN": "then set k v"}.get(w, w) for w in line.split()]
            ran = c.cli(*words, stdin=b'{"key": "k", "value": "v"}\n')
            if ran.code != 4:
                others.append((words, ran.code, ran.text + ran.err))
        expect(not others, f"not refused: {others}")
        stranger, nobody = Resp(c.nodes[1].redis_port), \
            redis_as(c.nodes[2], "nobody")
        for name, arity, *_ in nobody.ask("COMMAND"):
            name = name.decode()
            words = [name, *WORDS.get(name, "1 " * (abs(arity) - 1)).split()]
            if name not in ("ping", "auth", "quit", "reset"):
                expect(is_error(stranger.ask(*words), "NOAUTH"), f"{words}")
            if name not in HARMLESS:
                expect(is_error(nobody.ask(*words), "NOPERM"), f"{words}")
        log_in(c, "root")
        expect(c.get("k") == b"1", "the key is as it was")
        # Check the audit log, not the map's epoch, which a new cluster raises
        # anyway.
        said = "".join(n.said() for n in c.nodes.values())
        expect("audit_change user=root" in said and
               "audit_change user=nobody" not in said, "nothing has changed")


@test
def a_change_holds_on_every_node_when_it_returns():
    """Breaks if a node enforces outdated rights, a watch outlives its right,
    or an isolated node forgets the users."""
    with guarded(nodes=4) as c:
        add(c, "anna", "writer")
        each = [redis_as(n, "anna") for n in c.nodes.values()]
        with subprocess.Popen(
                ["env", "COATCHECK_PASSWORD=sesame",
                 cluster.program("coatcheck"), "-e", c.endpoints, "--user",
                 "anna", "watch", "k"], stdout=subprocess.PIPE,
                stderr=subprocess.PIPE) as watch:
            try:
                os.set_blocking(watch.stdout.fileno(), False)
                wait_until(lambda: each[0].ask("SET", "k", "seen") and
                           watch.stdout.read(), 60, "the watch has begun")
                done(c, "user", "revoke", "anna", "writer")
                expect(all(is_error(r.ask("GET", "k"), "NOPERM") for r in each),
                       "no node lets her read")
                c.set("k", b"unseen")
                wait_until(lambda: watch.poll() is not None, 60, "it ends")
                expect(watch.returncode == 4 and
                       b"permission denied" in watch.stderr.read() and
                       b"unseen" not in (watch.stdout.read() or b""),
                       f"the watch is denied: {watch.returncode}")
            finally:
                watch.kill()
        c.nodes[4].kill()
        expect(c.nodes[4].endpoint in
               done(c, "user", "grant", "anna", "reader").err,
               "the node that has not heard of it is named")
        c.nodes[4].start().wait_ready()
        r = redis_as(c.nodes[4], "anna")
        wait_until(lambda: r.ask("GET", "k") == b"unseen", 60, "it has heard")
        for node in c.nodes.values():
            node.kill()
        c.nodes[4].start().wait_ready()
        r = redis_as(c.nodes[4], "anna")
        expect(is_error(r.ask("SET", "k", "v"), "NOPERM") and
               is_error(Resp(c.nodes[4].redis_port).ask("GET", "k"), "NOAUTH"),
               "alone it goes by what it knew")


@test(ci=True)
def an_acl_change_holds_on_every_node_when_it_returns():
    """Breaks if ACL SETUSER waits only for its own node, skips one that is
    slow, or fails because one is down."""
    with guarded(nodes=4) as c:
        add(c, "anna", "reader")
        root = redis_as(c.nodes[1], "root")
        each = [redis_as(n, "anna") for n in c.nodes.values()]
        for rule in ("-get", "+get") * 5:
            expect(root.ask("ACL", "SETUSER", "anna", rule) == "OK", rule)
            expect(all(is_error(r.ask("GET", "k"), "NOPERM") == (rule == "-get")
                       for r in reversed(each)), f"all nodes follow {rule}")
        with c.without(4, asleep=True):
            root.send("ACL", "SETUSER", "anna", "-get")
            expect(not select.select([root.file], [], [], 0.5)[0],
                   "it waits for a node that is not yet known to be down")
        expect(root.read() == "OK", "the node has caught up")
        c.nodes[4].kill()
        expect(root.ask("ACL", "DELUSER", "anna", "bert") == 1, "it is down")


@test(ci=True)
def a_lockout_fails_while_a_reachable_node_has_the_old_rights():
    """Breaks if `user disable` succeeds although the user can still log in at
    a node, or if that node keeps a new token from being printed."""
    with NetCluster(groups=1) as c:
        add(c, "root", "admin")
        c.prefix = [*c.prefix, "env", "COATCHECK_USER=root",
                    "COATCHECK_PASSWORD=sesame"]
        add(c, "anna", "reader")
        c.isolate(3)
        done(c, "user", "list", endpoint=1)  # the others have a leader
        done(c, "user", "disable", "anna", "--timeout=8000", code=5, endpoint=1,
             words="still enforces the old rights")
        expect(done(c, "token", "create", "root", "t", "--timeout=8000",
                    endpoint=1).text, "the token")
        c.heal()
        done(c, "user", "disable", "anna")


@test(full=True)
def scripts_of_a_read_only_user_outlive_their_leader():
    """Breaks if resolving a script whose reply was lost needs write access."""
    with Cluster(groups=1) as c:
        leader = c.wait_home(1)
        add(c, "root", "admin")
        log_in(c, "root")
        add(c, "anna", "reader")
        r = redis_as(c.nodes[leader % 3 + 1], "anna")
        c.nodes[leader].pause()
        for n in (1, 2):
            r.send("EVAL_RO", f"return {n}", 1, "price")
        # Let the node forward the script to the paused leader. If this is too
        # short, the test covers less, but does not fail.
        time.sleep(0.2)
        c.nodes[leader].kill()
        replies = [r.read(), r.read()]
        expect(replies == [1, 2], f"they are only delayed: {replies}")


@test
def creating_a_database_needs_a_right_in_it():
    """Breaks if a script, or a transaction whose database was dropped, creates
    a keyspace for a user without rights in it, or if a creation is not
    audited."""
    with guarded(nodes=1, options=("--threads", "1")) as c:
        def made():
            return re.findall(r"\bdb\d+", done(c, "keyspace", "list").text)
        done(c, "keyspace", "create", "db3")
        done(c, "role", "add", "some", "--read", "default/a:", "--read-write",
             "db3")
        done(c, "role", "add", "anywhere", "--read", "*/a:")
        add(c, "anna", "some")
        add(c, "bob", "anywhere")
        anna, script = redis_as(c.nodes[1], "anna"), ("EVAL_RO", "return 1", 0)
        expect(anna.ask(*script) == 1, "she may run scripts")
        for number, allowed in (3, True), (0, False):
            got = anna.pipeline([("SELECT", 3 - number), ("MULTI",),
                                 ("SELECT", number), ("SET", "k", 1),
                                 ("EXEC",)])
            expect(got[4] == ["OK", "OK"] if allowed else
                   is_error(got[3], "NOPERM"), f"its own database: {got}")
        anna.ask("SELECT", 7)
        sha = anna.ask("SCRIPT", "LOAD", "return 1")
        expect(anna.ask("SCRIPT", "EXISTS", sha) == [1], "that is of no keys")
        for words in (script, ("EVAL", "return 1", 0), ("EVALSHA", sha, 0)):
            expect(is_error(anna.ask(*words), "NOPERM"), f"{words}")
        replies = anna.pipeline([("MULTI",), script, ("EXEC",)])
        expect(is_error(replies[1], "NOPERM") and
               is_error(replies[2], "EXECABORT"), f"queued: {replies}")
        late = [redis_as(c.nodes[1], "anna") for _ in range(2)]
        for r, words in zip(late, (script, ("SET", "k", "v"))):
            expect(r.pipeline([("SELECT", 3), ("MULTI",), words])[2] ==
                   "QUEUED", f"{words} is queued")
        done(c, "keyspace", "drop", "db3")
        wait_until(lambda: not made(), 60, "the only loop has that map")
        for r in late:
            expect(is_error(r.ask("EXEC"), "NOPERM"), "the rule has ended")
        expect(made() == [], f"she has made none: {made()}")
        bob = redis_as(c.nodes[1], "bob")
        expect(bob.pipeline([("SELECT", 7), script]) == ["OK", 1] and
               made() == ["db7"], "a rule for every keyspace will do")
        lines = re.findall(r"audit_change user=(\w+) .*keyspace_create "
                           r"name=db7", c.nodes[1].said())
        expect(lines == ["bob"], f"he is in the audit log, once: {lines}")


@test
def subscribers_are_disconnected_when_the_first_user_is_added():
    """Breaks if a subscriber silently stops receiving messages."""
    with Cluster(nodes=1, groups=1) as c:
        listener, other = (Resp(c.nodes[1].redis_port) for _ in range(2))
        expect(listener.ask("SUBSCRIBE", "news")[0] == b"subscribe", "listens")
        add(c, "root", "admin")
        expect(listener.file.read(1) == b"", "its connection ends")
        expect(is_error(other.ask("SUBSCRIBE", "news"), "NOAUTH"),
               "who asks is told")


def blank(c, number, *extra):
    n = Node(c.folder, number, cluster.free_base_port(1) + 10 - 10 * number)
    n.extra = list(extra)
    c.nodes[number] = n
    n.start().wait_ready()
    return n


@test(full=True)
def users_outlive_a_recovery_and_only_the_invited_join():
    """Breaks if a recovery disables logins or locks users out, if an uninvited
    node can join, or if a new node requires no login."""
    with guarded() as c:
        add(c, "anna", "reader")
        c.set("k", b"v")
        for number in (2, 3):
            c.nodes[number].kill()
            shutil.rmtree(c.nodes.pop(number).data)
        wait_until(lambda: c.cli("recover", "--lost", "2,3", "--force",
                                 endpoint=1, seconds=150).code == 0,
                   120, "the groups go on")
        add(c, "bob", "reader")
        new = blank(c, 4, "--join", c.nodes[1].endpoint)
        wait_until(lambda: "this cluster has users" in new.said(), 60,
                   "who is not invited is told why")
        done(c, "node", "add", new.endpoint, endpoint=1)
        expect(is_error(Resp(new.redis_port).ask("DBSIZE"),
                        ("NOAUTH", "LOADING")), "the new node is not open")
        for user in ("anna", "bob"):
            log_in(c, user)
            expect(c.get("k", endpoint=new.endpoint) == b"v", f"{user} reads")


@test
def a_certificate_logs_in():
    """Breaks if every certificate of the authority grants admin rights, if a
    certificate outlives its user, or if a node cannot join with its
    certificate."""
    with Cluster(nodes=1, groups=1, secure=True) as c:
        def by(user):
            cert, key = authority_of(c.folder).user(user)
            return "--cert", cert, "--key", key
        done(c, "user", "add", "admin", "--role=admin", "--no-password")
        done(c, "status", code=4, words="not logged in")
        done(c, *by("anna"), "get", "k", code=4, words="certificate's user")
        done(c, *by("admin"), "user", "add", "anna", "--role=reader",
             "--no-password")
        done(c, *by("anna"), "get", "k", code=1)
        done(c, *by("anna"), "set", "k", "v", code=4, words="may not write")
        done(c, *by("admin"), "user", "disable", "anna")
        done(c, *by("anna"), "get", "k", code=4, words="certificate's user")
        expect("by=certificate" in c.nodes[1].said(), "it is in the audit log")
        new = Node(c.folder, 2, cluster.free_base_port(1) - 10, secure=True)
        new.extra = ["--join", c.nodes[1].endpoint]
        c.nodes[2] = new.start()
        wait_until(lambda: "node_joined" in new.said(), 60, "it has joined")


@test
def other_machines_need_a_user():
    """Breaks if a cluster with TLS and without users is open to all."""
    with NetCluster(nodes=1, groups=1) as c:
        node = c.nodes[1]
        c.set("k", b"v")
        node.stop()
        node.public, node.secure = False, True
        node.start().wait_ready()
        ca = authority_of(c.folder)
        cert, key = ca.user("admin")
        done(c, "--ca", ca.cert, "get", "k", code=4, words="without users")
        done(c, "--ca", ca.cert, "--cert", cert, "--key", key, "user", "add",
             "root", "--role=admin", "--new-password-file=-", stdin=b"sesame")
        done(c, "--ca", ca.cert, "--user=root", "--password-file=-", "get", "k",
             stdin=b"sesame", words="v")


@test(full=True, plain="it has users of its own")
def a_denial_within_a_script_is_audited():
    """Breaks if a script's denied access is not audited, or a script can forge
    a notification."""
    with guarded(nodes=1) as c:
        node = c.nodes[1]
        done(c, "role", "add", "shop", "--read-write", "default")
        done(c, "role", "add", "cart", "--read-write", "default/cart:")
        add(c, "shop", "shop")
        add(c, "cart", "cart")
        redis_as(node, "cart").ask("EVAL", "redis.pcall('get', 'x')", "0")
        wait_until(lambda: re.search("audit_denied user=cart .*what=script",
                                     node.said()), 10, "the audit line")
        r = redis_as(node, "shop")
        forged = ("PUBLISH", "__keyevent@1__:del", "k")
        expect(is_error(r.ask(*forged), "NOPERM"), "PUBLISH")
        expect(isinstance(r.ask("EVAL", "return redis.call(unpack(ARGV))", "0",
                                *forged), Error), "PUBLISH in a script")


@test(full=True, plain="it has users of its own")
def expired_tokens_make_room():
    """Breaks if expired tokens count toward a user's limit on secrets."""
    with guarded(nodes=1) as c:
        add(c, "web", "reader")
        for label in "abc":
            done(c, "token", "create", "web", label, "--ttl", "1s")
        wait_until(lambda: c.cli("token", "create", "web", "d").code == 0, 30,
                   "a fifth secret")


@test(full=True, plain="it adds the first user")
def the_first_user_is_added_on_a_slow_disk():
    """Breaks if the command gives up its attempt: it has no login for more."""
    with Cluster(1, 1) as c, slow_syncs(c.nodes[1], 2500) as strace:
        def is_slow():
            if strace.poll() is not None:
                raise Skipped("strace cannot attach")
            began = time.monotonic()
            c.cli("--timeout", "30000", "set", "k", "v")
            return time.monotonic() - began > 2
        wait_until(is_slow, 60, "slow syncs")
        done(c, "--timeout", "30000", "user", "add", "root", "--role=admin",
             "--new-password-file", "-", stdin=b"sesame\n")
