"""test_settings.py - ignored and unequal settings, and expiring credentials,
are reported until the advice is followed."""
import re
import time

from cluster import Cluster, authority_of, expect, wait_until
from failures.test_machines import set_clock, with_own_clocks
from harness import test
from monitoring.test_alarms import wait_off, wait_on
from scrape import fetch, samples

NEXT_EXPIRY = "coatcheck_credential_expiry_timestamp_seconds"


def must(c, *words, **how):
    done = c.cli(*words, **how)
    expect(done.code == 0, f"{words}: {done.err}")
    return done.text


def restart(c, node, *options):
    node.stop()
    node.extra = list(options)
    node.start().wait_ready()
    c.wait_healthy()


@test
def status_reports_ignored_and_unequal_settings():
    """Breaks if a member's zone or a different mode goes unnoticed, if either
    makes the cluster unhealthy, or if the advice does not end the alarm."""
    with Cluster(nodes=2, groups=1) as c:
        node = c.nodes[2]
        expect(c.status()["notes"] == [], "equal settings are reported")
        restart(c, node, "--zone", "b", "--redis-mode", "standalone",
                "--election-ms", "500")
        wait_on(c, node, "setting_ignored", "zone is ignored")
        wait_until(lambda: "setting_ignored setting=zone" in node.said(), 30,
                   "a warning in the log")
        status = c.status()
        expect(status["healthy"] and status["notes"] == [
            f"redis-mode is cluster on {c.nodes[1].endpoint}, but standalone "
            f"on {node.endpoint}: give all nodes the same value"], status)
        advice = re.search("`coatcheck (node add .*)`", must(c, "status"))
        must(c, *advice[1].split())
        wait_off(node, "setting_ignored")


@test(ci=True, plain="it has TLS of its own")
def alarms_tell_of_tokens_and_user_certificates_that_expire():
    """Breaks if an application would be locked out without a warning, or if a
    short-lived or replaced credential raises one."""
    with Cluster(nodes=1, groups=1, secure=True, start=False) as c:
        with_own_clocks(c)
        c.start()
        node, ca = c.nodes[1], authority_of(c.folder)
        cert, key = ca.user("admin")
        ca.run("renew", "--days", "40", cert)
        must(c, "user", "add", "admin", "--role", "admin", "--no-password")
        c.prefix += [f"COATCHECK_CERT={cert}", f"COATCHECK_KEY={key}"]
        must(c, "user", "add", "web", "--role", "writer", "--no-password")
        token = must(c, "token", "create", "web", "old", "--ttl", "20d")
        must(c, "token", "create", "admin", "brief", "--ttl", "1h")
        wait_until(lambda: any(
            name == NEXT_EXPIRY and 0 < value - time.time() <= 3600
            for name, _, value in samples(fetch(node, "/metrics")[1])),
            30, "the brief token in the metric")
        wait_off(node, "credential_expiring")

        set_clock(node, "+18d")
        wait_on(c, node, "credential_expiring", "token old of user web")
        must(c, "token", "create", "web", "new")
        wait_off(node, "credential_expiring")
        must(c, "--user", "web", "--password-file", "-", "user", "whoami",
             stdin=token.encode())
        wait_on(c, node, "credential_expiring", "still in use")
        must(c, "token", "revoke", "web", "old")
        wait_off(node, "credential_expiring")

        set_clock(node, "+35d")
        must(c, "user", "whoami")
        wait_on(c, node, "credential_expiring", "a certificate of user admin")
        ca.run("renew", "--days", "365", cert)
        must(c, "user", "whoami")
        wait_off(node, "credential_expiring")
