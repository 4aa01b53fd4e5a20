"""The fencing page: each node's fence devices, their order and their test results."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import ClassVar

from lxml import etree
from textual import on
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical
from textual.message import Message
from textual.screen import Screen
from textual.widgets import Static

from hashell.client.fencing.device_check import FenceTest
from hashell.client.fencing.devices import (
    FenceDevice,
    NodeFencing,
    fencing_of_nodes,
    find_nodes_with_failed_fencing,
    latest_device_result,
)
from hashell.client.fencing.gaps import FencingGap, find_fencing_gaps
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_devices, is_fencing_enabled
from hashell.model.values.dates import format_local_time
from hashell.prediction.impact import format_name_list
from hashell.status.dashboard.problem import abbreviate_names
from hashell.tui.cluster_view import ClusterView
from hashell.tui.panes.header import Heading
from hashell.tui.themes import palette
from hashell.tui.widgets.grid import Grid, Row
from hashell.tui.widgets.key_hints import KeyHints

# Tests a device (first argument) for a node (second).
DeviceTester = Callable[[str, str], Awaitable[FenceTest]]

_COLUMNS = ("Node", "Device", "Agent", "Tried", "Last test")
_KEYS = "t Test (status only)  * Test all  a Add a device  Enter Edit  Esc Back"


class FencingPage(Vertical):
    """A page that lists each node's fence devices, with one table row per node and device.

    `cib` combines the uncommitted configuration with the cluster's current status. `ask` is the callback that tests a
    fence device. It is None if no cluster is running.
    """

    DEFAULT_CSS = """
    FencingPage { height: 1fr; }
    FencingPage > #fencing-said { height: auto; max-height: 6; padding: 0 1; }
    """
    BINDINGS = [
        Binding("t", "test", "Test"),
        Binding("asterisk", "test_all", "Test all"),
        Binding("a", "add", "Add"),
        Binding("o", "switch_on", "Switch on"),
        Binding("enter", "open", "Open"),
    ]

    class Wanted(Message):
        """Posted when the user wants to add a fence device for a node."""

        def __init__(self, node: str) -> None:
            super().__init__()
            self.node = node

    class Chosen(Message):
        """Posted when the user opens a fence device for editing."""

        def __init__(self, subject: str) -> None:
            super().__init__()
            self.subject = subject

    class SwitchedOn(Message):
        """Posted when the user enables fencing."""

    def __init__(self, cib: etree._Element, ask: DeviceTester | None = None) -> None:
        super().__init__()
        self._cib, self._ask = cib, ask
        self._found: list[NodeFencing] = []
        self._stopped: set[str] = set()
        self._lacks: dict[str, FencingGap] = {}
        self._listed: list[NodeFencing] = []  # includes stopped devices
        self._tests: dict[tuple[str, str], FenceTest | None] = {}  # None while a test is running

    def compose(self) -> ComposeResult:
        yield Static(id="fencing-said", markup=False)
        yield Grid("fencing-devices", _COLUMNS, empty="no nodes")
        yield KeyHints(_KEYS)

    def on_mount(self) -> None:
        self.grid.restyle(palette(self.app.current_theme))
        self.show(self._cib)

    @property
    def grid(self) -> Grid:
        return self.query_one(Grid)

    def show(self, cib: etree._Element) -> None:
        """Redraw the table of fence devices from a new CIB."""
        self._cib, self._found, self._lacks = cib, fencing_of_nodes(cib), find_fencing_gaps(cib)
        self._listed = fencing_of_nodes(cib, switched_off=True)
        self._stopped = {device.id for device in find_fence_devices(CibQuery(cib)) if device.stopped}
        self._draw()

    # -- drawing ------------------------------------------------------------------------------------------------

    def _draw(self) -> None:
        self.grid.show([row for node in self._listed for row in self._rows(node)])
        said = summarize_fencing(self._cib, self._found, self._lacks)
        if not is_fencing_enabled(CibQuery(self._cib)):
            said += f" {_enable_fencing_hint(self._found)}"
        self.query_one("#fencing-said", Static).update(said)

    def _rows(self, node: NodeFencing) -> list[Row]:
        if not node.devices:
            said = (f"fenced by stopping {node.inside}", "dim") if node.inside else ("NO DEVICE", "bad")
            if node.watchdog:
                said = ("watchdog fencing", "dim")
            cells = ((node.node, "head"), said, ("", ""), ("", ""), ("", ""))
            return [Row(node.node, cells, "node", "", node.node)]
        return [self._row(node, device, number) for number, device in enumerate(node.devices)]

    def _row(self, node: NodeFencing, device: FenceDevice, number: int) -> Row:
        tried = f"level {device.level}" if device.level else "then" if number else ""
        fault = self._fault(node.node, device)
        agent = device.agent if device.named else f"{device.agent}, if it knows the node"
        # The monitor result of an unusable device is irrelevant.
        unsaid = fault and (device.id, node.node) not in self._tests
        cells = (
            (node.node if number == 0 else "", "head"),
            (device.id, "bad" if fault else ""),
            (fault, "bad") if fault else (agent, "dim"),
            (tried, ""),
            ("", "") if unsaid else self._result(device.id, node.node),
        )
        return Row(f"{node.node}/{device.id}/{device.level}", cells, "resource", device.id, node.node)

    def _fault(self, node: str, device: FenceDevice) -> str:
        """Return why the device cannot fence the node, or "" if it can."""
        if device.id in self._stopped:
            return "STOPPED: cannot fence"
        if self._lacks.get(node) == FencingGap(device.id, barred=True):
            return "NO OTHER NODE may use it"
        if device.missing and device.agent:
            return "does not cover this node"
        return "there is no such device" if device.missing else ""

    def _result(self, device: str, node: str) -> tuple[str, str]:
        """Return (text, style) for a fence device's latest test result or, if untested, its monitor result."""
        if (device, node) in self._tests:
            test = self._tests[device, node]
            return ("testing …", "mark") if test is None else (test.text, "ok" if test.good else "bad")
        known = latest_device_result(self._cib, device)
        if known is None:
            return "never", "warn"
        return (
            f"{'monitor good' if known.good else 'FAILED'} since {format_local_time(known.since)}",
            "ok" if known.good else "bad",
        )

    # -- actions ------------------------------------------------------------------------------------------------

    def action_test(self) -> None:
        """Test the fence device in the selected row for that row's node."""
        row = self.grid.row
        if row is not None and row.subject:
            self._test([(row.subject, row.node)])

    def action_test_all(self) -> None:
        self._test([(device.id, node.node) for node in self._found for device in node.devices if not device.missing])

    def _test(self, wanted: list[tuple[str, str]]) -> None:
        if self._ask is None:
            self.notify("testing a fence device requires a running cluster", severity="warning")
            return
        new = [one for one in wanted if self._tests.get(one, True) is not None]
        self._tests |= dict.fromkeys(new)
        self._draw()
        if new:
            self.run_worker(self._run_tests(self._ask, new))

    async def _run_tests(self, ask: DeviceTester, wanted: list[tuple[str, str]]) -> None:
        """Test each (fence device, node) pair in turn, because many fence devices accept only one connection."""
        for device, node in wanted:
            try:
                self._tests[device, node] = await ask(device, node)
            except (HashellError, TimeoutError) as error:
                self._tests[device, node] = FenceTest(device, node, False, str(error) or "no answer")
            except asyncio.CancelledError:
                self._tests.pop((device, node), None)
                raise
            self._draw()

    def action_add(self) -> None:
        row = self.grid.row
        self.post_message(self.Wanted(row.node if row is not None else ""))

    def action_switch_on(self) -> None:
        if is_fencing_enabled(CibQuery(self._cib)):
            self.notify("fencing is already enabled")
        else:
            self.post_message(self.SwitchedOn())

    def action_open(self) -> None:
        row = self.grid.row
        if row is not None and row.subject:
            self.post_message(self.Chosen(row.subject))

    def on_grid_chosen(self, event: Grid.Chosen) -> None:
        event.stop()
        self.action_open()


