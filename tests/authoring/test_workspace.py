"""Editing a CIB file through a working copy without the shell, with a fake user who gets notes and questions."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.authoring.diagnostics import NotCommitted
from hashell.authoring.workspace import Workspace, WorkspaceOptions, revert_resources
from hashell.client.connection import Connection
from hashell.client.diagnostics import Conflict
from hashell.grammar.edit.nvpairs import set_parameter
from hashell.grammar.edit.objects import delete
from hashell.grammar.edit.statements import Mode
from hashell.model.cib.merge import are_elements_equal, merge
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.hazards import Hazard
from hashell.operations.commit import commit_workspace
from hashell.operations.context import Context
from hashell.prediction.plan import plan_of
from tests.authoring.connections import close_connections  # noqa: F401
from tests.status.clusters import cluster


class User(Context):
    """A fake user who records all messages, and confirms either every question or none."""

    def __init__(self, insists: bool = False) -> None:
        super().__init__(Connection())
        self.insists = insists
        self.told: list[str] = []
        self.asked: list[str] = []

    def tell(self, *diagnostics: Diagnostic) -> None:
        self.told += [diagnostic.text() for diagnostic in diagnostics]

    def out(self, text: str) -> None:
        self.told.append(text)

    def insist(self, question: str) -> bool:
        self.asked.append(question)
        return self.insists


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "cib.xml"
    path.write_bytes(etree.tostring(cluster()))
    return path


def open_workspace(path: Path, user: User, choices: WorkspaceOptions | None = None) -> Workspace:
    user.connection = Connection(lambda: {"CIB_file": str(path)})
    return Workspace(user.connection, user, choices)


def commit(space: Workspace, **options) -> bool:
    return commit_workspace(space._dialogue, space, **options)


def write(space: Workspace, text: str) -> None:
    space.apply(space.parser.parse_text(text).check(), Mode.CREATE)


def test_a_change_is_written_planned_checked_and_committed(path: Path) -> None:
    user = User()
    space = open_workspace(path, user)
    write(space, "primitive new ocf:pacemaker:Dummy op monitor interval=10s")
    assert any(line.startswith("+primitive new") for line in space.diff())
    assert any("new" in line for line in plan_of(space.config.root).lines())
    assert space.findings() == ([], [])
    assert commit(space) and not space.pending
    assert etree.parse(path).find(".//primitive[@id='new']") is not None
    assert user.told == [] and user.asked == []


@pytest.mark.parametrize(("insists", "forced"), [(False, False), (True, False), (False, True)])
def test_error_blocks_the_commit_unless_confirmed_or_forced(path: Path, insists: bool, forced: bool) -> None:
    user = User(insists)
    space = open_workspace(path, user, WorkspaceOptions(forced=forced))
    write(space, "primitive new ocf:pacemaker:Dummy params nonsense=1")
    if insists or forced:
        assert commit(space)
    else:
        with pytest.raises(HashellError) as refused:
            commit(space)
        assert isinstance(refused.value.diagnostics[0], NotCommitted) and space.pending
    assert any("nonsense" in text for text in user.told) and bool(user.asked) is not forced


def test_disabling_fencing_gives_a_warning(path: Path) -> None:
    path.write_text(
        path.read_text().replace('name="stonith-enabled" value="false"', 'name="stonith-enabled" value="true"')
    )
    user = User()
    space = open_workspace(path, user)
    write(space, "property stonith-enabled=false")
    with user.accepting([Hazard.UNFENCED_DATA]):
        assert commit(space)
    assert any("fencing is disabled: a lost node" in text for text in user.told)


def _with_address(path: Path) -> None:
    """Give the running resource `ip` an address."""
    space = open_workspace(path, User(insists=True))
    with space.change():
        block = etree.SubElement(space.config.get("ip"), "instance_attributes", id="i")
        etree.SubElement(block, "nvpair", id="i1", name="ip", value="::1")
    commit(space)


def test_reusing_the_address_of_a_running_resource_needs_confirmation(path: Path) -> None:
    _with_address(path)
    user = User()
    space = open_workspace(path, user)
    write(space, "primitive second IPaddr2 params ip=0::1 op monitor interval=10s")
    with pytest.raises(HashellError):
        commit(space)
    assert "second: ::1 is already used by the running resource ip" in user.told
    told = next(one for one in space.findings()[1] if "already used by the running" in one.text())
    assert "choose another ip for second" in told.remedy() and "`" not in told.remedy()  # the cluster has no second
    space.undo()
    write(space, "primitive second IPaddr2 params ip=0::1 op monitor interval=10s meta target-role=Stopped")
    assert not [each for each in space.findings()[1] if "already used by the running" in each.text()]


def test_deleting_a_group_reports_unchanged_members_that_it_separates(path: Path) -> None:
    space = open_workspace(path, User())
    write(space, "primitive vip IPaddr2 params ip=::1 op monitor interval=10s")
    write(space, "primitive site ocf:hashell:webserver params listenaddress=::1 port=80 op monitor interval=10s")
    write(space, "group sites vip site")
    commit(space, force=True)
    apart = "site: the resource is not colocated with its virtual IP vip, so the two may run on different nodes"
    write(space, "primitive other ocf:pacemaker:Dummy op monitor interval=10s")
    assert apart not in [each.text() for each in space.findings()[1]]
    with space.change():
        delete(space.config, ["sites"])
    assert apart in [each.text() for each in space.findings()[1]]


def test_redaction_placeholder_is_refused_as_a_value(path: Path) -> None:
    """Users copy lines with the placeholder from output in which secrets are redacted."""
    user = User()
    space = open_workspace(path, user)
    write(space, "primitive power stonith:fence_apc params ip=192.0.2.1 username=u password=******")
    with pytest.raises(HashellError):
        commit(space)
    assert any("password is ******, the placeholder for a redacted secret" in text for text in user.told)
    with pytest.raises(HashellError, match="placeholder for a redacted secret"):
        set_parameter(space.config, "db", "passwd", "******")


@pytest.mark.parametrize("mask", ["***", "*****", "********"])
def test_mask_of_another_length_cannot_overwrite_a_secret(path: Path, mask: str) -> None:
    space = open_workspace(path, User(), WorkspaceOptions(relaxed=True))
    write(space, "primitive new ocf:pacemaker:Dummy params passwd=Hush1")
    assert commit(space)
    with pytest.raises(HashellError):
        set_parameter(space.config, "new", "passwd", mask)
    statement = f'primitive new ocf:pacemaker:Dummy params passwd="{mask}"'
    space.apply(space.parser.parse_text(statement).check(), Mode.UPDATE)
    with pytest.raises(HashellError):
        commit(space)
    assert "Hush1" in path.read_text()


def test_relaxed_mode_reports_errors_without_blocking_the_commit(path: Path) -> None:
    user = User()
    space = open_workspace(path, user, WorkspaceOptions(relaxed=True))
    write(space, "primitive new ocf:pacemaker:Dummy params nonsense=1")
    assert commit(space) and any("nonsense" in text for text in user.told) and not user.asked


def test_concurrent_commits_keep_both_changes(path: Path) -> None:
    one, other = open_workspace(path, User()), open_workspace(path, User())
    write(one, "primitive one ocf:pacemaker:Dummy")
    write(other, "primitive other ocf:pacemaker:Dummy")
    assert commit(one) and commit(other)
    found = {element.get("id") for element in etree.parse(path).iterfind(".//primitive")}
    assert {"one", "other"} <= found


def test_commit_is_refused_if_the_cluster_changed_since_the_preview(path: Path) -> None:
    """A concurrent change can make a harmless change disruptive."""
    one, other = open_workspace(path, User()), open_workspace(path, User())
    write(one, "primitive one ocf:pacemaker:Dummy")
    write(other, "primitive other ocf:pacemaker:Dummy")
    assert commit(one, shown=one.config.root)
    with pytest.raises(HashellError) as refused:
        commit(other, shown=other.config.root)
    assert isinstance(refused.value.diagnostics[0], Conflict) and other.pending
    assert etree.parse(path).find(".//primitive[@id='other']") is None


@pytest.mark.parametrize("at_once", [True, False])
@pytest.mark.parametrize("constraint", ["order early Mandatory: ip missing", "colocation near inf: missing ip"])
def test_undefined_resource_in_a_constraint_gives_one_warning(path: Path, constraint: str, at_once: bool) -> None:
    user = User()
    space = open_workspace(path, user, WorkspaceOptions(at_once=at_once))
    write(space, constraint)
    assert len([each for each in user.told if "missing" in each]) == 1
    with pytest.raises(HashellError):
        commit(space)


def cib(resources: str) -> etree._Element:
    return etree.fromstring(f"<cib><configuration><resources>{resources}</resources></configuration></cib>")


def group(*members: str) -> str:
    return f'<group id="web">{"".join(map(alone, members))}</group>'


def alone(name: str, kind: str = "Dummy") -> str:
    return f'<primitive id="{name}" type="{kind}"/>'


def test_reverted_group_takes_the_other_sides_version_in_a_merge() -> None:
    base = cib(alone("d1") + alone("d2") + alone("d3") + group("vip", "srv"))
    mine = cib(alone("d1") + alone("d3") + group("d2", "vip", "srv"))
    theirs = cib(alone("d1") + alone("d2") + alone("d3") + group("vip", "srv", "nn"))
    yielded = revert_resources(["web"], base, mine)
    assert are_elements_equal(yielded, base)
    assert are_elements_equal(merge(base, yielded, theirs, {"web": False}).root, theirs)


def test_reverting_a_group_ungroups_new_members_and_restores_removed_ones() -> None:
    base = cib(group("vip", "srv"))
    mine = cib(group("new", "vip") + alone("srv", "Stateful"))
    assert are_elements_equal(
        revert_resources(["web", "unknown"], base, mine),
        cib(f'<group id="web">{alone("vip")}{alone("srv", "Stateful")}</group>{alone("new")}'),
    )


def test_reverting_a_primitive_restores_its_definition_only() -> None:
    base, mine = cib(group("vip", "srv")), cib(f'<group id="web">{alone("srv")}{alone("vip", "Stateful")}</group>')
    assert are_elements_equal(revert_resources(["vip"], base, mine), cib(group("srv", "vip")))
