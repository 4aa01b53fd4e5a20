"""What a change would do to the services, in sentences."""

from __future__ import annotations

from collections.abc import Callable
from copy import deepcopy

import pytest

from hashell.grammar.edit import meta_attributes, relocation
from hashell.grammar.edit.nvpairs import set_parameter
from hashell.grammar.editable_cib import Cib
from hashell.model.operation.digest import parameters_digest
from hashell.prediction.cleanup import without_failures
from hashell.prediction.impact import effects
from hashell.prediction.lost_services import find_affected_services
from hashell.status.dashboard.snapshot import snapshot_of
from tests.stack.pengine.cibs import cib, primitive, ran, state
from tests.status.clusters import cluster
from tests.why.situations import colocation, failcount, failed

WEB = cib(
    primitive("web-ip") + primitive("web-server"),
    colocation("server-with-ip", "web-server", "web-ip"),
    states=state(1, ran("web-ip"), ran("web-server")) + state(2),
)

#: It failed with the parameters that it still has.
REFUSED = failed("web", "start").replace("/>", f' op-digest="{parameters_digest({})}"/>')


def edited(xml: str, edit: Callable[[Cib], object]) -> tuple[Cib, Cib]:
    from lxml import etree

    present = Cib(etree.fromstring(xml))
    wanted = Cib(deepcopy(present.root))
    edit(wanted)
    return present, wanted


def test_dependents_that_also_stop_are_named() -> None:
    present, wanted = edited(WEB, lambda cib: meta_attributes.set_target_role(cib, "web-ip", "Stopped"))
    assert effects(present.root, wanted.root, "web-ip", ("Stop",)) == ["web-server stops, too"]


def test_dependents_that_also_move_are_named() -> None:
    present, wanted = edited(WEB, lambda cib: relocation.prefer(cib, "web-ip", "n2"))
    assert effects(present.root, wanted.root, "web-ip", ("Move",)) == ["web-server moves to n2, too"]


def test_affected_group_is_named_with_its_address() -> None:
    group = f'<group id="web">{primitive("web-ip")}{primitive("web-server")}</group>'
    text = cib(group, states=state(1, ran("web-ip"), ran("web-server")) + state(2))
    present, wanted = edited(text, lambda cib: set_parameter(cib, "web-ip", "ip", "192.0.2.9"))
    wanted, stopped, moved = wanted.root, deepcopy(wanted), deepcopy(wanted)
    meta_attributes.set_target_role(stopped, "web-server", "Stopped")
    relocation.prefer(moved, "web", "n2")
    assert effects(wanted, stopped.root, "web-server", ("Stop",)) == ["web (192.0.2.9) is no longer served"]
    said = effects(wanted, moved.root, "web", ("Move",))
    assert said == ["web (192.0.2.9) is briefly interrupted"]


def test_actions_that_happen_anyway_are_not_effects() -> None:
    present, _ = edited(WEB, lambda cib: meta_attributes.set_target_role(cib, "web-ip", "Stopped"))
    assert effects(present.root, deepcopy(present.root)) == []


@pytest.mark.parametrize(("where", "says"), [("", ["web starts on n1"]), ("n2", [])])
def test_cleared_failures_let_a_resource_start(where: str, says: list[str]) -> None:
    from lxml import etree

    broken = etree.fromstring(
        cib(
            primitive("web"),
            nodes=1,
            states=state(1, ran("web", "stop", more=REFUSED), attrs=failcount("web", "start", "INFINITY")),
        )
    )
    assert effects(broken, without_failures(broken, "web", where)) == says


def test_failure_with_old_parameters_does_not_prevent_a_start() -> None:
    broken = ran("web", "stop", more=REFUSED)
    xml = cib(primitive("web"), nodes=1, states=state(1, broken, attrs=failcount("web", "start", "INFINITY")))
    present, wanted = edited(xml, lambda cib: set_parameter(cib, "web", "fake", "other"))
    assert effects(present.root, wanted.root) == ["web starts on n1"]


def test_clearing_one_resource_keeps_other_failures() -> None:
    shot = snapshot_of(without_failures(cluster(db_failed=True, www_failed=True), "db"), when=1_700_000_100)
    assert [failure.resource for failure in shot.board.failures] == ["www"]
    assert not snapshot_of(
        without_failures(cluster(db_failed=True, www_failed=True)), when=1_700_000_100
    ).board.failures


def test_changed_address_is_reported_as_no_longer_served() -> None:
    text = cib(primitive("vip") + primitive("db"), states=state(1, ran("vip"), ran("db")) + state(2))
    _, present = edited(text, lambda cib: set_parameter(cib, "vip", "ip", "192.0.2.9"))
    wanted = Cib(deepcopy(present.root))
    set_parameter(wanted, "vip", "ip", "192.0.2.8")
    gone, paused = find_affected_services(present.root, wanted.root, (), ("vip", "db"))
    assert gone == ["192.0.2.9 (vip has 192.0.2.8 instead)"] and paused == ["vip", "db"]
    assert find_affected_services(present.root, wanted.root, ("vip",), ("vip",)) == (["vip (192.0.2.9)"], [])


def test_only_affected_virtual_ips_are_listed_and_never_a_fence_devices_address() -> None:
    names = ("first", "server", "second")
    group = f'<group id="web">{"".join(map(primitive, names))}</group>'
    device = '<primitive id="switch" class="stonith" type="fence_ipmilan"/>'
    _, present = edited(cib(group + device), lambda cib: None)
    for number, name in enumerate(("first", "second", "switch"), 1):
        set_parameter(present, name, "ip", f"192.0.2.{number}")
    root = present.root
    assert find_affected_services(root, root, ["second"], ["second", "switch"]) == (["web (192.0.2.2)"], ["switch"])
    assert find_affected_services(root, root, names[1:], names[1:]) == (["web (192.0.2.1, 192.0.2.2)"], [])
