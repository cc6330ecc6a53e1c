"""applications.py - programs made from the examples in the guide "Keep
applications connected", which write or queue jobs while a test fails nodes."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import threading
import time

import login
from cluster import authority_of, die_with_parent, expect, program, wait_until
from resp import Resp

HERE = pathlib.Path(__file__).resolve().parent
GUIDE = HERE / "../../docs/how-to/stay-connected.md"
SETUPS = HERE / "clients/setups.md"
INTERPRETERS = {".py": "/usr/bin/python3", ".rb": "ruby", ".js": "node",
                ".php": "php"}


def example(c, heading, page=GUIDE):
    """The first code block after the heading, adapted to this cluster."""
    code = re.search(rf"^#+ {heading}\n.*?^```\w+\n(.*?)^```",
                     page.read_text(), flags=re.M | re.S)[1]
    for mark, wanted in (("TLS", c.nodes[1].secure), ("login", c.has_user)):
        if not wanted:
            code = re.sub(rf".* (#|//) {mark}\n", "", code)

    def locate(match):
        node = c.nodes[int(match[1])]
        return node.host + re.sub(
            r"741(\d)", lambda port: str(node.port + int(port[1])), match[2])
    code = re.sub(r'node(\d)((?:[":, ]+(?:port:? )?741\d)+)', locate, code)
    if c.nodes[1].secure:
        code = code.replace("ca.crt", authority_of(c.folder).cert)
    return code.replace('"app"', f'"{login.USER}"') \
        .replace("SECRET", login.PASSWORD)


@contextlib.contextmanager
def running(command, log, **how):
    """Runs a process, and kills it and its children when the block ends."""
    with open(log, "a") as f:
        process = subprocess.Popen(
            command, start_new_session=True, preexec_fn=die_with_parent,
            **{"stdin": subprocess.DEVNULL, "stdout": f, "stderr": f, **how})
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


class Writer:
    """Appends numbers to a list, one at a time. See clients/README.md."""

    def __init__(self, c, name, driver, code=None):
        self.c, self.name = c, name
        path = HERE / "clients" / driver
        self.command = [INTERPRETERS[path.suffix], path] if path.suffix \
            else [program(driver)]
        self.log = pathlib.Path(c.folder, f"{name}.log")
        self.environment = {**os.environ, "TARGET": name,
                            "SETUP": code or example(c, name)}
        self.acknowledged, self.sent, self.answered = [], 0, 0
        self.processes = []

    def start(self, stack):
        process = stack.enter_context(running(
            self.command, self.log, env=self.environment, bufsize=0,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.processes.append(process)
        threading.Thread(target=self.feed, args=[process], daemon=True).start()

    def feed(self, process):
        replies = (line for line in process.stdout
                   if line in (b"ok\n", b"failed\n"))
        with contextlib.suppress(OSError, StopIteration):
            while process.poll() is None:
                # Count before may_send(), so that Queue.idle() also waits for
                # a job that is about to be sent.
                self.sent += 1
                if self.may_send():
                    process.stdin.write(b"%d\n" % self.sent)
                    if next(replies) == b"ok\n":
                        self.acknowledged.append(self.sent)
                self.answered += 1
                time.sleep(0.05)

    def may_send(self):
        return True

    def wait(self, condition, what):
        def alive_and_met():
            expect(all(p.poll() is None for p in self.processes),
                   f"{self.name} ended: {self.log.read_text()[-2000:]}")
            return condition()
        wait_until(alive_and_met, 20, f"{self.name} {what}: see {self.log}")

    def wait_for_progress(self, when):
        goal = len(self.acknowledged) + 3
        self.wait(lambda: len(self.acknowledged) >= goal, f"writes {when}")

    def idle(self):
        """Does nothing: unlike a Queue, a Writer tolerates a crash at any
        time."""
        return contextlib.nullcontext()

    def check(self):
        wanted = set(self.acknowledged)
        with contextlib.closing(Resp(self.c.nodes[1].redis_port)) as r:
            lost = wanted - set(map(int, r.ask("LRANGE", self.name, 0, -1)))
        expect(not lost, f"{self.name} lost {sorted(lost)}")


class Queue(Writer):
    """Queues a job for each number, which a worker appends to a file."""

    def __init__(self, c, name, driver, code=None):
        super().__init__(c, name, driver, code)
        self.done = pathlib.Path(c.folder, f"{name}.done")
        self.done.touch()
        self.held = False
        self.environment["TARGET"] = str(self.done)
        if name == "Celery":
            self.environment["SETUP"] += "\n" + example(c, "Celery reconnects")

    def start(self, stack):
        super().start(stack)
        self.processes.append(stack.enter_context(
            running([*self.command, "work"], self.log, env=self.environment)))

    def may_send(self):
        """A short backlog keeps the worker busy, and the test short."""
        backlog = len(self.acknowledged) - self.done.read_text().count("\n")
        return not self.held and backlog < 20

    def wait_for_progress(self, when):
        super().wait_for_progress(when)
        self.check(when)

    @contextlib.contextmanager
    def idle(self):
        """Holds back new jobs, so that the worker waits in BRPOP. With any
        server, a job that is in flight to the worker during a crash is
        lost."""
        self.held = True
        sent = self.sent
        self.wait(lambda: self.answered >= sent, "has its last reply")
        self.check("before a failure")
        yield
        self.held = False

    def check(self, when="in the end"):
        wanted = set(map(str, self.acknowledged[:]))
        self.wait(lambda: wanted <= set(self.done.read_text().split()),
                  f"runs all acknowledged jobs {when}")
