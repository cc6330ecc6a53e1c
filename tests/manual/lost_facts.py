#!/usr/bin/env python3
"""lost_facts.py - lists the numbers, options and identifiers that the manual
had at a commit and lacks now. Run it after cutting or merging pages."""
import argparse
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
NUMBER = r"(?<![\w.])\d+(?:[.,]\d+)*(?: ?(?:%|(?:[KMGT]i?B|[mµn]?s)\b))?"
NAME = r"(?:--)?[A-Za-z_]\w*(?:[-.]\w+)*"


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", "-C", ROOT, *arguments], text=True)


def normalized(text: str) -> str:
    """Without link targets and line breaks, and with one name for seconds."""
    text = " ".join(re.sub(r"\]\([^)]*\)", "]", text).split())
    return re.sub(r"(?<=\d) seconds?\b", " s", text)


def facts(text: str) -> set[str]:
    """The numbers with their units, and the names that are set as code."""
    text = normalized(text)
    code = " ".join(re.findall(r"```.*?```|`[^`]+`", text))
    return {*re.findall(NUMBER, text), *re.findall(NAME, code)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("--old", nargs="+", default=["docs", "README.md"],
                        help="the pages or folders to check")
    parser.add_argument("--new", nargs="+", type=pathlib.Path,
                        default=[*ROOT.glob("docs/**/*.md"),
                                 ROOT / "README.md"],
                        help="the pages that should have their facts")
    options = parser.parse_args()
    text = normalized(" ".join(page.read_text() for page in options.new))
    kept = {*re.findall(NUMBER, text), *re.findall(NAME, text)}
    status = 0
    for page in git("ls-tree", "-r", "--name-only", options.commit,
                    *options.old).splitlines():
        if page.endswith(".md") and (
                lost := facts(git("show", f"{options.commit}:{page}")) - kept):
            print(f"{page}: {' | '.join(sorted(lost))}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
