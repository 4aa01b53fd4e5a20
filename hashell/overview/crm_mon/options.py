"""The display options of `hashell monitor --once`: those of crm_mon."""

from __future__ import annotations

import argparse
from collections.abc import Callable

from hashell.status.listing.display import Display


def add_options(add: Callable[..., object]) -> None:
    """Register crm_mon's display options through `add`, the `add_argument` method of a parser or group."""

    def switch(short: str, long: str, text: str) -> None:
        add(short, long, action="store_true", help=text)

    switch("-n", "--group-by-node", "group resources by node")
    switch("-r", "--inactive", "also show inactive resources")
    switch("-f", "--failcounts", "show fail counts")
    switch("-o", "--operations", "show the operation history")
    switch("-t", "--timing-details", "show the operation history with times and results")
    switch("-c", "--tickets", "show tickets")
    switch("-A", "--show-node-attributes", "show node attributes")
    switch("-D", "--hide-headers", "hide the cluster summary")
    switch("-R", "--show-detail", "show node ids and individual clone instances")
    add("--show-description", action="store_true", help="show resource descriptions")
    switch("-b", "--brief", "show only resource counts by agent")
    add(
        "-m",
        "--fence-history",
        metavar="LEVEL",
        nargs="?",
        const="2",
        default="1",
        choices=("0", "1", "2", "3"),
        help="how much fencing history to show: 0 none, 1 failed and pending, 2 also the last successes, 3 all",
    )
    add(
        "-L",
        "--neg-locations",
        metavar="PREFIX",
        nargs="?",
        const="",
        default=None,
        help="show negative location constraints, optionally filtered by id prefix",
    )


def display_of(options: argparse.Namespace, form: str) -> Display:
    """Return the display settings for parsed options. XML and JSON always include every section."""
    everything = form in ("xml", "json")
    return Display(
        inactive=options.inactive or everything,
        pending=True,
        description=options.show_description,
        detail=options.show_detail,
        by_node=options.group_by_node,
        brief=options.brief,
        failcounts=options.failcounts or everything,
        operations=options.operations or options.timing_details or everything,
        timing=options.timing_details or everything,
        attributes=options.show_node_attributes or everything,
        tickets=options.tickets or everything,
        bans=options.neg_locations is not None or everything,
        ban_prefix=options.neg_locations or "",
        headers=not options.hide_headers,
        fencing_level=3 if everything else int(options.fence_history),
        lost=form == "json",
    )
