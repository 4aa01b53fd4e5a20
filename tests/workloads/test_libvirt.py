"""The tests of what a libvirt guest needs, run by a real shell with a stand-in for virsh."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from lxml import etree

from hashell.health import host_checks
from hashell.health.requirements import Requirements
from hashell.health.results import Check, State
from hashell.model.query import CibQuery
from hashell.settings import NodeSettings
from hashell.workloads import libvirt
from tests.health.primitives import HOST, build_primitive

VIRSH = """case "$*" in
*--all) printf 'up \\ndown \\n';;
*-list*) printf 'up \\n';;
esac"""
AFTER_STORAGE = '<rsc_order id="o" first="{}" then="guest"/>'


class Node:
    """A host with a guest's definition, and a `virsh` that knows the networks and pools `up` and `down`."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.install("virsh", VIRSH)

    def install(self, program: str, script: str) -> None:
        (self.directory / program).write_text(f"#!/bin/sh\n{script}\n")
        (self.directory / program).chmod(0o755)

    def inspect(self, devices: str = "", others: str = "", constraints: str = "", **parameters: str) -> list[Check]:
        """Return the results for a guest with these devices, beside other resources."""
        config = self.directory / "guest.xml"
        config.write_text(f"<domain>\n<name>guest</name>\n<devices>{devices}</devices></domain>\n")
        pairs = "".join(f'<nvpair name="{n}" value="{v}"/>' for n, v in {"config": config, **parameters}.items())
        guest = (
            '<primitive id="guest" class="ocf" provider="heartbeat" type="VirtualDomain">'
            f"<instance_attributes>{pairs}</instance_attributes></primitive>"
        )
        sections = f"<resources>{guest}{others}</resources><constraints>{constraints}</constraints>"
        query = CibQuery(etree.XML(f"<cib><configuration>{sections}</configuration></cib>"))
        needs = Requirements(query, NodeSettings(), "node1", {}).list_for(next(query.primitives()))
        return list(host_checks.evaluate(HOST, [each for each in needs if each.failure.id == "libvirt"]))

    def list_missing(self, *parts: str, **parameters: str) -> list[str]:
        """Return the details of the problems that `inspect` finds."""
        checks = self.inspect(*parts, **parameters)
        assert all(check.state is State.OK or check.excludes_node for check in checks)
        return [check.message.partition(" (")[2][:-1] for check in checks if check.excludes_node]


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    return Node(tmp_path)


def disk(source: str) -> str:
    return f"<disk type='file'>\n  <source {source}/>\n  <target dev='vda'/>\n</disk>"


def interface(source: str) -> str:
    return f"<interface type='bridge'><source {source}/><target dev='vnet9'/></interface>"


@pytest.mark.parametrize(
    ("devices", "missing"),
    [
        (disk("file='/bin/sh'") + disk("dev='/dev/null'") + interface("bridge='lo'"), []),
        (disk("file='/bin/sh'") + disk('index="1"\n file="/no/a"') + disk("dev='/dev/no'"), ["/no/a /dev/no"]),
        ("<disk type='file'><source file='/bin/sh'/><backingStore><source file='/no'/></backingStore></disk>", ["/no"]),
        (disk("file='/no' startupPolicy='optional'") + disk("protocol='rbd' name='a/b'"), []),
        (f"<!-- old -->{disk('''file='/no/a' ''')}<!-- {disk('''file='/no/b' ''')} -->", ["/no/a"]),
        ("<memory model='nvdimm'><source file='/no'/></memory><serial><source path='/no'/></serial>", []),
        (interface("bridge='no0'") + interface("dev='no1' mode='bridge'"), ["no0 no1"]),
        (interface("network='up' bridge='no0'") + interface("network='down'"), ["down"]),
        (disk("pool='up' volume='a'") + disk("pool='u' volume='a'"), ["u"]),
    ],
)
def test_missing_devices_are_named(node: Node, devices: str, missing: list[str]) -> None:
    assert node.list_missing(devices) == missing


def test_path_is_taken_literally(node: Node) -> None:
    source = f"file='{node.directory}/it&apos;s  $(echo a) &amp; *'"
    assert node.list_missing(disk(source))
    (node.directory / "it's  $(echo a) & *").touch()
    assert not node.list_missing(disk(source))


def test_network_that_the_agent_starts_must_only_be_defined(node: Node) -> None:
    devices = interface("network='down'") + interface("network='no'")
    assert node.list_missing(devices, start_resources="true") == ["no"]


@pytest.mark.parametrize(
    ("script", "detail"), [("echo 'error: a'; echo 'error: refused' >&2; exit 1", "refused"), ("sleep 60", "no answer")]
)
def test_libvirt_that_does_not_answer_is_one_problem(
    node: Node, monkeypatch: pytest.MonkeyPatch, script: str, detail: str
) -> None:
    monkeypatch.setattr(libvirt, "_TIMEOUT", 0.2)
    node.install("virsh", f"echo >>{node.directory}/calls; {script}")
    (found,) = node.list_missing(interface("network='up'") + disk("pool='up'"))
    assert found.startswith(detail)
    assert (node.directory / "calls").read_text() == "\n", "further waits would exceed the host's time limit"


def test_libvirt_that_the_cluster_manages_must_answer_only_while_it_is_active(node: Node) -> None:
    parts = interface("network='up'"), '<primitive id="daemon" class="systemd" type="libvirtd"/>'
    node.install("virsh", "false")
    for is_active in (False, True):
        node.install("systemctl", f"exit {int(not is_active)}")
        assert len(node.list_missing(*parts)) == is_active


def test_libvirt_without_the_network_driver_lacks_the_network(node: Node) -> None:
    node.install("virsh", 'test "$2" = uri')
    assert node.list_missing(interface("network='up'")) == ["up"]


def test_listing_that_times_out_is_unknown(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(libvirt, "_TIMEOUT", 0.5)
    node.install("virsh", 'test "$2" = uri || sleep 60')
    assert State.UNKNOWN in [check.state for check in node.inspect(interface("network='up'"))]


def test_hypervisor_outside_the_cluster_is_not_contacted(node: Node) -> None:
    node.install("virsh", f'echo "$@" >{node.directory}/called')
    assert not node.inspect(disk("file='/no'"), hypervisor="qemu+ssh://elsewhere/system")
    assert not (node.directory / "called").exists()
    node.inspect(hypervisor="xen:///system")
    assert "--connect=xen:///system" in (node.directory / "called").read_text()


def test_disk_on_a_managed_file_system_is_required_while_that_is_mounted(node: Node) -> None:
    parts = disk("file='/no/a'"), build_primitive("Filesystem", "directory", "/no"), AFTER_STORAGE.format("Filesystem")
    assert not node.list_missing(*parts)
    node.install("mountpoint", "true")
    assert node.list_missing(*parts) == ["/no/a"]


@pytest.mark.parametrize(
    ("agent", "device"), [("LVM-activate", disk("dev='/dev/no'")), ("iface-bridge", interface("bridge='no0'"))]
)
def test_device_is_not_required_if_a_resource_before_the_guest_may_create_it(
    node: Node, agent: str, device: str
) -> None:
    provider = build_primitive(agent, "name", "a")
    assert node.list_missing(device, provider)
    assert not node.list_missing(device, provider, AFTER_STORAGE.format(agent))
