"""A new value means what it says or is refused, through every way of writing. A stored one stays as it is."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell import api
from hashell.prediction.plan import schedule_cib
from tests.support.hashellcommand import Hashell

DUMMY = "ocf:pacemaker:Dummy"
WEB = f"primitive web {DUMMY}"
REWRITTEN = [
    (f"{WEB} op monitor interval=P1D op start timeout=1m30s", ["interval=86400s", "timeout=90s"]),
    (f"{WEB} meta target_role=Stopped Is-Managed=false", ["target-role=Stopped", "is-managed=false"]),
    (f"{WEB} op monitor interval=10s on_fail=block start_delay=1.5min", ["on-fail=block", "start-delay=90s"]),
    ("rsc_defaults resource_stickiness=inf\nop_defaults timeout=PT2M", ["stickiness=INFINITY", "timeout=120s"]),
    ("property stonith-timeout=2m30s stonith-action=Off", ["stonith-timeout=150s", "stonith-action=off"]),
    (f"{WEB}\nclone db web\nlocation l db role=Promoted rule -inf: #uname ne node1",
     ["location l db rule $role=Promoted -inf:"]),
    (f"{WEB}\nlocation l web rule 5: date lt 2031-03-06T22:00:00-08:00", ["2031-03-06T22:00:00 -08:00"]),
]  # fmt: skip
REFUSED = [
    f"{WEB} op monitor interval=P1M",
    f"{WEB} op start timeout=0",
    f"{WEB} op start interval=10s",
    f"{WEB} op monitor interval=60s op monitor interval=1min",
    f"{WEB} op monitor interval=10s timout=60s",
    f"{WEB} meta target-role=Stoped",
    f"{WEB} meta target-rol=Stopped",
    f"{WEB} meta target_role=Stopped target-role=Started",
    f"{WEB} meta migration-threshold=-1",
    f"{WEB} meta maintenance-mode=true",
    f"{WEB} params target-role=Stopped",
    f"{WEB} params fake=1 fake=2",
    f"{WEB} utilization memory=16G",
    f"{WEB}\nlocation l web 2000000: node1",
    f"{WEB}\nlocation l web role=Promoted rule role=Started 5: #uname eq node1",
    f"{WEB}\nlocation l web rule 5: date lt 2031-02-30",
    f"{WEB}\nlocation l web rule 5: date in start=2031-02-03 end=2031-02-01",
    f"{WEB} params $id=shared fake=x\nprimitive b {DUMMY} params $id-ref=shared\nclone c b",
    f"rsc_template t {DUMMY} meta remote-node=guest",
    "node 1: node1 attributes standby=ture",
    "property maintenance-mode=ture",
    "property resource-stickiness=100",
]
STORED = f"""<primitive id="old" class="ocf" provider="pacemaker" type="{DUMMY.rpartition(":")[2]}">
<meta_attributes id="m"><nvpair id="m1" name="target_role" value="Stopped"/></meta_attributes>
<utilization id="u"><nvpair id="u1" name="memory" value="16G"/></utilization>
<operations><op id="o" name="monitor" interval="1m30s"/></operations></primitive>"""


def read_configuration(path: Path) -> bytes:
    return etree.tostring(etree.parse(path).find("configuration"))


def show(hashell: Hashell) -> str:
    return " ".join(hashell("configure", "show").out.replace("\\\n", "").split())


@pytest.fixture
def stored(cib_file: Path) -> None:
    cib_file.write_text(cib_file.read_text().replace("<resources/>", f"<resources>{STORED}</resources>"))


@pytest.mark.parametrize(("text", "shown"), REWRITTEN)
def test_clear_value_is_rewritten_once(hashell: Hashell, cib_file: Path, text: str, shown: list[str]) -> None:
    Path("new.crm").write_text(text)
    assert hashell("check", "new.crm").code == 0
    result = hashell(stdin=f"configure\n{text}\ncommit\n")
    assert result.code == 0, result.err
    assert [each for each in shown if each not in show(hashell)] == []
    assert hashell("configure", "load", "update", "new.crm").code == 0
    first = read_configuration(cib_file)
    assert hashell("configure", "load", "update", "new.crm").code == 0
    with api.connect() as cluster:
        assert not cluster.apply(text).changed
    assert read_configuration(cib_file) == first


@pytest.mark.parametrize("text", REFUSED)
def test_unclear_value_is_refused_even_by_force(hashell: Hashell, cib_file: Path, text: str) -> None:
    before = read_configuration(cib_file)
    Path("new.crm").write_text(text)
    assert hashell("check", "new.crm").code != 0
    assert hashell("-F", stdin=f"configure\n{text}\ncommit force\n").code != 0
    with api.connect() as cluster, pytest.raises(api.HashellError) as refusal:
        cluster.apply(text, force=True)
    assert refusal.value.diagnostics[0].stable_reason() == "invalid-value"
    assert read_configuration(cib_file) == before


def test_scheduler_reads_the_rewritten_values_as_they_were_meant(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("configure", *f"{WEB} meta failure_timeout=P2D resource-stickiness=inf".split()).code == 0
    web = schedule_cib(etree.parse(cib_file).getroot()).working_set.resources[0]
    assert (web.meta["failure-timeout"], web.stickiness) == ("172800s", 1000000)


@pytest.mark.parametrize(
    ("command", "shown"),
    [
        ("resource meta web set failure-timeout 1h30m", "failure-timeout=5400s"),
        ("resource meta web set target_role Stopped", "meta target-role=Stopped op"),
        ("configure set web.monitor.timeout 0.5min", "timeout=30s"),
        ("configure monitor web P1D", "interval=86400s"),
        ("resource meta web set is-managed flase", None),
        ("resource param web set is-managed false", None),
        ("resource utilization web set memory 4G", None),
        ("node attribute node1 set standby ture", None),
        ("node utilization node1 set cpu 1.5", None),
    ],
)
def test_single_setting_is_rewritten_or_refused(hashell: Hashell, command: str, shown: str | None) -> None:
    assert hashell("configure", *f"{WEB} meta target-role=Started op monitor interval=9s timeout=20s".split()).code == 0
    before = show(hashell)
    result = hashell("-F", *command.split())
    assert (result.code == 0) is (shown is not None), result.err
    assert show(hashell) == before if shown is None else shown in show(hashell)


@pytest.mark.usefixtures("stored")
@pytest.mark.parametrize(
    "script",
    [
        "resource meta old set priority 5",
        "configure rename old new",
        "configure group g old",
        "configure save all.crm\nconfigure load replace all.crm",
        "configure save all.crm\napply all.crm",
        "configure delete old\nconfigure rollback",
    ],
)
def test_stored_values_stay_as_they_are(hashell: Hashell, script: str) -> None:
    for line in script.splitlines():
        result = hashell("-y", *line.split())
        assert result.code == 0, result.err
    assert [each for each in ("target_role=Stopped", "16G", "interval=1m30s") if each not in show(hashell)] == []


@pytest.mark.usefixtures("stored")
def test_stored_value_does_not_excuse_the_same_value_elsewhere(hashell: Hashell) -> None:
    assert hashell(stdin=f"configure\ndelete old\n{WEB} utilization memory=16G\ncommit\n").code != 0


@pytest.mark.usefixtures("stored")
def test_health_fails_for_each_stored_value_until_it_is_corrected(hashell: Hashell) -> None:
    def list_problems() -> list[str]:
        with api.connect() as cluster:
            checks = cluster.health().checks
        return [check.message for check in checks if (check.id, check.state) == ("configuration", "problem")]

    assert len(list_problems()) == 3
    Path("old.crm").write_text(f"primitive old {DUMMY} meta target-role=Stopped op monitor interval=90s")
    assert hashell("configure", "load", "update", "old.crm").code == 0
    assert list_problems() == []


def test_stored_duplicate_does_not_block_a_new_value(hashell: Hashell, cib_file: Path) -> None:
    twice = "".join(f'<nvpair id="m{n}" name="priority" value="1"/>' for n in range(2))
    resource = STORED.replace('<nvpair id="m1" name="target_role" value="Stopped"/>', twice)
    cib_file.write_text(cib_file.read_text().replace("<resources/>", f"<resources>{resource}</resources>"))
    assert hashell("resource", "meta", "old", "set", "priority", "2").code == 0
    assert "priority=2" in show(hashell) and "priority=1" not in show(hashell)


def test_shadow_cib_is_judged_when_it_is_committed(hashell: Hashell, cib_file: Path) -> None:
    shadow = cib_file.read_text().replace("<resources/>", f"<resources>{STORED}</resources>")
    cib_file.with_name("shadow.next").write_text(shadow)
    assert hashell("-F", "cib", "commit", "next").code != 0
    cib_file.with_name("shadow.next").write_text(shadow.replace("16G", "16"))
    assert hashell("cib", "commit", "next").code == 0
    assert "interval=90s" in show(hashell)


def test_duration_in_an_option_means_what_it_says(hashell: Hashell) -> None:
    Path("web.crm").write_text(WEB)
    assert [hashell("apply", "web.crm", "--timeout", each).code for each in ("0.5s", "1month")] == [0, 64]
