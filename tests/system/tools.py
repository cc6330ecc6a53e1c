"""tools.py - skips a test that starts a tool which this machine lacks.

Only Debian packages all of them. The harness checks every command that a test
starts, so tests need not declare their tools. With COAT_STRICT=1, nothing is
skipped here, and the test fails."""
import functools
import os
import shutil
import subprocess
import sys

from cluster import Skipped, expect

PROGRAMS = """curl dpkg git ip make node openssl php promtool redis-benchmark
    redis-cli redis-server ruby strace tclsh""".split()
# `deploy/setup default-test` does not install these.
NOT_IN_DEFAULT_RUN = ("chromium", "php", "ruby")
tier = None  # of the test that runs


def _python(module):
    return ("/usr/bin/python3", "-c", "import importlib.util as u; "
            f"assert u.find_spec('{module}')")


def _php(folder):
    return ("php", "-r", "exit(extension_loaded('redis') && "
            f"stream_resolve_include_path('{folder}') ? 0 : 1);")


# library: (a command that succeeds if it is installed, the scripts that use it)
LIBRARIES = {
    "redis-py": (_python("redis"), "redis_py.py failover.py leaderboard.py "
                 "migrate.py sessions.py"),
    "Celery": (_python("celery"), "celery_app.py celery_backlog.py"),
    "django-redis": (_python("django_redis"), "django_cache.py"),
    "RQ": (_python("rq"), "rq_app.py"),
    "Sidekiq": (("ruby", "-e", "gem 'sidekiq'"),
                "sidekiq_app.rb sidekiq_backlog.rb failover.rb"),
    "redis-rb": (("ruby", "-e", "gem 'redis'"), "failover_redis.rb"),
    "phpredis": (("php", "--ri", "redis"), "failover.php"),
    "Laravel": (_php("Illuminate/Queue"),
                "laravel_queue.php laravel_backlog.php"),
    "Symfony Messenger": (_php("Symfony/Component/Messenger"),
                          "symfony_messenger.php"),
}
_LIBRARY_OF = {script: name for name, (_, scripts) in LIBRARIES.items()
               for script in scripts.split()}


def absent(name):
    """Skips the test because `name` is missing, unless the run is strict."""
    if os.environ.get("COAT_STRICT") != "1":
        raise Skipped(f"{name} is not installed")


def check_tier(program):
    """Fails a test of the default run that uses a tool of CI, even on a machine
    that has the tool."""
    expect(tier != "default" or program not in NOT_IN_DEFAULT_RUN,
           f"a test that uses {program} needs @test(ci=True)")


def need(program):
    """Skips the test if `program` is missing. Use it for programs that a shell
    or wrapper starts, which the harness cannot see."""
    check_tier(program)
    if not shutil.which(program):
        absent(program)


@functools.cache
def _has_library(name):
    return not subprocess.run(LIBRARIES[name][0], capture_output=True,
                              check=False).returncode


def _on_event(event, arguments):
    if event != "subprocess.Popen":
        return
    program, words, _, environment = arguments
    check_tier(program)
    path = (environment or os.environ).get("PATH")
    if program in PROGRAMS and not shutil.which(program, path=path):
        absent(program)
    for word in words[:2]:
        library = _LIBRARY_OF.get(os.path.basename(str(word)))
        if library and not _has_library(library):
            absent(library)


def watch_commands():
    sys.addaudithook(_on_event)
