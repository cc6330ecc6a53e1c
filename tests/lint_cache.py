"""lint_cache.py - remembers the C files in which clang-tidy found nothing.

An entry is an empty file. Its name is a hash of all that the result depends on:
the tool, its configuration, the compile command, the contents of the source and
its headers, and which of them are exempt. Paths in the checkout are relative,
so clones share entries."""
import contextlib
import functools
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import time

CLANG_TIDY = "clang-tidy-22"
FOLDER = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or
                      os.path.expanduser("~/.cache"), "coatcheck", "lint")
KEEP_SECONDS = 14 * 86400  # after the last use


def _digest(path: str) -> str:
    return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()


@functools.cache
def name_in(root: str, path: str) -> str:
    """Follows links, such as those of a build folder to the public headers."""
    return os.path.relpath(os.path.realpath(os.path.join(root, path)),
                           os.path.realpath(root))


def keys(commands: dict[str, dict], root: str,
         reported: set[str]) -> dict[str, str]:
    """Returns the key of each file whose headers can be listed. Only findings
    in the `reported` files count."""
    tool = pathlib.Path(shutil.which(CLANG_TIDY) or CLANG_TIDY).resolve()
    scanner = tool.with_name("clang-scan-deps")
    if not scanner.exists():
        return {}
    rules = subprocess.run([scanner, "--compilation-database=/dev/stdin"],
                           input=json.dumps(list(commands.values())),
                           capture_output=True, text=True).stdout
    linter = pathlib.Path(__file__).with_name("lint")
    digest, found = functools.cache(_digest), {}
    for rule in rules.replace("\\\n", "").splitlines():
        paths = [word.replace("\\ ", " ")
                 for word in re.split(r"(?<!\\) +", rule.strip())[1:]]
        source = pathlib.Path(root, paths[0])
        name = os.path.relpath(source, root)
        paths += [str(folder / ".clang-tidy") for folder in source.parents
                  if (folder / ".clang-tidy").exists()]
        with contextlib.suppress(KeyError, OSError):
            folder = commands[name]["directory"]
            text = " ".join([
                commands[name]["command"], *paths,
                *(str(name_in(root, path) in reported) for path in paths),
                *(digest(os.path.join(folder, path))
                  for path in (*paths, tool, linter))])
            found[name] = hashlib.sha256(
                text.replace(root + "/", "/").replace(root + " ", " ").encode()
            ).hexdigest()
    return found


def is_clean(key: str) -> bool:
    with contextlib.suppress(OSError):
        os.utime(FOLDER / key)
        return True
    return False


def mark_clean(key: str) -> None:
    with contextlib.suppress(OSError):  # a read-only home only costs time
        FOLDER.mkdir(parents=True, exist_ok=True)
        (FOLDER / key).touch()


def prune() -> None:
    with contextlib.suppress(OSError):
        for entry in FOLDER.iterdir():
            if entry.stat().st_mtime < time.time() - KEEP_SECONDS:
                entry.unlink()
