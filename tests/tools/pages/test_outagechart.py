"""The benchmarks page's chart shows the figures that the benchmark printed."""

import pytest
from lxml import etree

from tests.benchmarks.client_outage import Outage, format_table
from tools.pages.outagechart import Bar, draw, read_bars

FAULTS = ("stall", "dropout", "power loss")
TABLE = format_table(
    {
        "hashell": dict.fromkeys(FAULTS, [Outage(seconds, 1, None) for seconds in (0.9, 0.4, 0.5)]),
        "hashell, token 150": {"power loss": [Outage(0.2, 1, None)]},
        "Pacemaker": dict.fromkeys(FAULTS, [Outage(12.0, 2, 3)]),
        "keepalived": dict.fromkeys(FAULTS, [Outage(3.0, 0, 0)]),
    }
)


def test_row_gives_each_stacks_outage_and_power_cycles():
    expected = [Bar("hashell", 0.5, 1), Bar("Pacemaker", 12.0, 2), Bar("keepalived", 3.0, 0)]
    assert read_bars(TABLE, "power loss") == expected


def test_bars_are_proportional_and_fit_the_image():
    image = etree.fromstring(draw(TABLE))
    bars = [shape for shape in image.iter("{*}rect") if shape.get("x")]
    widths = [int(bar.get("width")) for bar in bars]
    assert [12 * width / max(widths) for width in widths] == pytest.approx([0.5, 12, 3] * 3, abs=0.02)
    for start, extent in (("x", "width"), ("y", "height")):
        assert max(int(bar.get(start)) + int(bar.get(extent)) for bar in bars) <= int(image.get(extent))


def test_outage_that_did_not_end_is_labelled_as_a_lower_bound():
    stacks = ("hashell", "Pacemaker", "keepalived")
    table = format_table(
        {stack: dict.fromkeys(FAULTS, [Outage(50.0, 0, 0, stack != "keepalived")]) for stack in stacks}
    )
    labels = [text for text in etree.fromstring(draw(table)).itertext() if "50.00" in text]
    assert labels == ["50.00 s", "50.00 s", "over 50.00 s"] * 3


def test_table_without_a_fault_is_rejected():
    with pytest.raises(ValueError, match="stall"):
        draw(TABLE.replace("stall", "pause"))
