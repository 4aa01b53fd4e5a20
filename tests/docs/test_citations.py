"""Every citation of a specification, in code, tests and documents, is a file and a section that exist.

The form is `docs/protocols/daemons.md 2.4`. In a file whose opening names exactly one document, `section 2.4` below it
is one of that document; within docs/protocols the name of the file is enough, and `§2.4` is a section of the same file.
"""

from __future__ import annotations

import ast
import io
import re
import tokenize
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from tools.site.contents import specifications

REPO = Path(__file__).resolve().parents[2]
PROTOCOLS = REPO / "docs" / "protocols"
NAMES = "|".join(page.stem for page in specifications())
_NUMBER = r"\d+(?:\.\d+)*(?![\w%])"
#: Numbers may have remarks: `3.7 (requests), 3.8 and 3.10 (cleanup)`.
_NUMBERS = rf"{_NUMBER}(?:(?:\s\([^()]*\))?(?:, and|,|\sand|\sto)\s{_NUMBER})*"
_CITED = re.compile(rf"(?P<folder>[\w./-]*/)?(?<![\w-])(?P<name>{NAMES})\.md`?(?:\s(?P<numbers>{_NUMBERS}))?")
_BARE = re.compile(rf"\b[Ss]ections?\s(?P<numbers>{_NUMBERS})")
_SAME = re.compile(r"§\s?(\d+(?:\.\d+)*)")
#: How documents were called that lay outside the repository.
_OUTSIDE = re.compile(
    r"shared/spec|\b(?:daemons|ipc|totem|model|actions|language|scheduler)\s+spec(?:ification)?\b|\bspec\s+\d|§",
    re.IGNORECASE,
)
#: Most files cite nothing and need not be taken apart.
_WORTH_READING = re.compile(rf"\b(?:{NAMES})\.md|\bspec(?:ification)?\b|\bsections?\W+\d|§", re.IGNORECASE)


@cache
def sections(name: str) -> frozenset[str]:
    """Return the numbers of all headings in a document."""
    text = (PROTOCOLS / f"{name}.md").read_text(encoding="utf-8")
    return frozenset(re.findall(r"^#+ (\d+(?:\.\d+)*)[. ]", text, re.MULTILINE))


def unknown(name: str, numbers: str | None) -> Iterator[str]:
    for number in re.findall(_NUMBER, re.sub(r"\([^()]*\)", "", numbers or "")):
        if number not in sections(name):
            yield f"{name}.md has no section {number}"


def words_of(text: str) -> tuple[str, str]:
    """Return a module's docstring, and its comments and other docstrings without the comment signs."""
    tree = ast.parse(text)
    owners = [n for n in ast.walk(tree) if isinstance(n, (ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef))]
    remarks = "\n".join(line.partition("#")[2] for line in text.splitlines() if "#" in line)
    tokens = tokenize.generate_tokens(io.StringIO(text).readline) if _WORTH_READING.search(remarks) else ()
    comments = [(t.start[0], re.sub(r"^#:? ?", "", t.string)) for t in tokens if t.type == tokenize.COMMENT]
    joined = ""
    for n, (line, comment) in enumerate(comments):
        joined += ("\n" if n and comments[n - 1][0] == line - 1 else "\n\n") + comment
    return ast.get_docstring(tree) or "", "\n\n".join([joined, *(ast.get_docstring(owner) or "" for owner in owners)])


def problems_of_code(text: str) -> Iterator[str]:
    if not _WORTH_READING.search(text):
        return
    opening, rest = words_of(text)
    named = {match["name"] for match in _CITED.finditer(opening)}
    for match in _CITED.finditer(f"{opening}\n\n{rest}"):
        if match["folder"] != "docs/protocols/":
            yield f"{match[0]!r} is not written docs/protocols/{match['name']}.md"
        yield from unknown(match["name"], match["numbers"])
    for match in _BARE.finditer(f"{opening}\n\n{rest}"):
        if len(named) == 1:
            yield from unknown(*named, match["numbers"])
        else:
            yield f"{match[0]!r}: the opening names {len(named)} documents"
    for match in _OUTSIDE.finditer(f"{opening}\n\n{rest}"):
        yield f"{match[0]!r} names a document that is not here"


def problems_of_page(text: str, folder: Path, name: str = "") -> Iterator[str]:
    """Yield a page's broken citations. `name` is the page's name if it is a specification, or '' for another page."""
    for match in _CITED.finditer(text):
        path = f"{match['folder'] or ''}{match['name']}.md"
        if not (folder / path).exists() and not (REPO / path).exists():
            yield f"{path} is not there"
        yield from unknown(match["name"], match["numbers"])
    for number in _SAME.findall(text) if name else ():
        yield from unknown(name, number)
    if "shared/spec" in text:
        yield "names a folder outside the repository"


def _files(*patterns: str) -> list[str]:
    return sorted(str(path.relative_to(REPO)) for pattern in patterns for path in REPO.glob(pattern))


def test_citations_in_code_exist() -> None:
    files = _files("hashell/**/*.py", "tests/**/*.py", "tools/**/*.py")
    own = str(Path(__file__).relative_to(REPO))
    found = [f"{file}: {said}" for file in files if file != own for said in problems_of_code((REPO / file).read_text())]
    assert not found, "\n".join(found)


def test_citations_in_pages_exist() -> None:
    found = []
    for file in _files("*.md", "docs/**/*.md", "docs/**/*.py", "tests/**/*.toml", "tests/**/*.txt"):
        path = REPO / file
        within = PROTOCOLS if PROTOCOLS in path.parents else path.parent
        name = path.stem if path.parent == PROTOCOLS and path.stem != "README" and path.suffix == ".md" else ""
        found += [f"{file}: {said}" for said in problems_of_page(path.read_text(encoding="utf-8"), within, name)]
    assert not found, "\n".join(found)


@pytest.mark.parametrize(
    "text",
    [
        '"""A thing (docs/protocols/daemons.md 2.44)."""',
        '"""A thing (docs/protocols/daemons.md 2.4 and 99)."""',
        '"""A thing (daemons.md 2.4)."""',
        '"""A thing (../shared/spec/daemons.md 2.4)."""',
        '"""A thing (daemons specification, section 2.4)."""',
        '"""A thing."""\n\n#: as in section 2.4\nX = 1\n',
        '"""A thing (docs/protocols/ipc.md 3.2)."""\n\n#: as in\n#: sections 1.1 and 9.9\nX = 1\n',
        '"""A thing (docs/protocols/ipc.md 3.2)."""\n\n\ndef f():\n    """Do it (§3.2)."""\n',
    ],
)
def test_broken_citation_is_detected(text: str) -> None:
    assert list(problems_of_code(text))


def test_valid_citations_are_accepted() -> None:
    text = '"""A thing (docs/protocols/ipc.md 3.2 (CIB), 3.3 and 4.1 to 4.3)."""\n\nX = 1  # section 3.1 says why\n'
    assert not list(problems_of_code(text))
    assert not list(problems_of_page("see ipc.md 3.2", PROTOCOLS))
    assert list(problems_of_page("see ipc.md 99", PROTOCOLS))
