"""No command deletes a running resource without confirmation."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

SETUP = """\
primitive d ocf:pacemaker:Dummy
primitive s ocf:pacemaker:Stateful
primitive m ocf:pacemaker:Dummy
primitive n ocf:pacemaker:Dummy
primitive idle ocf:pacemaker:Dummy
rsc_template t ocf:pacemaker:Dummy
primitive u @t
group g m
group h n
clone c d
clone sc s
clone gc g
clone ic idle
"""


@pytest.fixture
def busy(hashell: Hashell, cib_file: Path) -> Hashell:
    assert hashell("configure", stdin=SETUP).code == 0
    everywhere = "node1 node2 node3"
    let_run(cib_file, d=everywhere, s=everywhere, m=everywhere, n="node1", u="node2", idle="")
    return hashell


@pytest.mark.parametrize(
    ("words", "named"),
    [
        (("delete", "c"), "c"),
        (("delete", "sc"), "sc"),
        (("delete", "gc"), "gc"),
        (("delete", "g"), "gc"),
        (("delete", "t"), "u"),
        (("delete", "d", "c"), "d"),
        (("rename", "c", "c2"), "c"),
    ],
)
def test_deleting_a_running_resource_needs_force(busy: Hashell, words: tuple[str, ...], named: str) -> None:
    before = busy("configure", "show").out
    refused = busy("configure", *words)
    assert refused.code == 1 and f"resource {named} is running, can't" in refused.err, refused
    assert busy("configure", "show").out == before
    assert busy("-F", "configure", *words).code == 0
    assert busy("configure", "show").out != before


@pytest.mark.parametrize("name", ["h", "ic"])
def test_deletion_that_stops_nothing_is_allowed(busy: Hashell, name: str) -> None:
    assert busy("configure", "delete", name).code == 0


def test_a_clone_may_be_loaded_under_another_name(busy: Hashell, tmp_path: Path) -> None:
    (tmp_path / "new.crm").write_text(SETUP.replace("clone c d", "clone other d") + "property stonith-enabled=false\n")
    assert busy("configure", "load", "replace", str(tmp_path / "new.crm")).code == 0
    (tmp_path / "less.crm").write_text(SETUP.replace("clone c d\n", "") + "property stonith-enabled=false\n")
    refused = busy("configure", "load", "replace", str(tmp_path / "less.crm"))
    assert refused.code == 1 and "resource other is running" in refused.err


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (("filter", "grep -v 'clone c '"), "resource c is running"),
        (("filter", "cat /dev/null"), "printed nothing"),
        (("filter", "cat /dev/null", "idle"), "printed nothing"),
        (("filter", "false"), "exit status 1"),
        (("erase",), "is running"),
        (("load", "push", "less.crm"), "resource c is running"),
        (("load", "push", "empty.crm"), "configuration is empty"),
        (("load", "replace", "empty.crm"), "configuration is empty"),
        (("load", "replace", "remark.crm"), "configuration is empty"),
        (("load", "replace", "-"), "configuration is empty"),
        (("load", "xml", "replace", "-"), "XML"),
        (("load", "xml", "replace", "empty.xml"), "configuration is empty"),
    ],
)
@pytest.mark.parametrize("force", [(), ("-F",)])
def test_force_does_not_delete_resources_that_a_text_omits(
    busy: Hashell, words: tuple[str, ...], says: str, force: tuple[str, ...]
) -> None:
    """The text may come from a command that has failed: `ssh other hashell configure show | hashell -F …`."""
    Path("less.crm").write_text(SETUP.replace("clone c d\n", "") + "property stonith-enabled=false\n")
    Path("empty.crm").write_text("")
    Path("remark.crm").write_text("\n# nothing\n")
    Path("empty.xml").write_text("<cib><configuration><resources/></configuration></cib>")
    before = busy("configure", "show").out
    refused = busy(*force, "configure", *words)
    assert refused.code == 1 and says in refused.err, refused
    assert "-F" not in refused.err and busy("configure", "show").out == before


@pytest.mark.parametrize("force", [(), ("-F",)])
def test_replace_loads_nothing_if_the_file_omits_a_running_resource(busy: Hashell, force: tuple[str, ...]) -> None:
    Path("less.crm").write_text("primitive new ocf:pacemaker:Dummy\nproperty stonith-enabled=false\n")
    before = busy("configure", "show").out
    result = busy(*force, "configure", "load", "replace", "less.crm")
    assert result.code == 1 and "configure delete --force" in result.err
    assert busy("configure", "show").out == before


def test_empty_text_does_not_delete_even_stopped_resources(hashell: Hashell) -> None:
    assert hashell("-F", "configure", "primitive", "a", "ocf:pacemaker:Dummy").code == 0
    assert hashell("-F", "configure", "load", "replace", "-").code == 1
    assert "primitive a" in hashell("configure", "show").out


def test_shadow_commit_deletes_running_resources_only_after_confirmation(busy: Hashell) -> None:
    """The shadow CIB may predate those resources, and an empty one was probably never filled."""
    before = busy("configure", "show").out
    busy("cib", "new", "old")
    busy("-c", "old", "configure", "delete", "--force", "u")
    refused = busy("cib", "commit", "old")
    assert refused.code == 1 and "omits resources that are running: u" in refused.err
    assert busy("cib", "new", "bare", "empty").code == 0
    refused = busy("-F", "cib", "commit", "bare")
    assert refused.code == 1 and "shadow.bare has no resources" in refused.err
    assert busy("configure", "show").out == before
    assert busy("-y", "cib", "commit", "old").code == 0 and "primitive u" not in busy("configure", "show").out


@pytest.mark.parametrize("level", ["configure", "resource"])
def test_deleting_the_last_fence_device_needs_force(hashell, cib_file, level):
    devices = "".join(f"primitive {name} stonith:fence_dummy\n" for name in ("first", "last"))
    assert hashell("-F", "configure", stdin=f"{SETUP}{devices}property stonith-enabled=true\n").code == 0
    assert hashell(level, "delete", "first").code == 0
    assert hashell("-y", level, "delete", "last").code and 'id="last"' in cib_file.read_text()
    assert hashell("-F", level, "delete", "last").code == 0 and 'id="last"' not in cib_file.read_text()
