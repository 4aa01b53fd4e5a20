"""A fence device's kind follows from its agent, its parameters and any declaration."""

from __future__ import annotations

import pytest

from hashell.model.fence_device_kinds import KIND_PARAMETER, DeviceKind, find_device_kind


@pytest.mark.parametrize(
    ("agent", "params", "default", "kind"),
    [
        ("fence_ilo5", {}, None, DeviceKind.POWER),
        ("fence_bladecenter", {"missing_as_off": "1"}, None, DeviceKind.HYPERVISOR),
        ("fence_azure_arm", {"network_fencing": "0"}, None, DeviceKind.HYPERVISOR),
        ("fence_azure_arm", {"network-fencing": "on"}, None, DeviceKind.FABRIC),
        ("fence_legacy", {"plugin": "external/ipmi"}, None, DeviceKind.CYCLE),
        ("fence_site", {}, None, DeviceKind.UNKNOWN),
        ("fence_site", {}, "power", DeviceKind.POWER),
        ("fence_site", {KIND_PARAMETER: "Hypervisor"}, "power", DeviceKind.HYPERVISOR),
        ("fence_ipmilan", {KIND_PARAMETER: "hypervisr"}, None, DeviceKind.UNKNOWN),
        ("fence_aws_vpc_net", {KIND_PARAMETER: "power"}, None, DeviceKind.FABRIC),
    ],
)
def test_kind(agent: str, params: dict[str, str], default: str | None, kind: DeviceKind) -> None:
    assert find_device_kind(agent, params, default) is kind
