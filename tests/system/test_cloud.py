"""Recognition of public clouds from DMI data."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.system.cloud import AWS, AZURE, GOOGLE, Cloud, detect_local_cloud
from tests.stack.dmi import NITRO, write_dmi

HYPER_V = {"sys_vendor": "Microsoft Corporation", "product_name": "Virtual Machine"}
XEN = {"sys_vendor": "Xen", "product_name": "HVM domU", "bios_vendor": "Xen"}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({**HYPER_V, "chassis_asset_tag": "7783-7084-3265-9085-8269-3286-77"}, AZURE),
        ({**HYPER_V, "chassis_asset_tag": "1234-5678-9012-3456-7890-1234-56"}, None),
        (NITRO, AWS),
        ({**NITRO, "product_name": "i3.metal"}, AWS),
        ({**XEN, "bios_version": "4.11.amazon"}, AWS),
        ({**XEN, "bios_version": "4.17"}, None),
        ({"sys_vendor": "Google", "product_name": "Google Compute Engine"}, GOOGLE),
        ({"sys_vendor": "Google", "product_name": "Eve"}, None),
        ({}, None),
    ],
)
def test_clouds_are_distinguished_from_similar_hosts(dmi: Path, fields: dict[str, str], expected: Cloud | None) -> None:
    write_dmi(dmi, fields)
    assert detect_local_cloud(NodeSettings()) == expected
    assert detect_local_cloud(NodeSettings(embedded=True)) is None


def test_unreadable_fields_are_skipped(dmi: Path) -> None:
    write_dmi(dmi, NITRO)
    (dmi / "chassis_asset_tag").mkdir()
    (dmi / "bios_version").write_bytes(b"\xff\xfe")
    assert detect_local_cloud(NodeSettings()) == AWS
