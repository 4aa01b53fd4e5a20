"""A change with a hazard is asked about at a terminal, and refused elsewhere unless its risk is accepted by name."""

from __future__ import annotations

import json
from contextlib import closing
from pathlib import Path

import pytest
from lxml import etree

from hashell import api
from hashell.client.connection import Connection
from hashell.client.sources import FileSource
from hashell.grammar.edit import nvpairs
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.operations import guard
from hashell.operations.commit import Commit, commit_edit
from hashell.operations.harm import find_named_hazards
from hashell.shell.session import Session
from hashell.tui.cluster_changes.command_runner import classify_command
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.cluster_changes.preview import planned_command, preview_change
from hashell.tui.draft.draft import Draft
from tests.support.hashellcommand import Hashell

DISK = "primitive disk ocf:heartbeat:Filesystem params device=/dev/sdb directory=/srv fstype=ext4"
FENCING = "primitive power stonith:fence_embedded\nproperty stonith-enabled=true\n"
ACCEPT = "--accept-risk=unfenced-data"
#: The ways to add `DISK` to a CIB without fencing, as the words after `hashell -F`.
COMMANDS = [
    f"configure {DISK}",
    "configure load update disk.crm",
    "-y configure load update disk.crm",
    "-f disk.crm",
    "-f forced.crm",
    "apply --force disk.crm",
    "apply --force --check disk.crm",
    "--dry-run -f disk.crm",
    "cib commit disk",
    f"-c plain configure {DISK}",
]


@pytest.fixture(autouse=True)
def inputs(hashell: Hashell) -> None:
    Path("disk.crm").write_text(DISK)
    Path("forced.crm").write_text(f"configure\n{DISK}\ncommit force\n")
    for name in ("disk", "plain"):
        assert hashell("cib", "new", name).code == 0
    assert hashell("-F", ACCEPT, "-c", "disk", "-f", "disk.crm").code == 0


def has_disk(path: Path) -> bool:
    return etree.parse(path).find(".//primitive[@id='disk']") is not None


@pytest.mark.parametrize("command", COMMANDS)
def test_only_the_name_of_the_risk_accepts_it(hashell: Hashell, cib_file: Path, command: str) -> None:
    files = {path: path.read_bytes() for path in (cib_file, Path("shadow.plain"))}
    for others in ([], ["--accept-risk", "no-quorum,double-start"]):
        refused = hashell("-F", *others, *command.split())
        assert refused.code == ExitCode.REFUSED and "--accept-risk unfenced-data" in refused.err
        assert files == {path: path.read_bytes() for path in files}
    accepted = hashell("-F", "--accept-risk=no-quorum", ACCEPT, *command.split())
    assert accepted.code == (ExitCode.DRIFT if "--check" in command else ExitCode.OK)
    assert any(map(has_disk, files)) == ("--check" not in command and "--dry-run" not in command)


def test_json_has_the_name_of_the_risk(hashell: Hashell) -> None:
    error = json.loads(hashell("-F", "--output-as=json", "-f", "disk.crm").err.splitlines()[-1])
    assert (error["code"], error["reason"], error["fields"]["risk"]) == ("H130", "risk-not-accepted", "unfenced-data")
    error = json.loads(hashell("--output-as=json", "apply", "--force", "disk.crm").out)["diagnostics"][0]
    assert (error["reason"], error["risk"]) == ("risk-not-accepted", "unfenced-data")


def test_option_on_a_line_of_a_script_applies_to_that_line_only(hashell: Hashell, cib_file: Path) -> None:
    other = DISK.replace("disk", "other").replace("srv", "opt").replace("sdb", "sdc")
    script = f"{DISK}\ncommit --accept-risk unfenced-data\n{other}\ncommit\n"
    assert hashell("-F", "configure", stdin=script).code == ExitCode.REFUSED
    assert etree.parse(cib_file).xpath("//primitive/@id") == ["disk"]


def test_option_on_a_pending_statement_points_to_the_commit(hashell: Hashell, cib_file: Path) -> None:
    advice = "commit --accept-risk unfenced-data"
    refused = hashell("-F", "configure", stdin=f"{DISK} {ACCEPT}\ncommit\n")
    assert refused.code == ExitCode.REFUSED and advice in refused.err
    assert hashell("-F", "configure", stdin=f"{DISK}\n{advice}\n").code == 0 and has_disk(cib_file)


