"""The sbd level: fencing nodes through a disk that they share."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, Level

_VALUES = (
    "watchdog-timeout=",
    "msgwait-timeout=",
    "allocate-timeout=",
    "loop-timeout=",
    "crashdump-watchdog-timeout=",
    "watchdog-device=",
)


def sbd_level() -> Level:
    return Level("sbd", "manage SBD fencing through shared disks", (
        Command("status", "cluster.sbd:status", "show the sbd service, watchdogs, disks and fence device", (),
                "status\n\nShows the status of each node, and warns about problems that would prevent fencing.",
                example="status", needs="disk", crmsh="same"),
        Command("configure", "cluster.sbd:configure", "show or change the SBD timeouts and watchdog device", (
            Argument("show|NAME=VALUE", "", ("show", *_VALUES)),
            Argument("PART|NAME=VALUE", "", ("disk_metadata", "sysconfig", "property", *_VALUES), optional=True,
                     repeat=True)),
                "configure show [disk_metadata|sysconfig|property]\nconfigure [watchdog-timeout=S] "
                "[msgwait-timeout=S] [allocate-timeout=S] [loop-timeout=S]\n          [watchdog-device=DEVICE] "
                "[crashdump-watchdog-timeout=S]\n\nS is in seconds. A node that cannot reach its disks for "
                "watchdog-timeout is reset. The other nodes\nconsider it fenced after msgwait-timeout, which "
                "defaults to twice watchdog-timeout. stonith-timeout\nand sbd's start delay are derived from "
                "these.\nA change restarts sbd on all nodes. Resources keep running, but SBD cannot fence during "
                "the restart.\nwatchdog-device also accepts a driver name. crashdump-watchdog-timeout gives a "
                "fenced node time to\nwrite a crash dump, which requires kdump.",
                example="configure watchdog-timeout=30", needs="disk",
                crmsh="better: resources keep running, and no node is wrongly considered fenced", changes_hosts=True),
        Command("device", "cluster.sbd:device", "add or remove a shared SBD disk", (
            Argument("add|remove", "", ("add", "remove")), Argument("DEVICE", "files", repeat=True)),
                "device add|remove DEVICE…\n\nSBD uses one to three disks; with three, two must be readable. A new "
                "disk is checked on every node\nbefore anything is written. A disk in use is refused, and a disk "
                "with data is overwritten only with\n--accept-risk overwritten-disk.",
                example="device add /dev/disk2", needs="disk",
                crmsh="better: does not overwrite a disk that is in use or has data on it", changes_hosts=True),
        Command("purge", "cluster.sbd:purge", "remove SBD from all nodes", (
            Argument("crashdump", "", ("crashdump",), optional=True),),
                "purge\npurge crashdump\n\nRemoves the fence device from the configuration, and saves the settings "
                "as sbd.bak in /etc/default\nor /etc/sysconfig. If no other fence device remains, fencing is "
                "disabled. `purge crashdump` only\ndisables crash dumps.", example="purge", needs="disk",
                crmsh="better: removes the fencing device as well", changes_hosts=True),
    ), help="Set up with `cluster init -s DEVICE`, or `cluster init sbd -s DEVICE` on a running cluster.")  # fmt: skip
