"""The fence_sbd resources in the CIB, and the cluster properties that they need."""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.deploy.local_cluster import LocalCluster, cluster_property
from hashell.deploy.progress_events import ProgressCallback, warn
from hashell.deploy.sbd.settings import RACE_SECONDS, Timeouts, stonith_timeout
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit import nvpairs, objects
from hashell.grammar.edit.renamed_options import find_option_pairs
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import detach
from hashell.model.query import CibQuery
from hashell.model.query.fencing import WATCHDOG_DEVICE, find_fence_primitives, has_fencing_method
from hashell.model.values.durations import interval_ms
from hashell.stack.stonithd.topology import MAX_LEVEL, LevelKey, read_level

_AGENT = "fence_sbd"
_DEVICE_ID = "stonith-sbd"
_DELAY = "pcmk_delay_max"
_TIMEOUT = "stonith-timeout"
_CRASHDUMP = "crashdump"
_LEVELS = "fencing-topology/fencing-level"


def fencing_devices(cib: etree._Element) -> list[etree._Element]:
    """Return the fence_sbd primitives."""
    query = CibQuery(cib)
    return [each for each in find_fence_primitives(query) if query.agent(each).type == _AGENT]


def devices_without_target_role(running: LocalCluster) -> list[str]:
    """Return the IDs of the fence_sbd devices that have no explicit target-role."""
    devices = fencing_devices(running.ask(lambda cluster: cluster.cib()))
    return [each.get("id", "") for each in devices if nvpairs.find_pair(each, "meta_attributes", "target-role") is None]


def hold(running: LocalCluster, names: Sequence[str]) -> None:
    """Stop the named fence_sbd devices while sbd is being reconfigured.

    While sbd is down, these devices would report a node as fenced although it keeps running.
    """

    def work(cib: Cib) -> None:
        for name in names:
            nvpairs.set_parameter(cib, name, "target-role", "Stopped", tag="meta_attributes")

    if names:
        running.ask(lambda cluster: cluster.change(work))


def release(running: LocalCluster, held: Sequence[str]) -> None:
    def work(cib: Cib) -> None:
        for name in held:
            if nvpairs.find_pair(cib.resource(name), "meta_attributes", "target-role") is not None:  # set by `hold`
                nvpairs.delete_parameter(cib, name, "target-role", tag="meta_attributes", keep=False)

    if held:
        running.ask(lambda cluster: cluster.change(work))


def configure(running: LocalCluster, disks: Sequence[str], timeouts: Timeouts, ring: int, race: int) -> None:
    """Create or update the fence_sbd resource for the given disks, and raise stonith-timeout if necessary.

    `ring` is the number of seconds that Corosync needs to drop a lost node from the membership. `race` is the device's
    pcmk_delay_max in seconds, the random delay that keeps two nodes from fencing each other at once.
    """
    devices = ",".join(disks)
    existing = [e.get("id", "") for e in fencing_devices(running.ask(lambda cluster: cluster.cib()))]

    def work(cib: Cib) -> None:
        for name in existing:
            nvpairs.set_parameter(cib, name, "devices", devices)
            _set_race(cib, name, race)

    # The levels precede a new device, so that repeating an interrupted command cannot leave them out.
    running.ask(lambda cluster: cluster.change(work if existing else add_levels))
    needed = stonith_timeout(timeouts, ring + race)
    given = cluster_property(running, _TIMEOUT)
    lines = "" if given and interval_ms(given) >= 1000 * needed else f"property {_TIMEOUT}={needed}s\n"
    if not existing:
        late = f" {_DELAY}={race}s" if race else ""
        lines += (
            f'primitive {_DEVICE_ID} stonith:{_AGENT} params devices="{devices}"{late} '
            "op monitor interval=3600s timeout=60s\n"
        )
    if lines:
        running.configure(lines)


def apply(cib: Cib, disks: Sequence[str], timeouts: Timeouts, ring: int, race: int) -> None:
    """Give a CIB in memory the timeouts and the device that `configure` commits, and enable fencing."""
    if not fencing_devices(cib.root):
        add_levels(cib)
        etree.SubElement(cib.section("resources"), "primitive", {"id": _DEVICE_ID, "class": "stonith", "type": _AGENT})
    for name in [each.get("id", "") for each in fencing_devices(cib.root)]:
        nvpairs.set_parameter(cib, name, "devices", ",".join(disks))
        _set_race(cib, name, race)
    needed = stonith_timeout(timeouts, ring + race)
    if interval_ms(cib.query.options().get(_TIMEOUT)) < 1000 * needed:
        nvpairs.set_option(cib, _TIMEOUT, f"{needed}s")
    nvpairs.set_option(cib, "stonith-enabled", "true")


