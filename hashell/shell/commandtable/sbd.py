"""The sbd level: fencing nodes through a disk that they share."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Command, Level

_VALUES = (
    "watchdog-timeout=",
    "msgwait-timeout=",
    "allocate-timeout=",
    "loop-timeout=",
    "crashdump-watchdog-timeout=",
    "watchdog-device=",
)


def sbd_level() -> Level:
    return Level("sbd", "fencing through shared disks", (
        Command("status", "sbd:status", "show whether sbd runs, its watchdogs, disks and fencing device", (),
                "status\n\nShows this for each node, and warns of whatever would keep a node from being fenced.",
                example="status", needs="disk", crmsh="same"),
        Command("configure", "sbd:configure", "show or change timeouts and the watchdog", (
            Argument("show|NAME=VALUE", "", ("show", *_VALUES)),
            Argument("PART|NAME=VALUE", "", ("disk_metadata", "sysconfig", "property", *_VALUES), optional=True,
                     repeat=True)),
                "configure show [disk_metadata|sysconfig|property]\nconfigure [watchdog-timeout=S] "
                "[msgwait-timeout=S] [allocate-timeout=S] [loop-timeout=S]\n          [watchdog-device=DEVICE] "
                "[crashdump-watchdog-timeout=S]\n\nS is a number of seconds. A node that cannot reach its disks for "
                "watchdog-timeout is reset. After\nmsgwait-timeout the others count it as fenced; unless you set "
                "that, it is twice watchdog-timeout.\nstonith-timeout and the delay at the start of sbd follow from "
                "these.\nsbd is restarted on all nodes while services go on running. Nobody can be fenced through it\n"
                "meanwhile.\nwatchdog-device also takes the name of a driver. crashdump-watchdog-timeout lets a "
                "fenced node write\nits memory to disk first, which needs kdump.",
                example="configure watchdog-timeout=30", needs="disk",
                crmsh="better: services go on running, and no node is taken for fenced", changes_hosts=True),
        Command("device", "sbd:device", "add or remove a disk", (
            Argument("add|remove", "", ("add", "remove")), Argument("DEVICE", "files", repeat=True)),
                "device add|remove DEVICE…\n\nThere may be at most three disks, and never none. Of three, two must "
                "be readable. A new disk is\nchecked on every node before anything is written. One that is in use is "
                "refused, and one with data\non it is only overwritten with -F.",
                example="device add /dev/disk2", needs="disk",
                crmsh="better: does not overwrite a disk that is in use or has data on it", changes_hosts=True),
        Command("purge", "sbd:purge", "end the use of sbd on all nodes", (
            Argument("crashdump", "", ("crashdump",), optional=True),),
                "purge\npurge crashdump\n\nRemoves the fencing device from the configuration, and keeps the settings "
                "as sbd.bak\nin /etc/default or /etc/sysconfig.\n"
                "If no other fencing device is left, fencing is switched off. `purge "
                "crashdump` only ends the dumps\nof memory.", example="purge", needs="disk",
                crmsh="better: removes the fencing device as well", changes_hosts=True),
    ), help="Set up with `cluster init -s DEVICE`, or `cluster init sbd -s DEVICE` where a cluster runs.")  # fmt: skip
