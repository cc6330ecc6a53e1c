"""test_tutorials.py - the tutorials, the recipes and the migration guide
print what the manual shows.

In a ```console block "$ " begins a command, which continues after a final "|",
and its output follows. A line of three dots stands for any number of lines. A
```c block after "Save it as `NAME`:" is written to that file. The ```pycon
blocks run last, as one doctest."""
import os
import re
import shlex
import subprocess

from cluster import Cluster, expect, program
from harness import test
from library import install
from paths import ROOT
from real_servers import REDIS_7, RealRedis
from resp import Resp

DOCS = os.path.join(ROOT, "docs")
PLAIN = "the tutorials use a cluster without TLS"

# The recipes start with a database 1 that the application has already used.
USED_DATABASE = """```console
$ redis-cli -p 7412 -n 1 set page old
OK
$ coatcheck keyspace alter db1 --bytes-max 2G --evict unused
ok
$ coatcheck -k db1 get page
old
$ coatcheck keyspace drop db1
ok
```
"""

# Uses the recipes' functions with many locks, two tabs and wrong dates.
HARD_CASES = r"""```pycon
>>> keys = r.dbsize()
>>> for order in range(20):
...     assert acquire("order", order, me)
...     assert r.execute_command("DELIFEQ", f"lock:{{order}}:{order}", me)
>>> r.dbsize() <= keys
True
>>> from concurrent.futures import ThreadPoolExecutor
>>> with ThreadPoolExecutor(2) as tabs:
...     _ = list(tabs.map(lambda sku: add("cart:bob", sku, 1),
...                       ["hat", "hat", 'a.b "c"', "*"] * 5))
>>> sorted(r.json().get("cart:bob").items())
[('*', 5), ('a.b "c"', 5), ('hat', 10)]
>>> start, day = now_ms() - 1000, 86_400_000
>>> for i in range(300):
...     record("cellar", start + i, 9)
>>> for wrong in start + 365 * day, start - 365 * day:
...     try:
...         record("cellar", wrong, 9)
...     except (ValueError, redis.ResponseError):
...         print("refused")
refused
refused
>>> record("cellar", now_ms(), 9)
>>> r.xlen("readings:cellar")
301
>>> _ = r.xadd("readings:attic", {"celsius": 1}, id=start - 2 * day)
>>> record("attic", now_ms(), 2)
>>> [reading for _, reading in r.xrange("readings:attic")]
[{'celsius': '2'}]
```
"""


def steps_of(page, before="", after=""):
    """Returns the (command, expected output) pairs of the page, and of the
    texts to put before and after it."""
    with open(os.path.join(DOCS, page)) as f:
        text = before + f.read() + after
    shell, python = (
        "".join(re.findall(rf"^```{language}\n(.*?)^```", text, re.M | re.S))
        for language in ("console", "pycon"))
    steps = re.findall(r"^\$ ((?:.*\|\n)*.*)\n((?:(?!\$ ).*\n)*)", shell, re.M)
    if python:
        steps.append((f"printf %s {shlex.quote(python)} >page.txt && "
                      "python3 -m doctest page.txt", ""))
    return steps


def programs_of(page):
    """Returns the page's C programs as (file name, source) pairs."""
    with open(os.path.join(DOCS, page)) as f:
        text = f.read()
    found = re.findall(r"`(\w+\.c)`:\n\n```c\n(.*?)^```", text, re.M | re.S)
    expect(len(found) == text.count("```c\n"), "a program has no file name")
    return found


def matches(shown, printed):
    pattern = "".join(r"(?:.*\n)*" if line == "..." else re.escape(line) + "\n"
                      for line in shown.splitlines())
    if printed and not printed.endswith("\n"):
        printed += "\n"
    return re.fullmatch(pattern, printed)


def follow(page, servers=(), mode="standalone", steps_min=11, **texts):
    """Runs the page's commands and checks their output. `servers` replace the
    Redis servers that the page has on ports 6379 and 6380."""
    ports = {str(6379 + i): str(s.port) for i, s in enumerate(servers)}
    steps = steps_of(page, **texts)
    expect(len(steps) >= steps_min, "the commands were not found")
    with Cluster(3, 6, options=("--redis-mode", mode, "--http-api")) as c:
        def local(text):
            return re.sub(r"\b(?:74([123])([0-3])|6379|6380)\b", lambda m: str(
                c.nodes[int(m[1])].port + int(m[2])) if m[1] else ports[m[0]],
                text)
        os.symlink(DOCS, f"{c.folder}/docs")
        for node in c.nodes.values():
            os.makedirs(f"{c.folder}/run/n{node.number}")
            with open(f"{c.folder}/run/n{node.number}/pid", "w") as f:
                f.write(f"{node.process.pid}\n")
        tools = os.path.dirname(os.path.abspath(program("coatcheck")))
        programs = programs_of(page)
        for name, source in programs:
            with open(f"{c.folder}/{name}", "w") as f:
                f.write(local(source))
        base = (install(f"{c.folder}/prefix").environment if programs
                else os.environ)
        # Put /usr/bin early in PATH: only its python3 has Debian's packages.
        environment = {**base, "COATCHECK_ENDPOINTS": c.endpoints,
                       "PATH": f"{tools}:/usr/bin:{os.environ['PATH']}"}
        c.wait_homes()
        for command, shown in steps:
            printed = subprocess.run(
                ["bash", "-c", local(command)], cwd=c.folder, env=environment,
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                stderr=subprocess.STDOUT, timeout=240, check=False).stdout
            expect(matches(local(shown), printed),
                   f"{command}: {printed!r}, not {shown!r}")


@test(ci=True, plain=PLAIN)
def the_first_tutorial_works_as_written():
    """Breaks if a command or its output changes, and the page does not."""
    follow("tutorial/first-cluster.md", mode="cluster")


@test(full=True, plain=PLAIN)
def the_quick_start_works_as_written():
    """Breaks if a command or its output changes, and the README does not."""
    follow("../README.md", mode="cluster", steps_min=2)


@test(ci=True, plain=PLAIN)
def the_recipes_work_as_written():
    """Breaks if a recipe fails or returns something else, in either mode."""
    for mode in "cluster", "standalone":
        follow("how-to/recipes.md", mode=mode, before=USED_DATABASE,
               after=HARD_CASES)


@test(full=True, plain=PLAIN)
def the_redis_tutorial_works_as_written():
    """Breaks if a command or its output changes, and the page does not."""
    follow("tutorial/redis-clients.md", mode="cluster")


@test(full=True, plain=PLAIN)
def the_c_tutorial_works_as_written():
    """Breaks if a program on the page cannot be built with the installed
    library, or prints something else."""
    follow("tutorial/c-client.md", steps_min=5)


@test(full=True, plain=PLAIN)
def the_migration_guide_works_as_written():
    """Breaks if a command or its output changes, and the page does not. The
    steps with RedisShake and the new server are not run: see test_migration.py
    and test_rdb_export.py."""
    with RealRedis(REDIS_7, "--repl-diskless-sync-delay", "0") as old:
        Resp(old.port).pipeline([
            ["SET", "greeting", "hello", "EX", 9999], ["MOVE", "absent", 1],
            ["ZADD", "scores", 10, "ann", 7, "bob"],
            ["XADD", "orders", "1-1", "item", "hat"],
            ["XGROUP", "CREATE", "orders", "packers", 0],
            ["FUNCTION", "LOAD", "#!lua name=shop\n"
             "redis.register_function('answer', function() return 42 end)"]])
        follow("how-to/migrate-from-redis.md", (old,), steps_min=9)
