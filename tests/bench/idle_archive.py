"""idle_archive.py - the storage requests of an idle cluster, per day.

Counts them at a mock S3 server, behind an encrypting remote."""
import contextlib
import sys
import time

import common
from backups.mock_s3 import mock_s3
from history.agents import ask
from standby.regions import primary, standby_of, wait_caught_up

SETTLE_SECONDS = 20


def count(seconds: int, fence: str, has_standby: bool) -> int:
    with mock_s3() as bucket, contextlib.ExitStack() as stack:
        c = stack.enter_context(primary(every="1s", location="vault:prod"))
        ask(c, "archive", "start", "--fence", fence)
        c.agent.wait_said("base_finished")
        if has_standby:
            wait_caught_up(
                c, stack.enter_context(standby_of(c, location="vault:prod")))
        time.sleep(SETTLE_SECONDS)
        bucket.requests.clear()
        time.sleep(seconds)
        return round(len(bucket.requests) * 86400 // seconds, -3)


def main() -> int:
    p = common.arguments(__doc__.split("\n")[0])
    p.add_argument("--seconds", type=common.positive(int), default=120,
                   help="of each count (120)")
    o = p.parse_args()
    common.begin(o)
    common.print_table(["", "Requests per day"], [
        [name, f"{count(o.seconds, fence, has_standby):,}"]
        for name, fence, has_standby in (("Default", "off", False),
                                         ("With a fence", "30s", False),
                                         ("With a standby", "off", True))])
    return 0


if __name__ == "__main__":
    sys.exit(main())
