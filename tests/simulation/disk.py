"""The disk that holds a simulated node's CIB. It can be slow, full or broken, and it survives a power loss."""

from __future__ import annotations

from dataclasses import dataclass, field

from lxml import etree

FULL, BROKEN = "No space left on device", "Input/output error"
_USUAL_SECONDS = 0.005


@dataclass
class Disk:
    document: etree._Element | None = None
    is_provisional: bool = False
    discarded: list[etree._Element] = field(default_factory=list)
    seconds: float = _USUAL_SECONDS  #: duration of one write
    error: str = ""  #: why writes fail

    def repair(self) -> None:
        self.seconds, self.error = _USUAL_SECONDS, ""
