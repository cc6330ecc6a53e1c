"""manual.py - checks an installed copy of the manual."""
import re
from pathlib import Path

from cluster import expect
from paths import ROOT


def expect_live_links(*pages):
    dead = [f"{page}: {link}" for page in pages for link in re.findall(
        r"\]\(([^):#]+)[)#]", page.read_text("utf-8"))
        if not (page.parent / link).exists()]
    expect(not dead, f"dead links: {dead}")


def expect_whole_manual(folder):
    """The folder has every page and example, and no dead link."""
    folder, docs = Path(folder), Path(ROOT, "docs")
    examples = [*docs.glob("examples/*.*"),
                *Path(ROOT).glob("client/example*.c")]
    wanted = [*(page.relative_to(docs) for page in docs.rglob("*.md")),
              *(f"examples/{example.name}" for example in examples)]
    missing = [name for name in wanted if not (folder / name).is_file()]
    expect(not missing, f"missing: {missing}")
    expect_live_links(*folder.rglob("*.md"))