def test_option_on_a_statement_that_commits_draws_no_warning(hashell: Hashell) -> None:
    accepted = hashell("-F", "-f", "-", stdin=f"configure {DISK} {ACCEPT}\n")
    assert accepted.code == 0 and "--accept-risk" not in accepted.err


@pytest.mark.parametrize(
    ("unsafe", "advice", "safe"),
    [
        (f"{DISK}\nclone c disk", "disk without a clone", DISK),
        (f"{DISK.replace('ext4', 'auto')}\nclone c disk", "set fstype", f"{DISK.replace('ext4', 'nfs')}\nclone c disk"),
        (
            f"{DISK}\nprimitive d Dummy\ngroup g d disk\nclone c g",
            "disk from the group g",
            f"{DISK}\nprimitive d Dummy\ngroup g d\nclone c g\ncolocation with inf: disk c\norder after c disk",
        ),
    ],
)
def test_advice_for_an_unsafe_clone_can_be_followed(hashell: Hashell, unsafe: str, advice: str, safe: str) -> None:
    load = ("-F", ACCEPT, "configure", "load", "update", "-")
    refused = hashell(*load, stdin=unsafe)
    assert refused.code == ExitCode.REFUSED and advice in refused.err
    assert hashell(*load, stdin=safe).code == 0


