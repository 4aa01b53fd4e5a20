"""`plan` and `apply` on CIB files."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell import api
from hashell.client.cib_file import CibFile
from tests.api.site import WEB, WITHOUT_DISK, list_changes, settle
from tests.support.hashellcommand import Hashell

RESTARTING = WEB.replace("fake=1", "fake=2")


def test_runtime_settings_are_no_drift_and_survive_changes(site: api.Cluster, hashell: Hashell, cib_file: Path) -> None:
    text = WEB + "node node2 attributes rack=1\n"
    site.apply(text)
    script = """resource stop www\nresource unmanage disk\nresource maintenance web\nresource ban web node3
        node standby node2\nnode attribute node1 set master-db 5\nmaintenance on
        configure property replication: db_REPL_INFO=node1
        configure location drbd-fence-by-handler-r0-web web -inf: node2\n"""
    assert hashell("-F", stdin=script).code == 0
    before = cib_file.read_bytes()
    first = site.apply(text, prune=True)
    assert not first.changed and not first.committed and cib_file.read_bytes() == before
    assert {each.name or each.id for each in first.kept} == {
        "target-role", "is-managed", "maintenance", "cli-ban-web-on-node3", "standby", "master-db",
        "maintenance-mode", "db_REPL_INFO", "drbd-fence-by-handler-r0-web",
    }  # fmt: skip
    text = text.replace("10s", "20s").replace("rack=1", "rack=2")
    assert list_changes(site.apply(text, prune=True)) == {"update disk", "update www", "update node2"}
    again = site.plan(text, prune=True)
    assert not again.changed and set(again.kept) == set(first.kept)


def test_a_setting_in_the_file_overrides_a_runtime_setting(site: api.Cluster) -> None:
    site.stop("web")
    assert list_changes(site.apply(WEB.replace("disk www", "disk www meta target-role=Started"))) == {"update web"}
    assert "Stopped" not in site.configuration().text


def test_members_of_a_stopped_group_stay_stopped_when_it_is_renamed(site: api.Cluster, cib_file: Path) -> None:
    site.stop("web")
    settle(cib_file)
    result = site.apply(WEB.replace("web", "shop"), prune=True)
    assert result.committed and not result.steps


def test_order_and_comments_are_no_drift_but_member_order_is(site: api.Cluster) -> None:
    shuffled = "\n# why\n".join(reversed(WEB.replace("passwd=hunter2 fake=1", "fake=1 passwd=hunter2").splitlines()))
    assert not site.plan(shuffled).changed
    assert list_changes(site.plan(WEB.replace("disk www", "www disk"))) == {"update web"}


@pytest.mark.parametrize(
    "text",
    [
        "primitive s ocf:pacemaker:Stateful\nms db s meta master-max=1",
        "location two web rule 5: #uname eq node1 rule 3: #uname eq node2",
        "op_defaults night: rule date spec hours=1-5 timeout=90s\nop_defaults timeout=60s",
        "primitive a ocf:pacemaker:Dummy params $id=s fake=7\nprimitive b ocf:pacemaker:Dummy params $id-ref=s",
        "monitor disk 30s\nproperty default-action-timeout=30s",
        "role r read xpath:/cib\nacl_target u r\ntag t disk www\nalert log /bin/true to /tmp/log",
    ],
)
def test_an_applied_statement_causes_no_drift_and_can_be_pruned(site: api.Cluster, text: str) -> None:
    before = site.configuration()
    assert site.apply(WEB + text).changed
    assert not site.plan(WEB + text, prune=True).changed
    assert site.apply(WEB, prune=True).changed and site.configuration() == before


def test_a_rule_that_left_the_file_is_removed(site: api.Cluster) -> None:
    site.apply("op_defaults o: rule date spec hours=1-5 timeout=90s")
    assert site.apply("op_defaults o: timeout=90s").changed and "hours" not in site.configuration().text


def test_objects_missing_from_the_file_are_listed_as_extra(site: api.Cluster) -> None:
    result = site.apply("property stonith-enabled=false")
    assert not result.changed
    assert set(result.extra) == {"web", "disk", "www", "home", "rsc-options.resource-stickiness"}


@pytest.mark.parametrize(
    ("text", "needs"),
    [
        (RESTARTING, {"restart"}),
        (WEB + "location away web -inf: node1", {"move"}),
        (WEB + "property stop-all-resources=true", {"stop"}),
        (WITHOUT_DISK, {"stop", "restart"}),
    ],
    ids=["parameter", "ban", "property", "deletion"],
)
def test_each_disruption_needs_permission(site: api.Cluster, cib_file: Path, text: str, needs: set[str]) -> None:
    before = cib_file.read_bytes()
    for missing in needs:
        with pytest.raises(api.Refused) as refusal:
            site.apply(text, prune=True, force=True, allow=api.DISRUPTIONS - {missing})
        assert set(refusal.value.plan.disruptions) == needs and cib_file.read_bytes() == before
    assert site.apply(text, prune=True, allow=needs).committed


def test_actions_that_happen_anyway_need_no_permission(site: api.Cluster) -> None:
    site.standby("node1")
    assert [step.action for step in site.apply("primitive new ocf:pacemaker:Dummy").steps] == ["start"]


def test_an_unmanaged_running_resource_is_not_deleted(site: api.Cluster, hashell: Hashell) -> None:
    hashell("resource", "unmanage", "disk")
    with pytest.raises(api.HashellError) as error:
        site.apply(WITHOUT_DISK, prune=True, force=True, allow=api.DISRUPTIONS)
    assert api.messages_of(error.value)[0].reason == "resource-running"


def test_the_plan_id_covers_changes_and_disruptions_only(site: api.Cluster, hashell: Hashell, cib_file: Path) -> None:
    text = RESTARTING + "node node1 attributes rack=1"
    plan = site.plan(text)
    hashell("node", "attribute", "node1", "set", "master-db", "1001")
    assert site.plan(text).id == plan.id and "hunter2" not in repr(plan)
    assert site.plan(text.replace("fake=2", "fake=3")).id != plan.id
    site.move("web", "node2")
    settle(cib_file)
    with pytest.raises(api.Refused) as refusal:
        site.apply(text, allow={"restart"}, expect=plan.id)
    assert [site.apply(text, allow={"restart"}, expect=refusal.value.plan.id).changed for _ in range(2)] == [
        True,
        False,
    ]


def test_a_concurrent_change_is_planned_again(site: api.Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    commit = CibFile._commit

    async def interfere(*arguments) -> None:
        monkeypatch.setattr(CibFile, "_commit", commit)
        with api.connect() as other:
            other.stop("www")
        await commit(*arguments)

    monkeypatch.setattr(CibFile, "_commit", interfere)
    assert api.Kept("www", "target-role", "Stopped") in site.apply(RESTARTING, allow={"restart"}).kept
    assert not site.plan(RESTARTING).changed and "Stopped" in site.configuration().text


@pytest.mark.parametrize(
    "text",
    [
        "",
        "erase",
        "load update /etc/hosts",
        "!touch ran",
        "cluster run 'touch ran'",
        "group web disk www",
        "primitive x ocf:pacemaker:Dummy params nosuch=1",
        WEB + "primitive new ocf:pacemaker:Dummy params passwd=******",
        WEB + "tag t nosuch",
        {"a": WEB, "b": "location home web 5: node2"},
        {"a": WEB, "b": "property stonith-enabled=true"},
        {"a": WEB, "b": ""},
    ],
    ids=range(12),
)
def test_invalid_input_changes_nothing(site: api.Cluster, cib_file: Path, text: str) -> None:
    before = cib_file.read_bytes()
    with pytest.raises(api.HashellError) as error:
        site.apply(text, prune=True, allow=api.DISRUPTIONS)
    assert error.value.exit_code == 65 and cib_file.read_bytes() == before and not Path("ran").exists()


def test_the_daemons_properties_are_not_overridden(site: api.Cluster, hashell: Hashell) -> None:
    hashell("configure", "property", "cluster-name=real", "have-watchdog=true")
    assert not site.plan("property cluster-name=exported have-watchdog=false").changed


def test_a_rename_keeps_the_ban_of_drbd(site: api.Cluster, hashell: Hashell) -> None:
    hashell("configure", "location", "drbd-fence-by-handler-r0-web", "web", "-inf:", "node2")
    assert site.apply(WEB.replace(" web ", " shop "), prune=True).committed
    assert "location drbd-fence-by-handler-r0-shop shop" in site.configuration().text


def test_a_rename_that_lifts_a_ban_needs_review(site: api.Cluster) -> None:
    site.apply("location cli-ban-web-on-node2 web -inf: node2")
    renamed = WEB.replace(" web ", " shop ")
    with pytest.raises(api.Refused) as refusal:
        site.apply(renamed, prune=True)
    assert site.apply(renamed, prune=True, expect=refusal.value.plan.id).committed


def test_changes_that_maintenance_defers_cause_a_warning(site: api.Cluster) -> None:
    assert not site.plan_action("stop", "web").diagnostics
    site.apply("property maintenance-mode=true")
    for plan in (
        site.plan(RESTARTING),
        site.plan("location away web -inf: node1"),
        site.plan_action("stop", "web"),
        site.plan_action("move", "web", "node2"),
        site.plan_action("standby", "node1"),
    ):
        assert not plan.steps and [each.severity for each in plan.diagnostics] == ["warning"]


def test_a_kept_setting_is_not_reported_as_lost(site: api.Cluster) -> None:
    site.stop("web")
    assert not site.plan(WEB.replace("disk www", "www disk")).diagnostics


def test_a_member_that_overrides_the_file_causes_a_warning(site: api.Cluster) -> None:
    site.start("disk")
    (warning,) = site.plan(WEB.replace("disk www", "disk www meta target-role=Stopped")).diagnostics
    assert "disk" in warning.text and "target-role=Started" in warning.text


@pytest.mark.parametrize("text", ["node 1: stage1\nnode 2: stage2", "node 1: NODE1"])
def test_a_file_never_renames_a_node(site: api.Cluster, cib_file: Path, text: str) -> None:
    before = cib_file.read_bytes()
    with pytest.raises(api.HashellError) as error:
        site.apply(WEB + text, prune=True, force=True, allow=api.DISRUPTIONS)
    assert error.value.exit_code == 65 and cib_file.read_bytes() == before


@pytest.mark.parametrize("mask", ["***", "****", "*****", "********"])
def test_mask_of_another_length_does_not_replace_a_password(site: api.Cluster, cib_file: Path, mask: str) -> None:
    site.apply(WEB + "primitive db ocf:pacemaker:Dummy params passwd=Hush1 fake=1", force=True)
    changed = f'primitive db ocf:pacemaker:Dummy params passwd="{mask}" fake=2'
    assert list_changes(site.apply(WEB + changed, force=True, allow=api.DISRUPTIONS)) == {"update db"}
    assert "Hush1" in cib_file.read_text() and mask not in cib_file.read_text()


def test_plan_names_a_changed_secret_beside_another_change(site: api.Cluster) -> None:
    statement = WEB + 'primitive db ocf:pacemaker:Dummy params passwd={} fake="db://web:{}@db1" op_sleep={}'
    site.apply(statement.format("Hush1", "Hush2", 0), force=True)
    for passwords, expected in [
        (("Hush3", "Hush2"), ("passwd",)),
        (("Hush1", "Hush3"), ("fake",)),
        (("Hush1", "Hush2"), ()),
        (("******", "******"), ()),
    ]:
        (change,) = site.plan(statement.format(*passwords, 1), force=True).changes
        assert change.secrets == expected and "Hush" not in repr(change)


def test_applying_the_masked_configuration_changes_nothing(site: api.Cluster, cib_file: Path) -> None:
    site.apply(
        WEB
        + """primitive db ocf:pacemaker:Dummy params fake="db://web:Hush1@db1" passwd=lrm://
        primitive two ocf:pacemaker:Dummy params 2: passwd=Hush2 params 1: passwd=Hush3 fake="-o password=Hush4"
        alert mail /bin/true attributes api_key=Hush5 to "smtp://me:Hush6@mail"
        node node1 attributes bmc_password=Hush7""",
        force=True,
    )
    text = site.configuration().text
    assert "Hush" not in text and not site.plan(text).changed
    assert list_changes(site.apply(text.replace("fake=1", "fake=2"), allow=api.DISRUPTIONS)) == {"update www"}
    assert "hunter2" in cib_file.read_text() and "******" not in cib_file.read_text()
