"""Which disks the NFS wizard may use, and its agreement with the recipe."""

from __future__ import annotations

import re

import pytest

from hashell.deploy.preparation.nfs import NfsDrbd
from hashell.deploy.preparation.tasks import describe_stages
from tests.deploy.preparation.sites import StubHost, build_site, inspect, list_reasons
from tests.docs.walkthroughs import REPO

DISK, FILE = "/dev/vg0/r0", "/etc/drbd.d/r0.res"
BLANK = "size 9\nblank yes"


def inspect_pair(disk=BLANK, module="8.4.11", file=None, host="", **given):
    first = StubHost("node1", {"blockdev": BLANK, "modinfo": f"module {module}"})
    second = StubHost("node2", {"blockdev": disk, "modinfo": f"module {module}\n{host}"}, {FILE: file})
    values = {"disk": DISK, "ip": "192.0.2.105", "clients": "192.0.2.0/24", "network": "198.51.100.0/24", **given}
    return inspect(NfsDrbd, "nfs-drbd", build_site(first, second), **values)


@pytest.mark.parametrize(
    ("disk", "erase", "reasons"),
    [
        (BLANK, "", []),
        ("", DISK, ["no-such-file"]),
        ("size 9\nsignature xfs", "", ["disk-in-use"]),
        ("size 9\nsignature xfs", "/dev/other", ["disk-in-use"]),
        ("size 9\nsignature xfs", "yes", ["disk-in-use"]),
        ("size 9\nsignature xfs", DISK, []),
        ("size 9", "", ["disk-in-use"]),
        ("size 9\nblank yes\nsignature linux_raid_member", "", ["disk-in-use"]),
        ("size 9\nsignature xfs\nuser /mnt", DISK, ["disk-in-use"]),
        ("size 9\nsignature drbd\nsignature ext4", DISK, ["disk-in-use"]),
    ],
)
def test_disk_with_data_is_used_only_if_it_is_named(disk, erase, reasons):
    assert list_reasons(inspect_pair(disk, erase=erase)) == reasons


def test_own_replica_is_accepted_but_not_another_resource_file():
    written, replica = (REPO / "examples/drbd-r0.res").read_bytes(), "size 9\nsignature drbd\nsignature ext4"
    assert list_reasons(inspect_pair(replica, file=written)) == []
    assert list_reasons(inspect_pair(replica, file=written.replace(b"7788", b"7789"))) == ["file-exists"]


def test_only_a_named_disk_is_wiped():
    assert "wipefs --all" not in str(list(describe_stages(inspect_pair().list_stages())))
    assert "wipefs --all" in str(list(describe_stages(inspect_pair(erase=DISK).list_stages())))


def test_all_problems_are_listed():
    preparation = inspect_pair("", host="conflict /etc/drbd.d/x.res\nexports /etc/exports", ip="192.0.2.99")
    assert list_reasons(preparation) == ["address-in-use", "id-in-use", "conflicting-arguments", "no-such-file"]


@pytest.mark.parametrize(("module", "example"), [("8.4.11", "drbd-r0.res"), ("9.2.16", "drbd9-r0.res")])
def test_resource_file_is_that_of_the_recipe(module, example):
    preparation = inspect_pair(module=module)
    assert preparation.build_resource_file(preparation.site.nodes[0]) == (REPO / "examples" / example).read_text()


def test_manual_steps_make_the_same_settings():
    wizard = "\n".join(describe_stages(inspect_pair().list_stages()))
    manual = (REPO / "docs/recipes/nfs.md").read_text().split("```sh\n")[1].partition("```")[0]
    settings = r"nfsconf .*|fs\.[\w-]+=\d|PartOf=[\w.-]+|/etc/sysctl\.d/\S+conf|nfsdcld|fsidd|disable --now \S+"
    assert set(re.findall(settings, wizard)) == set(re.findall(settings, manual))
    assert len(set(re.findall(settings, wizard))) == 9
