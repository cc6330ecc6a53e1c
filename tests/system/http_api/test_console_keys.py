"""The console's key browser and command box, in Chromium. What the page wrote
is read back through the Redis port."""
import contextlib
import os
import subprocess

import browser
from cluster import expect
from harness import test
from resp import Error, Resp


def as_json(reply):
    """Converts a reply for JSON: bytes become one character per byte."""
    expect(not isinstance(reply, Error), reply)
    if isinstance(reply, list):
        return [as_json(item) for item in reply]
    return reply.decode("latin-1") if isinstance(reply, bytes) else reply


def drive(script, secure):
    with browser.console_cluster(secure, nodes=1, groups=2) as c, \
            contextlib.closing(Resp(c.nodes[1].redis_port)) as r:
        def redis(*words):
            return as_json(r.ask(*(str(w).encode("latin-1") for w in words)))

        def cli(words, stdin=""):
            done = c.cli(*words, stdin=stdin.encode())
            expect(done.code == 0, done.err)
            return done.text

        browser.drive(script, c.nodes[1], {
            "redis": redis, "cli": cli, "kill": c.nodes[1].kill})


def run_without_browser(script):
    done = subprocess.run(
        ["node", os.path.join(browser.HERE, "console", script)],
        capture_output=True, text=True)
    expect(done.returncode == 0, done.stderr)


@test
def the_notations_of_the_key_browser_keep_every_byte():
    """Breaks if saving an unedited value changes it."""
    run_without_browser("keys_bytes.mjs")


@test
def the_patterns_of_the_key_browser_match_as_globs():
    """Breaks if a search misses elements, or many stars freeze the page."""
    run_without_browser("keys_pattern.mjs")


@test(full=True)
def the_key_browser_folds_filters_and_renames_keys():
    """Breaks if a large prefix hides the next one, a search ends early, or a
    rename replaces a key without asking."""
    drive("keys_tree.mjs", secure=False)


@test(full=True)
def the_key_browser_searches_and_reverses_collections():
    """Breaks if a search skips or repeats elements, or an edit in reverse
    order changes the wrong one."""
    drive("keys_search.mjs", secure=False)


@test(full=True)
def the_key_browser_survives_lost_replies_and_limits():
    """Breaks if a retry writes twice, an unknown outcome looks like a refusal,
    or a user's limits end a search."""
    drive("keys_retry.mjs", secure=False)


@test(full=True)
def the_key_browser_shows_and_edits_every_type():
    """Breaks if an edit loses bytes, an expiry time or another client's
    write."""
    drive("keys_edit.mjs", secure=False)


@test(full=True)
def the_key_browser_handles_documents_and_filters():
    """Breaks if an edit rounds a number, reorders members or loses another
    client's write."""
    drive("keys_documents.mjs", secure=False)


@test(full=True)
def the_key_browser_edits_with_tls_and_a_login():
    """Breaks if a request of the key browser does not use the login
    session."""
    drive("keys_edit.mjs", secure=True)


@test(full=True)
def the_key_browser_pages_and_fits_every_screen():
    """Breaks if large data freezes the page, or paging skips elements."""
    drive("keys_view.mjs", secure=False)


@test(full=True)
def the_command_box_quotes_recalls_and_confirms():
    """Breaks if FLUSHALL runs unconfirmed, or a command uses the wrong
    keyspace."""
    drive("keys_command.mjs", secure=False)


@test(full=True)
def the_key_browser_offers_what_the_viewer_may_do():
    """Breaks if a user who is limited to a prefix sees only errors."""
    drive("keys_rights.mjs", secure=True)
