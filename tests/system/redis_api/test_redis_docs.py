"""test_redis_docs.py - COMMAND DOCS, from which redis-cli builds its help."""
import subprocess

from cluster import Cluster, expect
from harness import test
from resp import Error, Resp, tool_options


def flat(reply):
    """Converts a RESP3 reply to its RESP2 form."""
    if isinstance(reply, dict):
        reply = [x for pair in reply.items() for x in pair]
    return [flat(x) for x in reply] if isinstance(reply, list) else reply


def words_of(arguments, specs):
    """Yields each argument once. Adds the keys' specifications to `specs`."""
    names = [(a[b"name"], a.get(b"token")) for a in arguments]
    expect(len(set(names)) == len(names), f"ambiguous names: {names}")
    for a in arguments:
        if b"token" in a:
            yield a[b"token"]
        if b"arguments" in a:
            count = 1 if a[b"type"] == b"oneof" else None
            yield from words_of(a[b"arguments"][:count], specs)
        elif a[b"type"] == b"key":
            specs.append(a[b"key_spec_index"])
            yield b"key%d" % len(specs)
        elif a[b"type"] != b"pure-token":
            yield b"1"


def check_keys(r, name, doc):
    specs = []
    words = [*name.split(b"|"), *words_of(doc.get(b"arguments", []), specs)]
    keys = r.ask("COMMAND", "GETKEYS", *words)
    if isinstance(keys, Error) or doc[b"group"] == b"pubsub":
        keys = []  # shard channels are routed like keys
    expect(keys == [w for w in words if w[:-1] == b"key" and w[3:].isdigit()],
           f"{words} has the keys {keys}")
    count = len(r.ask("COMMAND", "INFO", words[0])[0][8])
    expect(specs == [min(i, count - 1) for i in range(len(specs))],
           f"{name}: {specs}")


def check_subcommands(r, name, subcommands):
    for sub, doc in subcommands.items():
        expect(r.ask("COMMAND", "DOCS", sub.upper(), sub) == {sub: doc}, sub)
        check_keys(r, sub, doc)
    if name + b"|help" in subcommands:
        lines = [x if isinstance(x, bytes) else x.encode()
                 for x in r.ask(name, "HELP")]
        first = {x.split(b" ")[0].lower() for x in lines} - {name, b""}
        unlisted = {name + b"|help", b"object|seed"}
        expect({name + b"|" + x for x in first} - unlisted ==
               set(subcommands) - unlisted,
               f"{name} HELP lists {first}")


@test(ci=True)
def every_command_has_its_syntax():
    """Breaks if redis-cli's help lacks arguments, or shows wrong ones."""
    with Cluster(nodes=1, groups=1, options=["--redis-mode=cluster"]) as c:
        port = c.nodes[1].redis_port
        r = Resp(port)
        in_resp2 = r.ask("COMMAND", "DOCS")
        r.ask("HELLO", 3)
        docs = r.ask("COMMAND", "DOCS")
        expect(flat(docs) == in_resp2, "RESP2 and RESP3 differ")
        expect(set(docs) == set(r.ask("COMMAND", "LIST")), "other commands")
        expect(r.ask("COMMAND", "DOCS", "", "move", "debug", "acl|save") == {},
               "an unsupported command is documented")
        for name, doc in docs.items():
            check_keys(r, name, doc)
            check_subcommands(r, name, doc.get(b"subcommands", {}))
        for name, line in (
                ("hset", "key field value [field value ...]"),
                ("xinfo stream", "key [FULL [COUNT count]]"),
                ("sort", "[GET pattern [GET pattern ...]] [ASC|DESC]")):
            shown = subprocess.run(
                ["redis-cli", "-h", "127.0.0.1", "-p", str(port),
                 *tool_options(port), "help", *name.split()],
                capture_output=True, text=True, check=True, timeout=60).stdout
            expect(line in shown, f"help {name}: {shown}")
