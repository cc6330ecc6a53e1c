#!/usr/bin/env python3
"""generate.py - rewrites the generated regions of docs/reference/ from the
code. README.md explains the markers."""
import argparse
import fnmatch
import pathlib
import re
import sys
import textwrap

import sources
from sources import ROOT, BadInput, Help, Option

Entries = dict[str, str]  # Markdown, by the name that markers use

REGION = re.compile(r"(<!-- generated (\w+): ([^>]+) -->\n)"
                    r"(?:(?!<!--).)*(<!-- end -->)", re.S)
COLUMNS = {"settings": ("Setting", "Default", "Description"),
           "metrics": ("Name", "Type", "Labels", "Description"),
           "alarms": ("Alarm", "Severity", "Meaning", "Advice")}
# Options of several commands, which are listed only once: a command that has
# them, a pattern for their names, and the section that lists them.
SHARED = {
    "condition": ("set", "--if-", "cli.md#conditional-writes"),
    "expiry": ("set", "--(deadline|past|ttl)", "cli.md#expiry"),
    "range": ("count", "--", "cli.md#selecting-keys"),
    "wait": ("replica", "--", "cli-cluster.md#running-and-waiting-for-changes"),
}
# The parts of a help text that are set as code.
CODE = re.compile(r"""(
      `[^`]+` | (?<!\w)'[^']+'(?!\w) | "\.\.\."    # quotations
    | (?<=\ )coatcheck(?:\ [\w-]+)+(?=[.)]|$)      # a command line
    | (?<![\w-])(?:--[\w-]*|-o\ \w+|-[a-z]\b)      # options
    | \$[A-Z_]+ | \b[A-Za-z]\w*_\w+                # variables and identifiers
    | \{\S*\}\w* | \[\S+\] | \\(?:\.\.\.|.)        # JSON, tags and patterns
    | (?<=\ )[-*?\[<>!=]=?(?=[ ,.)])               # symbols
    )""", re.X)


def prose(text: str) -> str:
    return "".join(f"`{part.strip('`')}`" if i % 2
                   else re.sub(r"[*<\[`]", r"\\\g<0>", part)
                   for i, part in enumerate(CODE.split(text)))


def sentence(text: str) -> str:
    return prose(text[0].upper() + text[1:]).removesuffix(".") + "."


def wrapped(text: str, indent: str = "") -> str:
    """Never starts a line with text that would begin a Markdown block."""
    text = re.sub(r"\[\w+ options\]| (?:[-+*>=#|]|\d+[.)])",
                  lambda m: m[0].replace(" ", "\0"), text)
    return textwrap.fill(text, 130, subsequent_indent=indent,
                         break_long_words=False,
                         break_on_hyphens=False).replace("\0", " ") + "\n"


def row(*cells: str) -> str:
    return "| " + " | ".join(c.replace("|", r"\|") for c in cells) + " |\n"


def item(term: str, text: str) -> str:
    return wrapped(f"- {term}: {prose(text).removesuffix('.')}.", "  ")


def option_list(options: list[Option]) -> str:
    """Groups the options whose text begins with a subcommand, as in "run:"."""
    items = []
    for option in options:
        scope, text = sources.parse("^(?:([a-z]+): )?(.*)", option.text)
        forms = f"{scope} {option.forms}" if scope else option.forms
        items.append((scope or "", option.name, item(f"`{forms}`", text)))
    return "".join(text for _, _, text in sorted(items))


def quote_subcommands(text: str, usage: str) -> str:
    """Quotes the subcommands that begin a clause, as in "add creates ..."."""
    for choices in re.findall(r"coatcheck \S+ ([a-z|]+)", usage):
        text = re.sub(rf"(^|[.,;] | and )({choices}) ", r"\1`\2` ", text)
    return text


def command_section(name: str, command: Help,
                    shared: dict[str, list[Option]]) -> str:
    usage = "".join(f"    {line}\n" for line in command.usage)
    blocks = [f"### {name}\n", usage]
    for line in command.lines:
        if not line.startswith(" "):
            blocks.append(wrapped(prose(quote_subcommands(line, usage))))
        elif blocks[-1].startswith(" "):
            blocks[-1] += f"  {line}\n"
        else:
            blocks.append(f"  {line}\n")
    options, links = command.options, []
    for title, members in shared.items():
        if set(members) <= set(options):
            options = [option for option in options if option not in members]
            links.append(f"[{title} options]({SHARED[title][2]})")
    blocks.append(option_list(options))
    if links:
        blocks[-1] += wrapped(f"- The {' and '.join(links)}.", "  ")
    return "\n".join(filter(None, blocks))


