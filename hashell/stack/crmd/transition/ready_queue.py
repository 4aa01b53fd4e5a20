"""Whose turn is next among the synapses that are ready, at a price that does not grow with their number.

Most of them wait because the nodes that they burden have enough to do. Those that wait for the same stand in one lane,
so that a refusal of the first speaks for all.
"""

from __future__ import annotations

from collections.abc import Iterator
from heapq import heapify, heappop, heappush

Lane = tuple[tuple[str, ...], ...]


class ReadyQueue:
    """Places in the order of a graph, each in its lane."""

    def __init__(self) -> None:
        self._lanes: dict[Lane, list[int]] = {}
        self._heads: list[tuple[int, Lane]] = []  #: what the present walk has before it
        self._here: tuple[int, Lane] = (-1, ())
        self._missed: list[tuple[int, Lane]] = []  #: came when the walk had passed their place

    def add(self, place: int, lane: Lane) -> None:
        """This one is ready. A walk that has not come to its place yet will find it there."""
        if place < self._here[0]:
            self._missed.append((place, lane))
        else:
            heappush(self._lanes.setdefault(lane, []), place)
            heappush(self._heads, (place, lane))

    def walk(self) -> Iterator[int]:
        """Every place in order. Whoever does not `take()` the one just given has the rest of its lane left out."""
        for place, lane in self._missed:
            heappush(self._lanes.setdefault(lane, []), place)
        self._missed = []
        self._here = (-1, ())
        self._heads = [(places[0], lane) for lane, places in self._lanes.items()]
        heapify(self._heads)
        while self._heads:
            head = heappop(self._heads)
            place, lane = head
            if head != self._here and lane in self._lanes and self._lanes[lane][0] == place:
                self._here = head
                yield place

    def take(self) -> None:
        """Remove the place that the walk is at."""
        _, lane = self._here
        places = self._lanes[lane]
        heappop(places)
        if places:
            heappush(self._heads, (places[0], lane))
        else:
            del self._lanes[lane]