def _enable_fencing_hint(found: Sequence[NodeFencing]) -> str:
    """Return instructions for enabling fencing."""
    if bare := [node.node for node in found if not node.is_safe]:
        return f"No device covers {format_name_list(bare)}: `a` adds one. Then `o` enables fencing in the draft."
    return "`o` enables fencing in the draft."


def summarize_fencing(cib: etree._Element, found: Sequence[NodeFencing], lacking: Mapping[str, FencingGap]) -> str:
    """Summarize whether every node can be fenced, with causes and remedies if not."""
    if not is_fencing_enabled(CibQuery(cib)):
        return (
            "Fencing is disabled (option stonith-enabled): no device is used, and a lost node may keep running its "
            "services."
        )
    without = "To run without fencing, set stonith-enabled=false in the cluster options and review it (^S)."
    if not found:
        where = "No nodes are configured yet: press Esc, then `a` to add them."
        return f"{where} Each needs a fence device, such as a power switch: `a` adds one here. {without}"
    bare = [node.node for node in found if not node.is_safe or node.node in lacking]
    doubt = _failed_device_warning(find_nodes_with_failed_fencing(cib))
    if not bare:
        return doubt or "Every node has a fencing method."
    names = abbreviate_names(bare, 6, ", ")
    told = [f"Nothing fences {names}: services of a lost node cannot start elsewhere until it is fenced."]
    reasons = dict.fromkeys(lacking.get(node, FencingGap()) for node in bare)
    if stopped := [gap.device for gap in reasons if gap.device and not gap.barred]:
        told.append(f"Stopped: {', '.join(stopped)}. Key S in the main view starts a device.")
    if barred := [gap.device for gap in reasons if gap.barred]:
        told.append(f"No other online node may use {', '.join(barred)}: check the location constraints.")
    told += [f"Cause: {gap}." for gap in reasons if gap.cause]
    if FencingGap() in reasons:
        told.append("`a` adds a device.")
        told += [without] * (len(bare) == len(found) and len(reasons) == 1)
    return " ".join([*told, doubt]).rstrip()


