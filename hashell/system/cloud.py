"""Recognizes public clouds from a host's DMI data, and knows the token timeouts that their vendors prescribe.

Host maintenance pauses a cloud instance for many seconds without warning. No metadata service is contacted.
"""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from hashell.settings import NodeSettings

DMI_DIR = Path("/sys/class/dmi/id")
#: The files that `identify_cloud` needs. Every user can read them.
DMI_FIELDS = ("sys_vendor", "product_name", "bios_vendor", "bios_version", "chassis_asset_tag")
# The other fields of an Azure instance equal those of any Hyper-V guest.
_AZURE_ASSET_TAG = "7783-7084-3265-9085-8269-3286-77"


class Cloud(NamedTuple):
    """A public cloud, and the token timeout for clusters on it."""

    name: str
    token_ms: int


AZURE = Cloud("Microsoft Azure", 30_000)
AWS = Cloud("Amazon EC2", 30_000)
GOOGLE = Cloud("Google Cloud", 20_000)


def identify_cloud(dmi: Mapping[str, str]) -> Cloud | None:
    """Return the cloud that the contents of the DMI files indicate, or None.

    Bare-metal instances count too, because the vendors make no exception for them.
    """
    vendor, product, bios_vendor, bios_version, asset_tag = (dmi.get(name, "").strip() for name in DMI_FIELDS)
    if asset_tag == _AZURE_ASSET_TAG:
        return AZURE
    if "Amazon EC2" in (vendor, bios_vendor) or bios_version.endswith(".amazon"):  # the latter on Xen
        return AWS
    if product == "Google Compute Engine":  # Chromebooks have the same vendor
        return GOOGLE
    return None


def detect_local_cloud(settings: NodeSettings) -> Cloud | None:
    """Return the cloud that this host runs on. Return None for an embedded node, or if the DMI data is unreadable."""
    dmi = {}
    for name in () if settings.embedded else DMI_FIELDS:
        with contextlib.suppress(OSError):
            dmi[name] = (DMI_DIR / name).read_text(errors="replace")
    return identify_cloud(dmi)