def test_question_has_a_paragraph_for_each_risk(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    Path("clone.crm").write_text(f"{DISK}\nclone disks disk")
    questions: list[str] = []
    monkeypatch.setattr(Session, "terminal", property(lambda _: True, lambda *_: None), raising=False)
    monkeypatch.setattr(Session, "read_line", lambda _, question: questions.append(question) or "n")
    assert hashell("configure", "load", "update", "clone.crm").code == ExitCode.ERROR
    paragraphs = questions[-1].split("\n\n")
    assert [find_named_hazards([each]) for each in paragraphs] == [{"unfenced-data"}, {"unsafe-clone"}, set()]


@pytest.mark.parametrize(
    "words", ["--accept-risk all status", "--accept-risk= status", "node online node1 --accept-risk",
              "apply --accept-risk unfenced-data,all disk.crm"]
)  # fmt: skip
def test_unknown_name_is_a_usage_error(hashell: Hashell, words: str) -> None:
    assert hashell(*words.split()).code == ExitCode.USAGE


@pytest.mark.parametrize("template", ["{}", "configure\n{}\ncommit\n"])
def test_check_predicts_the_refusal(hashell: Hashell, template: str) -> None:
    text = template.format(f"property stonith-enabled=false\n{DISK}")
    result = hashell("--output-as=json", "check", "-", stdin=text)
    assert result.code == ExitCode.DATAERR and result.err.count('"risk": "unfenced-data"') == 1
    assert hashell("check", ACCEPT, "-", stdin=text).code == 0
    assert hashell("check", "-", stdin=template.format(DISK)).code == 0
    assert hashell("check", "-", stdin=f"configure\n{text.removeprefix('configure')}\ncommit {ACCEPT}\n").code == 0


def test_manual_explains_every_name() -> None:
    page = (Path(__file__).parents[2] / "docs/operate/shell.md").read_text()
    assert [hazard for hazard in Hazard if f"`{hazard}`" not in page] == []


def test_existing_risk_does_not_block_other_changes(hashell: Hashell) -> None:
    assert hashell("-F", "configure", *DISK.split(), ACCEPT).code == 0
    assert hashell("-F", "resource", "param", "disk", "set", "options", "noatime").code == 0


def test_rollback_that_brings_a_risk_back_is_refused(hashell: Hashell) -> None:
    assert hashell("-F", ACCEPT, "-f", "disk.crm").code == 0
    assert hashell("-F", "configure", "load", "update", "-", stdin=FENCING).code == 0
    assert hashell("-F", "configure", "rollback", "force").code == ExitCode.REFUSED
    assert hashell("-F", "configure", "rollback", ACCEPT).code == 0


@pytest.mark.parametrize(
    ("options", "answer", "code"),
    [([], "y", 0), ([], "n", 1), (["-y"], "", ExitCode.REFUSED), (["-F"], "", ExitCode.REFUSED)],
)
@pytest.mark.parametrize("command", ["configure property stonith-enabled=false", "apply off.crm"])
def test_typed_command_asks_once_unless_it_has_a_blanket_yes(
    hashell: Hashell, monkeypatch: pytest.MonkeyPatch, command: str, options: list[str], answer: str, code: int
) -> None:
    assert hashell("-F", "configure", "load", "update", "-", stdin=FENCING + DISK).code == 0
    Path("off.crm").write_text("property stonith-enabled=false")
    questions: list[str] = []
    monkeypatch.setattr(Session, "terminal", property(lambda _: True, lambda *_: None), raising=False)
    monkeypatch.setattr(Session, "read_line", lambda _, question: questions.append(question) or answer)
    assert (hashell(*options, *command.split()).code == 0) == (code == 0)
    assert ["unfenced-data" in question for question in questions] == [True] * bool(answer)
    assert ("stonith-enabled=false" in hashell("configure", "show").out) == (code == 0)


def test_python_api_takes_neither_force_nor_the_plan_id_for_acceptance(cib_file: Path) -> None:
    with api.connect(file=cib_file) as cluster:
        plan = cluster.plan(DISK, force=True)
        assert plan.risks == ("unfenced-data",)
        with pytest.raises(api.Refused) as refusal:
            cluster.apply(DISK, force=True, expect=plan.id, accept_risks=["no-quorum"])
        (error,) = api.messages_of(refusal.value)
        assert error.risk == "unfenced-data" and 'accept_risks=["unfenced-data"]' in error.remedy
        assert refusal.value.plan == plan and not has_disk(cib_file)
        with pytest.raises(HashellError) as misuse:
            cluster.apply(DISK, force=True, accept_risks=["all"])
        assert misuse.value.exit_code is ExitCode.USAGE
        assert cluster.apply(DISK, force=True, expect=plan.id, accept_risks=plan.risks).committed
        with pytest.raises(api.Refused):  # the acceptance has ended with its call
            cluster.apply(DISK.replace("disk", "other").replace("sdb", "sdc"), force=True)


def disable_fencing(cib) -> None:
    nvpairs.set_option(cib, "stonith-enabled", "false")


def test_risk_that_arises_from_a_concurrent_change_is_refused(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("-F", "configure", "load", "update", "-", stdin=FENCING).code == 0
    with closing(Session()) as session:
        commit = Commit(session, disable_fencing)
        assert hashell("-F", "-f", "disk.crm").code == 0
        before = cib_file.read_bytes()
        with pytest.raises(HashellError) as refusal:
            commit.run()
    assert refusal.value.diagnostics[0].risk == "unfenced-data" and cib_file.read_bytes() == before


def test_automatic_rollback_is_not_refused(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("-F", "configure", "load", "update", "-", stdin=FENCING + DISK).code == 0
    context = guard._Unattended(FileSource(cib_file))
    with closing(context.connection):
        commit_edit(context, disable_fencing)
    assert "stonith-enabled=false" in hashell("configure", "show").out


def test_draft_of_the_monitor_needs_the_confirmation_of_its_risk(cib_file: Path) -> None:
    with closing(Draft(Connection(place=lambda: FileSource(cib_file)))) as draft:
        draft.load(Path("disk.crm"))
        with pytest.raises(HashellError) as refusal:
            draft.commit(force=True)
        assert refusal.value.exit_code is ExitCode.REFUSED and not has_disk(cib_file)
        draft.commit(force=True, accepted=[Hazard.UNFENCED_DATA])
    assert has_disk(cib_file)


async def test_monitor_accepts_only_the_risks_that_its_preview_has_shown(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("-F", "configure", "load", "update", "-", stdin=FENCING + DISK).code == 0
    command, source = "configure property stonith-enabled=false", FileSource(cib_file)
    planned, executor = planned_command(command, await classify_command(command)), ClusterChangeExecutor(source)
    with pytest.raises(HashellError, match="unfenced-data"):
        await executor.run(command, accepted=planned.shown)
    await preview_change(planned, etree.parse(cib_file).getroot(), source)
    assert planned.shown == {Hazard.UNFENCED_DATA}
    await executor.run(command, accepted=planned.shown)
    assert "stonith-enabled=false" in hashell("configure", "show").out