def _failed_device_warning(failed: Mapping[str, str]) -> str:
    """Return a warning about nodes that depend on a failed device, or "". `failed` maps nodes to devices."""
    devices = [*dict.fromkeys(failed.values())]
    return (
        f"Fencing of {format_name_list([*failed])} is in doubt: {format_name_list(devices)} failed." if failed else ""
    )


class FencingScreen(Screen[FencingPage.Chosen | FencingPage.Wanted | FencingPage.SwitchedOn | None]):
    """The fencing screen. Its result is a request to edit or add a device or to enable fencing, or None."""

    BINDINGS: ClassVar = [Binding("escape,q,F", "dismiss", "Back")]

    def __init__(self, view: ClusterView, cib: etree._Element, ask: DeviceTester | None) -> None:
        super().__init__()
        self._view, self._cib, self._ask = view, cib, ask

    def compose(self) -> ComposeResult:
        yield Heading(self._view, "Fence devices by node")
        yield FencingPage(self._cib, self._ask)

    def show(self, cib: etree._Element) -> None:
        """Redraw the fencing screen from `cib`, after the edited configuration or the cluster status changed."""
        self._cib = cib
        for page in self.query(FencingPage):
            page.show(cib)

    @on(FencingPage.Chosen)
    @on(FencingPage.Wanted)
    @on(FencingPage.SwitchedOn)
    def _return_request(self, event: FencingPage.Chosen | FencingPage.Wanted | FencingPage.SwitchedOn) -> None:
        self.dismiss(event)
