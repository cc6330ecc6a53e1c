"""sources.py - reads the programs' --help and the tables in the source."""
import dataclasses
import json
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Unwrapped text that does not depend on the caller's locale or settings.
ENVIRONMENT = {"ARGP_HELP_FMT": "rmargin=4000,no-dup-args-note", "LC_ALL": "C",
               "ASAN_OPTIONS": "detect_leaks=0"}
ARGP_OPTIONS = {"--help", "-h", "--usage", "--version"}
LITERAL = r'"(?:[^"\\]|\\.)*"'
STRING = rf"(?:{LITERAL}\s*)+"


class BadInput(Exception):
    pass


def parse(pattern: str, text: str) -> tuple[str, ...]:
    """Returns the groups of a pattern that must occur in the text."""
    found = re.search(pattern, text, re.S)
    if not found:
        raise BadInput(f"expected {pattern} in {text[:200]!r}")
    return found.groups()


@dataclasses.dataclass(frozen=True)
class Option:
    name: str   # --file
    forms: str  # -f, --file=PATH
    text: str


@dataclasses.dataclass
class Help:
    usage: list[str]
    options: list[Option]
    lines: list[str]  # each is a paragraph, or an indented line of a listing


def read_help(program: pathlib.Path, *command: str) -> Help:
    text = subprocess.check_output([program, *command, "--help"], text=True,
                                   env=ENVIRONMENT)
    parse("^Usage: ", text)
    result = Help([], [], [])
    # The text of a long option begins on the next line.
    for line in re.sub(r"\n {20,}(?=\S)", "  ", text).splitlines():
        if line.startswith(("Usage: ", "  or:  ")):
            result.usage.append(line[7:].replace(" [OPTION...]", "").strip())
        elif re.match(" +-", line):
            forms, meaning = parse(r"^ +((?:-\S+, )*-\S+) +(\S.*)", line)
            name, = parse(r"(--[\w-]+|^-.$)", forms)
            if name not in ARGP_OPTIONS:
                result.options.append(Option(name, forms, meaning))
        elif line.strip() and not re.fullmatch(r" \w.*:", line):  # a header
            result.lines.append(line)
    # The order in --help depends on the version of glibc.
    result.options.sort(key=lambda option: option.name)
    return result


def cli_commands(program: pathlib.Path, *command: str) -> dict[str, Help]:
    """Returns the help of each command, or else of its subcommands."""
    own = read_help(program, *command)
    if command and "Commands:" not in own.lines:
        return {" ".join(command): own}
    found: dict[str, Help] = {}
    for line in own.lines:
        if line.startswith(" "):
            found |= cli_commands(program, *command, line.split()[0])
    return found


def rows(start: str, source: str) -> list[str]:
    """Cuts C source before each row, so that a malformed one is not skipped."""
    source = re.sub(rf"({LITERAL})|/\*.*?\*/|\\\n", r"\1", source, flags=re.S)
    return re.split(f"(?={start})", source)[1:]


def strings(source: str) -> list[str]:
    """Returns the strings in C source. Adjacent literals are joined."""
    return ["".join(map(json.loads, re.findall(LITERAL, string)))
            for string in re.findall(STRING, source)]


def alarms() -> list[tuple[str, ...]]:
    """Returns the name, severity, meaning and advice of each alarm."""
    table, = parse(r"#define ALARM_LIST\(X\)(.*?)\n\n",
                   (ROOT / "proto/alarm.h").read_text())
    found = []
    for row in rows(r"\bX\(", table):
        name, severity, texts = parse(
            rf"^X\(\w+,\s*(\w+),\s*(warning|critical),\s*({STRING},\s*{STRING})"
            r"\)", row)
        found.append((name, severity, *strings(texts)))
    return found


@dataclasses.dataclass
class Metric:
    name: str
    type: str
    text: str
    labels: list[str]


def writer_of(function: str, source: str) -> str:
    """Returns the code of a function in metrics.c, or of its macro."""
    macro, = parse(rf"\n([A-Z_]+)\({function}\b", source)
    if macro == "SOURCE":
        return parse(rf"\nSOURCE\({function}\)(.*?)\n}}", source)[0]
    return parse(rf"#define {macro}\((.*?[^\\])\n", source)[0]


def metrics() -> list[Metric]:
    """Reads rows of the table, and calls of expose_begin() with a name."""
    folder = ROOT / "node/front/http"
    found = []
    for path in folder / "metrics.c", *sorted(folder.glob("metrics/*.c")):
        source = path.read_text()
        for row in rows('"(?:coatcheck|process)_', source):
            name, kind, function, text = parse(
                r'^"(\w+)",\s*"(gauge|counter|histogram)",\s*(?:(\w+),\s*)?'
                rf"({STRING})[}})]", row)
            code = writer_of(function, source) if function else row
            pairs = re.search(r"LABELS\(([^)]*)", code)
            labels = ",".join(pairs[1].split(",")[::2]) if pairs else ""
            found.append(Metric(name, kind, strings(text)[0], strings(labels)))
    return found


@dataclasses.dataclass
class RedisCommand:
    name: str  # CLIENT LIST
    syntax: str = ""
    summary: str = ""
    group: str = "unsupported"


def redis_commands() -> list[RedisCommand]:
    """Reads the rows that commands.def describes."""
    paths = sorted(ROOT.glob("proto/call/table/?_to_?.def"))
    found: dict[str, RedisCommand] = {}
    for row in rows(r"\n\w+\(", "".join(p.read_text() for p in paths)):
        name, *texts = strings(row)
        name = name.upper().replace("|", " ")
        match row.strip().partition("(")[0], texts:
            case "INTERNAL", []:
                pass
            case "UNSUPPORTED", []:
                found[name] = RedisCommand(name)
            case "COMMAND", _ if "NOW(no_move)" in row:  # it always fails
                found[name] = RedisCommand(name)
            case "CALL" | "COMMAND", [syntax, summary, group, *_]:
                found[name] = RedisCommand(name, syntax, summary, group)
            case "SUBCOMMAND", [syntax, summary]:
                group = found[name.split()[0]].group
                found[name] = RedisCommand(name, syntax, summary, group)
            case _:
                raise BadInput(f"unknown kind of row: {row.strip()}")
    # Of the commands with subcommands, only COMMAND also works without one.
    parents = {name.split()[0] for name in found if " " in name} - {"COMMAND"}
    return [command for name, command in found.items() if name not in parents]
