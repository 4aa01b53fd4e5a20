"""No module outside the scheduler repeats what `hashell.model.query` and `hashell.model.values.scalars` decide."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

import hashell

ROOT = Path(hashell.__file__).parent
#: The scheduler and its rule evaluation, the schema, and the layer itself.
EXEMPT = ("stack/pengine/", "model/values/rules.py", "model/schema/", "model/query/")
#: "stonith" is also the name of the fencing action in transition graphs.
CLASS_TEST = re.compile(
    r"""(?<!task)(?<!"operation"\)) [=!]= ["']stonith["']"""
    r"""|["']stonith["'] [=!]=|@class\s*!?=\s*\\?["']stonith|startswith\(["']stonith:?["']"""
)
AGENT_READ = re.compile(r"""(?:\.get\(|\.attrib\[)["'](?:class|provider)["']|\("class", "provider", "type"\)\)""")
TRUE_VALUES = re.compile(r'^(?=.*"true")(?=.*"yes")(?=.*"(?:on|1)")')


def find_lines(pattern: re.Pattern[str], allowed: tuple[str, ...] = ()) -> list[str]:
    return [
        f"{name}:{number}: {line.strip()}"
        for path in sorted(ROOT.rglob("*.py"))
        if not (name := path.relative_to(ROOT).as_posix()).startswith(EXEMPT + allowed)
        for number, line in enumerate(path.read_text().splitlines(), start=1)
        if pattern.search(line)
    ]


@pytest.mark.parametrize(
    "line",
    [
        'element.get("class") == "stonith"',
        'agent.klass != "stonith"',
        '"stonith" == kind',
        "cib.find(\"//primitive[@class='stonith']\")",
        'view.agent.startswith("stonith:")',
    ],
)
def test_the_guard_recognizes_class_tests(line: str) -> None:
    assert CLASS_TEST.search(line)


def test_fence_devices_are_recognized_in_one_place() -> None:
    # These dispatch on the class of an agent that is already resolved; they never read the CIB.
    executors = ("ra/registry.py", "stack/lrmd/queues.py")
    assert find_lines(CLASS_TEST, executors) == [], "use CibQuery.is_fence_device or is_fence_agent"


def test_agents_are_read_through_the_query_layer() -> None:
    # These translate between XML and the crm language, so they need the attributes as written.
    literal = (
        "agent_metadata",
        "configuration",
        "edit/templates",
        "edit/normalization",
        "parse/fast_path",
        "render/statements",
    )
    assert find_lines(AGENT_READ, tuple(f"grammar/{name}.py" for name in literal)) == [], "use CibQuery.agent"


def test_there_is_one_list_of_true_values() -> None:
    # These follow the parsers of resource agents and of sbd, not the CIB's.
    external = ("ra/virtual_ip/", "authoring/parameter_kinds.py", "stack/watchdog/sbd_options.py")
    assert find_lines(TRUE_VALUES, ("model/values/scalars.py", *external)) == [], "use is_true or boolean"
