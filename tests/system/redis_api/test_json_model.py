"""test_json_model.py - random JSON commands, compared with a tree in Python.

A location is the tuple of names and indexes that leads to a node."""
import functools
import json
import operator
import random

from cluster import Cluster, expect
from harness import test
from resp import Resp

NAMES = ["a", "b", "c", 'q"\\,]', "é\n"]
REMOVED = object()


def text(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode()


def any_value(rng, depth):
    kind, n = rng.randrange(4) if depth else 0, rng.randrange(5)
    if kind == 1:
        return [any_value(rng, depth - 1) for _ in range(n)]
    if kind:
        return {name: any_value(rng, depth - 1)
                for name in rng.sample(NAMES, n)}
    return rng.choice([None, True, False, n, n + 0.5, NAMES[n], "x}" * 500 * n])


def at(root, location):
    return functools.reduce(operator.getitem, location, root)


def indexes(value):
    return list(range(len(value))) if type(value) is list else []


def children(value):
    return list(value) if type(value) is dict else indexes(value)


def descendants(root, location):
    yield location
    for child in children(at(root, location)):
        yield from descendants(root, (*location, child))


def any_selector(rng):
    name, step = rng.choice(NAMES), rng.choice([1, 2, -1])
    i, k = rng.randint(-3, 3), rng.randint(-3, 4)
    return rng.choice([
        ("*", children),
        (json.dumps(name), lambda v: [c for c in children(v) if c == name]),
        (str(i), lambda v: [c for c in indexes(v) if i in (c, c - len(v))]),
        (f"{i}:{k}:{step}", lambda v: indexes(v)[i:k:step]),
        ("?@.a", lambda v: [c for c in children(v) if "a" in children(v[c])]),
        (f"?@>{i}", lambda v: [c for c in children(v)
                               if type(v[c]) in (int, float) and v[c] > i])])


def any_path(rng, root):
    path, found = "$", [()]
    for _ in range(rng.randint(1, 2)):
        if rng.random() < 0.6:
            path += ".."
            found = [d for f in found for d in descendants(root, f)]
        selectors = [any_selector(rng) for _ in range(rng.randint(1, 2))]
        path += f"[{','.join(s for s, _ in selectors)}]"
        found = [(*f, child) for f in found for _, select in selectors
                 for child in select(at(root, f))]
    return path, found


def merged(old, patch):
    if type(patch) is not dict:
        return patch
    new = dict(old) if type(old) is dict else {}
    for name, value in patch.items():
        new[name] = merged(new.get(name), value)
        if value is None:
            del new[name]
    return new


def any_edit(rng):
    """Returns the command, the types that it changes, and the change."""
    new, i, k = any_value(rng, 2), rng.randrange(3), rng.randrange(3)
    patch, number = {"a": new, "b": None}, (int, float)
    return rng.choice([
        (["SET", json.dumps(new, indent=1), "XX"], None, lambda v: new),
        (["MERGE", text(patch)], None, lambda v: merged(v, patch)),
        (["DEL"], None, lambda v: REMOVED),
        (["CLEAR"], (list, dict, *number),
         lambda v: 0 if type(v) in number else type(v)()),
        (["TOGGLE"], (bool,), lambda v: not v),
        (["NUMINCRBY", i / 2], number, lambda v: v + i / 2),
        (["NUMMULTBY", i], number, lambda v: v * i),
        (["STRAPPEND", text(NAMES[-i])], (str,), lambda v: v + NAMES[-i]),
        (["ARRAPPEND", text(new), i], (list,), lambda v: [*v, new, i]),
        (["ARRINSERT", 0, text(new)], (list,), lambda v: [new, *v]),
        (["ARRPOP"], (list,), lambda v: v[:-1]),
        (["ARRPOP", 0], (list,), lambda v: v[1:]),
        (["ARRTRIM", i, k], (list,), lambda v: v[i:k + 1])])


def edited(value, location, targets, change):
    if type(value) in (list, dict):
        items = {c: edited(value[c], (*location, c), targets, change)
                 for c in children(value)}
        items = {c: v for c, v in items.items() if v is not REMOVED}
        value = items if type(value) is dict else list(items.values())
    return change(value) if location in targets else value


def compare(port, seed):
    rng, r, changes = random.Random(seed), Resp(port), 0
    root = [any_value(rng, 3) for _ in range(4)]
    r.ask("JSON.SET", "k", "$", json.dumps(root))
    for _ in range(12):
        path, found = any_path(rng, root)
        (name, *more), types, change = any_edit(rng)
        targets = {f for f in found if not types or type(at(root, f)) in types}
        new = edited(root, (), targets, change)
        before, reply, after = r.pipeline([
            ("JSON.GET", "k", path),
            (f"JSON.{name}", "k", path, *more) if found else ("PING",),
            ("JSON.GET", "k")])
        what = f"seed {seed}: {name} {path}: {reply}"
        expect(before == text([at(root, f) for f in found]), f"read, {what}")
        expect(after == text(new), what)
        changes += new != root
        root = new
    r.close()
    return changes


def compare_seeds(seeds):
    with Cluster(1, 1) as c:
        changes = sum(compare(c.nodes[1].redis_port, seed) for seed in seeds)
    expect(changes > 2 * len(seeds), f"only {changes} edits had an effect")


@test(ci=True)
def random_edits_of_documents_match_a_model():
    """Breaks if repeated or nested matches, commas or chunks are mishandled."""
    compare_seeds(range(100))


@test(full=True)
def many_random_edits_of_documents_match_a_model():
    compare_seeds(range(100, 2100))
