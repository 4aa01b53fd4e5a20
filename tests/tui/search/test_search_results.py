"""What the box finds, and in which order."""

from __future__ import annotations

from hashell.status.dashboard.cluster_snapshot import snapshot_of
from hashell.tui.search.search_results import action_items, board_items, match_items
from tests.status.clusters import cluster


def values(text: str, *, drawing: bool = False, able: bool = True) -> list[str]:
    cib = cluster()
    things = [*action_items(drawing, able), *board_items(snapshot_of(cib).board, cib)]
    return [value for value, _, _ in match_items(things, text)]


def test_every_thing_and_every_action_is_found() -> None:
    assert values("db")[0] == "show db"
    assert values("node2")[0] == "show node2"
    assert "show web-with-disk" in values("web runs")
    assert "open cib-bootstrap-options" in values("options") or any(v.startswith("open ") for v in values("options"))
    assert values("fence (f)")[0] == "key fence"
    assert "key review" in values("review") and "draw review" in values("review", drawing=True)
    assert "show db" in values("dummy"), "by its agent"
    assert values("no such thing at all") == []


def test_actions_of_the_view_that_one_is_in_come_first() -> None:
    assert values("")[0].startswith("key ") and values("", drawing=True)[0].startswith("draw ")


def test_nothing_that_changes_a_cluster_is_offered_to_who_only_looks() -> None:
    found = values("", able=False)
    assert "key fence" not in found and "draw review" not in found and "key history" in found
