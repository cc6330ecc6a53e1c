"""test_long_replies.py - replies above 16 MiB, which come in pieces."""
from cluster import Cluster, expect
from harness import test
from resp import Resp

N = 32000  # of 1,000 bytes: more than node and sockets hold for a client


def element(i):
    return b"%01000d" % i


def begins(r):
    """Ask for all of the list, and take only the first line."""
    r.send("LRANGE", "l", 0, -1)
    line = r.file.readline()
    expect(line == b"*%d\r\n" % N, f"the reply begins: {line[:200]}")


@test
def a_long_reply_is_of_one_moment_or_its_connection_ends():
    """Breaks if a node that does not lead refuses a reply above 16 MiB, mixes
    two states of the collection in it, or goes on with another leader's."""
    with Cluster(groups=1) as c:
        leader = c.wait_home(1)
        port = next(n.redis_port for i, n in c.nodes.items() if i != leader)
        reader, writer = Resp(port), Resp(port)
        first = [element(i) for i in range(N)]
        for at in range(0, N, 200):
            got = writer.ask("RPUSH", "l", *first[at:at + 200])
            expect(got == at + 200, f"RPUSH: {got}")

        begins(reader)
        now = list(first)
        for i in range(N):
            if i % 4000 == 0:  # all places move, and the last one changes
                now = [*now[1:], element(N + i)]
                got = writer.pipeline([["LPOP", "l"], ["RPUSH", "l", now[-1]]])
                expect(got[1] == N, f"RPUSH: {got[1]}")
            expect(reader.read() == first[i], f"element {i} is as it was")
        expect(reader.ask("LINDEX", "l", 0) == now[0], "the next reply")

        got = reader.pipeline([["LPOP", "l"], ["LRANGE", "l", 0, -1],
                               ["LPUSH", "l", now[0]]])
        expect(got == [now[0], now[1:], N], "it keeps its place in a pipeline")

        printed = c.cli("run", "-o", "raw", "LRANGE", "l", "0", "-1")
        expect(printed.text.split() == [e.decode() for e in now],
               "the command line prints all of it")

        begins(reader)
        c.nodes[leader].kill()
        rest = reader.file.read()
        whole = b"".join(b"$1000\r\n%s\r\n" % e for e in now)
        expect(len(rest) < len(whole) and whole.startswith(rest),
               "a true beginning, then the connection ends")