def cli_entries(program: pathlib.Path) -> dict[str, Entries]:
    common = sources.read_help(program).options
    commands = sources.cli_commands(program)
    for command in commands.values():
        command.options = [option for option in command.options
                           if option.text not in {c.text for c in common}]
    shared = {title: [option for option in commands[name].options
                      if re.match(pattern, option.name)]
              for title, (name, pattern, _) in SHARED.items()}
    return {
        "options": {title: option_list(options) for title, options
                    in (shared | {"common": common}).items() if options},
        "commands": {
            name.replace(" ", "-"): command_section(name, command, shared)
            for name, command in commands.items()}}


def setting_row(option: Option) -> str:
    text, default = sources.parse(r"^(.*?)(?: \(default: (.*)\))?$",
                                  option.text)
    default = default or ("none" if "=" in option.forms else "off")
    return row(f"`{option.forms}`", prose(default), sentence(text))


def redis_entries() -> Entries:
    """Returns an entry for each group of commands."""
    groups: Entries = {}
    unsupported = []
    for command in sources.redis_commands():
        syntax = re.sub(r":[a-z]+", "", command.syntax)
        term = "`" + f"{command.name} {syntax}".strip() + "`"
        if command.group == "unsupported":
            unsupported.append(term)
        else:
            groups.setdefault(command.group, "")
            groups[command.group] += item(term, command.summary)
    return groups | {"unsupported": wrapped(", ".join(unsupported) + ".")}


def all_entries(build: pathlib.Path) -> dict[str, Entries]:
    """Returns the entries for each kind of region."""
    settings = sources.read_help(build / "node/coatcheckd").options
    return cli_entries(build / "client/cli/coatcheck") | {
        "settings": {s.name[2:]: setting_row(s) for s in settings},
        "metrics": {
            m.name.removeprefix("coatcheck_"): row(
                f"`{m.name}`", m.type, ", ".join(f"`{x}`" for x in m.labels),
                sentence(m.text))
            for m in sources.metrics()},
        "alarms": {
            name: row(f"`{name}`", severity, *map(sentence, texts))
            for name, severity, *texts in sources.alarms()},
        "redis": redis_entries()}


def fill(region: re.Match[str], unused: dict[str, Entries]) -> str:
    """Returns a region's new text, and removes its entries from `unused`."""
    begin, kind, patterns, end = region.groups()
    entries = []
    for pattern in patterns.split():
        names = fnmatch.filter(unused.get(kind, {}), pattern)
        if not names:
            raise BadInput(f"{pattern} matches nothing in {begin.strip()}")
        entries += [unused[kind].pop(name) for name in names]
    if kind in COLUMNS:
        rule = "|---" * len(COLUMNS[kind]) + "|\n"
        entries = [row(*COLUMNS[kind]) + rule + "".join(entries)]
    return "\n".join([begin, *entries, end])


def stale_pages(build: pathlib.Path) -> dict[pathlib.Path, str]:
    """Returns the new text of each page that differs from the code."""
    unused = all_entries(build)
    stale = {}
    for path in sorted(ROOT.glob("docs/reference/*.md")):
        old = path.read_text("utf-8")
        new, count = REGION.subn(lambda region: fill(region, unused), old)
        if len(re.findall("<!-- (generated|end)", old)) != 2 * count:
            raise BadInput(f"{path.name} has a malformed or unpaired marker")
        if new != old:
            stale[path] = new
    for kind, entries in unused.items():
        if entries:
            raise BadInput(f"add {', '.join(entries)} to a marker "
                           f"<!-- generated {kind}: ... --> in docs/reference/")
    return stale


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True, type=pathlib.Path,
                        metavar="DIR", help="a current build of both programs")
    parser.add_argument("--check", action="store_true",
                        help="change nothing, and fail if a page is stale")
    options = parser.parse_args()
    try:
        stale = stale_pages(options.build)
    except (BadInput, OSError) as error:
        sys.exit(f"generate.py: {error}")
    if stale and options.check:
        sys.exit(f"stale: {', '.join(path.name for path in stale)}; run "
                 f"tests/manual/generate.py --build {options.build}")
    for path, text in stale.items():
        path.write_text(text, "utf-8")
        print(f"rewrote {path.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
