"""test_tutorials.py - the tutorials' commands print what the manual shows.

In a ```console block "$ " begins a command, and its output follows. A line of
three dots stands for any number of lines."""
import os
import re
import subprocess

from cluster import Cluster, expect, program
from harness import test

TUTORIALS = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                         "../../docs/tutorial")
PLAIN = "the tutorials use a cluster without TLS"


def steps_of(page):
    """(command, expected output), with the ports of deploy/up."""
    with open(os.path.join(TUTORIALS, page)) as f:
        blocks = re.findall(r"^```console\n(.*?)^```", f.read(), re.M | re.S)
    return re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", "".join(blocks), re.M)


def matches(shown, printed):
    pattern = "".join(r"(?:.*\n)*" if line == "..." else re.escape(line) + "\n"
                      for line in shown.splitlines())
    if printed and not printed.endswith("\n"):
        printed += "\n"
    return re.fullmatch(pattern, printed)


def follow(page):
    steps = steps_of(page)
    expect(len(steps) > 10, "the commands were not found")
    with Cluster(3, 6) as c:
        def local(text):
            return re.sub(r"\b74([123])([0-3])\b", lambda m: str(
                c.nodes[int(m[1])].port + int(m[2])), text)
        for node in c.nodes.values():
            os.makedirs(f"{c.folder}/run/n{node.number}")
            with open(f"{c.folder}/run/n{node.number}/pid", "w") as f:
                f.write(f"{node.process.pid}\n")
        tools = os.path.dirname(os.path.abspath(program("coatcheck")))
        environment = {**os.environ, "COATCHECK_ENDPOINTS": c.endpoints,
                       "PATH": f"{tools}:{os.environ['PATH']}"}
        c.wait_homes()
        for command, shown in steps:
            printed = subprocess.run(
                ["bash", "-c", local(command)], cwd=c.folder, env=environment,
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                stderr=subprocess.STDOUT, timeout=240, check=False).stdout
            expect(matches(local(shown), printed),
                   f"{command}: {printed!r}, not {shown!r}")


@test(full=True, plain=PLAIN)
def the_first_tutorial_works_as_written():
    """Breaks if a command or its output changes, and the page does not."""
    follow("first-cluster.md")


@test(full=True, plain=PLAIN)
def the_redis_tutorial_works_as_written():
    """Breaks if a command or its output changes, and the page does not."""
    follow("redis-clients.md")
