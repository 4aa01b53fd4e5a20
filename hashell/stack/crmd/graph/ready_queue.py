"""A priority queue that finds the next transition graph synapse to run without scanning all ready ones.

Most ready synapses wait because their nodes are at the limit of parallel jobs. Synapses subject to the same limits
share a sub-queue (lane), which is skipped entirely if its first entry cannot run.
"""

from __future__ import annotations

from collections.abc import Iterator
from heapq import heapify, heappop, heappush

Lane = tuple[tuple[str, ...], ...]


class ReadyQueue:
    """A priority queue of the transition graph synapses whose prerequisites are complete.

    Synapses that count against the same nodes' job limits share a sub-queue, called a lane. If one is throttled, the
    rest of its lane can be skipped.
    """

    def __init__(self) -> None:
        self._lanes: dict[Lane, list[int]] = {}
        self._heads: list[tuple[int, Lane]] = []  # entries still ahead of the current walk
        self._here: tuple[int, Lane] = (-1, ())
        self._missed: list[tuple[int, Lane]] = []  # added after the walk had passed their index

    def add(self, place: int, lane: Lane) -> None:
        """Queue a synapse that is ready to run, given its index `place` in the transition graph.

        A loop that is iterating over the queue picks up the new synapse, unless the loop has already passed that index.
        """
        if place < self._here[0]:
            self._missed.append((place, lane))
        else:
            heappush(self._lanes.setdefault(lane, []), place)
            heappush(self._heads, (place, lane))

    def walk(self) -> Iterator[int]:
        """Yield the indexes of the runnable transition graph synapses in ascending order.

        The caller must call `take()` for each synapse that it runs. If it does not take a synapse, the iteration skips
        all later synapses that are subject to the same job limits.
        """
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
        """Remove the current synapse from the queue of ready synapses.

        Call this only while iterating over the queue.
        """
        _, lane = self._here
        places = self._lanes[lane]
        heappop(places)
        if places:
            heappush(self._heads, (places[0], lane))
        else:
            del self._lanes[lane]