def add_levels(cib: Cib) -> None:
    """Make the new SBD device the last level of each target that has levels, but keep `watchdog` behind it.

    The fencer uses no other device for such a target. Raises HashellError if a target has no free level.
    """
    targets: dict[LevelKey, dict[int, list[etree._Element]]] = {}
    for element in cib.configuration.iterfind(_LEVELS):
        if (level := read_level(element)) and not cib.remote_node(element.get("target", "")):
            targets.setdefault(level[0], {}).setdefault(level[1], []).append(element)
    for target, by_index in targets.items():
        levels = [by_index[index] for index in sorted(by_index)]
        devices = [{name for element in level for name in _list_devices(element)} for level in levels]
        if any(_DEVICE_ID in names for names in devices):
            continue
        if len(levels) >= MAX_LEVEL:
            message = f"cannot add {_DEVICE_ID} to the fencing levels of {target.value}: all {MAX_LEVEL} are in use"
            raise failed(message, "remove one: configure edit fencing_topology", reason="invalid-value")
        place = next((n for n, names in enumerate(devices) if WATCHDOG_DEVICE in names), len(levels))
        new = deepcopy(levels[0][0])
        new.attrib.update({"id": cib.ids().new(f"fencing-{_DEVICE_ID}"), "devices": _DEVICE_ID})
        if place:
            levels[place - 1][-1].addnext(new)
        else:
            levels[0][0].addprevious(new)
        levels.insert(place, [new])
        for index, same in enumerate(levels, 1):
            for element in same:
                element.set("index", str(index))


def _list_devices(level: etree._Element) -> set[str]:
    return {name.strip() for name in level.get("devices", "").split(",")}


def _set_race(cib: Cib, name: str, race: int) -> None:
    """Set or remove a fence device's pcmk_delay_max, which keeps two nodes from fencing each other at once.

    `race` is the delay in seconds, or 0 to remove it. A custom value that an administrator has set is left unchanged.
    """
    pair = nvpairs.find_pair(cib.resource(name), "instance_attributes", _DELAY)
    if race and _DELAY not in cib.query.parameters(cib.resource(name)):
        nvpairs.set_parameter(cib, name, _DELAY, f"{race}s")
    elif not race and pair is not None and pair.get("value") == f"{RACE_SECONDS}s":
        nvpairs.delete_parameter(cib, name, _DELAY)


def remove_devices(cib: Cib) -> None:
    """Delete the fencing devices that use sbd, and their own levels.

    Fencing is disabled if no other device or watchdog fencing remains, because otherwise no resource would start.
    """
    config = Configuration(cib.root)
    names = [e.get("id", "") for e in fencing_devices(config.configuration)]
    if not names:
        return
    for level in config.configuration.findall(_LEVELS):
        if _list_devices(level) <= set(names):
            detach(level)
    objects.delete(config, names)
    for pair in find_option_pairs(config.root, _TIMEOUT):
        detach(pair)
    if not has_fencing_method(config.query):
        nvpairs.set_option(config, "stonith-enabled", "false")
    cib.root = config.root


def delete_devices(progress: ProgressCallback, running: LocalCluster) -> None:
    """Commit `remove_devices`, and warn if that disables fencing."""
    if not fencing_devices(running.ask(lambda cluster: cluster.cib())):
        return
    _, after = running.ask(lambda cluster: cluster.change(remove_devices))
    if not has_fencing_method(after.query):
        warn(
            progress,
            "no fencing device is left, and fencing is off: resources may run twice in a split brain",
            "add a fencing device, then enable fencing: configure property stonith-enabled=true",
        )


def set_crashdump(running: LocalCluster, *, wanted: bool) -> None:
    """Set or remove the `crashdump` parameter on all fence_sbd devices."""

    def work(cib: Cib) -> None:
        for name in [found.get("id", "") for found in fencing_devices(cib.root)]:
            if wanted:
                nvpairs.set_parameter(cib, name, _CRASHDUMP, "1")
            elif nvpairs.find_pair(cib.resource(name), "instance_attributes", _CRASHDUMP) is not None:
                nvpairs.delete_parameter(cib, name, _CRASHDUMP)

    running.ask(lambda cluster: cluster.change(work))
