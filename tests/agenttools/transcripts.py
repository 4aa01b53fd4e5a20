"""The comparable content of a transcript, in which each `$ CALL` line is followed by its output and exit code."""

from __future__ import annotations

import re

from lxml import etree

_TIME = r"\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}"


def read_results(transcript: str) -> list[tuple[str, str]]:
    """Return each call with its result, without times, the wording of messages and the order of XML attributes."""
    results = []
    for entry in re.split(r"(?m)^\$ ", re.sub(_TIME, "TIME", transcript))[1:]:
        call, _, output = entry.partition("\n")
        results.append((call, re.sub(r"(?s)\A<.*>", _normalize_xml, output)))
    return results


def _normalize_xml(match: re.Match[str]) -> str:
    root = etree.fromstring(match[0])
    root.attrib.pop("request", "")
    for message in root.xpath("instruction | status/errors"):
        message.clear()
    return etree.canonicalize(root, strip_text=True)
