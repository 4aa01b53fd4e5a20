"""The fencing methods under test, each with the commands that a user types to set it up."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class FencingMethod:
    name: str
    enable: str  #: runs on one node of the running cluster
    prepare: str = ""  #: runs on each node before `cluster init`
    packages: tuple[str, ...] = ()


_SBD_PACKAGES = ("sbd", "fence-agents-sbd", "pacemaker-common")
_LOAD_SOFTDOG = "modprobe softdog; echo softdog >/etc/modules-load.d/watchdog.conf"
WATCHDOG_TIMEOUT = "20s"
_ENABLE_WATCHDOG = f"hashell configure property stonith-enabled=true stonith-watchdog-timeout={WATCHDOG_TIMEOUT}"

POWER_SWITCH = FencingMethod(
    "power_switch",
    enable="""
        hashell configure primitive power stonith:fence_vmlab params pcmk_host_list=node1,node2,node3
        hashell configure property stonith-enabled=true
    """,
)
# hashelld opens the watchdog itself only if sbd is not installed.
OWN_WATCHDOG = FencingMethod("own_watchdog", prepare=_LOAD_SOFTDOG, enable=_ENABLE_WATCHDOG)
DISKLESS_SBD = FencingMethod(
    "diskless_sbd",
    packages=_SBD_PACKAGES,
    prepare=f"""
        {_LOAD_SOFTDOG}
        sed -i 's/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT=10/' /etc/default/sbd
        systemctl enable sbd
    """,
    enable=_ENABLE_WATCHDOG,
)
DISK_SBD = FencingMethod(
    "disk_sbd", packages=_SBD_PACKAGES, enable="hashell cluster init sbd -y -s /dev/vmlab/sbd; hashell sbd status"
)
