"""Every test contains a check that can fail."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

TESTS = Path(__file__).parent
#: For each path prefix, the calls that raise unless the result is right. Read a helper before you list it:
#: `Network.run_until` and `Run.wait_for_primary`, for example, only return False.
CHECKERS = {
    "": r"pytest\.(raises|warns|fail)|_?(assert|check|expect)(_\w+)?|until|wait_until",
    "adversary/": r"play|judge",
    "lab/": r"wait_for|Walkthrough\.\w+\.run",
    "lab/databases/": r"cut_power|cut_all_power|reboot_primary|restart_after_power_loss|kill_postgresql"
    r"|lose_postgresql_standby|resume_primary|recover_node|step",
    "lab/deploy/": r"online|stop_and_start|wait_running",
    "lab/frontends/": r"browser\.see",
    "lab/membership/": r"traffic\.end",
    "lab/mixed/": r"mixture\.settle",
    "lab/sites/": r"site\.refuse|step",
    "simulation/": r"recover|stalls\.measure|noise\.hour|Noise\(.*\)\.run_faults|\w+Scenario\(.*\)\.run",
    "stack/crmd/": r"world\.run_until",
    "stack/embedded/": r"Calm",
    "status/remedies/": r"incident\.follow",
    "tui/test_key_bindings.py": r"play",
    "vm/": r"trial\.apply",
    "workloads/paf/": r"site\.follow",
}
_TEST = re.compile(r"^( *)(?:async )?def test.*\n((?:\1[ )].*\n|\n)*)", re.MULTILINE)
_ASSERTION = re.compile(r"^ +(assert |with pytest\.raises\()", re.MULTILINE)
Function = ast.FunctionDef | ast.AsyncFunctionDef


def find_unchecked_tests(path: str, source: str) -> list[str]:
    """Return the tests that reach no assertion and no checker, even through the functions of their module."""
    if all(_ASSERTION.search(body) for _, body in _TEST.findall(source)):
        return []  # Parsing every file would be slow.
    tree = ast.parse(source)
    patterns = "|".join(pattern for prefix, pattern in CHECKERS.items() if path.startswith(prefix))
    checker = re.compile(rf"(.*\.)?({patterns})")
    helpers = {node.name: node for node in tree.body if isinstance(node, Function)}
    imports = (node for node in tree.body if isinstance(node, ast.ImportFrom))
    product = {name.asname or name.name for node in imports if node.module.startswith("hashell") for name in node.names}

    def has_check(function: Function, seen: set[str]) -> bool:
        nodes = list(ast.walk(function))
        if any(isinstance(node, ast.Assert) or is_limited_polling(node) for node in nodes):
            return True
        calls = {ast.unparse(node.func) for node in nodes if isinstance(node, ast.Call)} - product - seen
        if any(map(checker.fullmatch, calls - helpers.keys())):
            return True
        return any(has_check(helpers[name], seen | calls) for name in calls & helpers.keys())

    methods = [node for group in tree.body if isinstance(group, ast.ClassDef) for node in group.body]
    tests = [node for node in tree.body + methods if isinstance(node, Function) and node.name.startswith("test")]
    return [f"{path}::{test.name}" for test in tests if not has_check(test, set())]


def is_limited_polling(node: ast.AST) -> bool:
    """Return whether the node is a `while` loop under `asyncio.timeout`."""
    if not isinstance(node, ast.AsyncWith):
        return False
    return ast.unparse(node.items[0]).startswith("asyncio.timeout(") and isinstance(node.body[0], ast.While)


def test_every_test_has_a_check() -> None:
    sources = {str(path.relative_to(TESTS)): path.read_text() for path in sorted(TESTS.rglob("test_*.py"))}
    unchecked = [test for path, source in sources.items() for test in find_unchecked_tests(path, source)]
    assert unchecked == [], "add an assertion, or list the helper that raises in CHECKERS"


@pytest.mark.parametrize(
    ("source", "is_checked"),
    [
        ("def test_a():\n    start()\n    assert ready\n", True),
        ("async def test_a():\n    await until(ready)\n", True),
        ("def test_a():\n    verify()\ndef verify():\n    assert ready\n", True),
        ("def test_a():\n    start()\ndef unused():\n    assert ready\n", False),
        ("def test_a():\n    start()  # assert ready\n", False),
        ("def test_a():\n    check()\ndef check():\n    check()\n", False),
        ("def test_a():\n    net.run_until(ready, 1)\n", False),
        ("from hashell.a import check\ndef test_a():\n    check()\n", False),
        ("class TestA:\n    def test_a(self):\n        start()\n    def test_b(self):\n        assert ready\n", False),
    ],
)
def test_scan_finds_a_test_without_a_check(source: str, is_checked: bool) -> None:
    assert find_unchecked_tests("test_a.py", source) == ([] if is_checked else ["test_a.py::test_a"])
