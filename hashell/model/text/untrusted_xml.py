"""Parsing of untrusted XML within resource limits.

Pacemaker's messages are UTF-8, have no DTD and have few attributes per element. Other input is rejected at a cost
proportional to its length. The limits allow for the status of 2,000 resources on 16 nodes: 37 MB of text with a
compression ratio of 54, 260,000 tags and 1.5 million attributes.
"""

from __future__ import annotations

from lxml import etree

from hashell.lightclass import dataclass

MIB = 1024 * 1024


class UntrustedXmlError(ValueError):
    """The XML was rejected because it exceeds a limit or has a DTD."""


@dataclass(frozen=True)
class TextLimits:
    size: int  #: bytes of text
    unpacked: int  # decompressed size in bytes that is always allowed
    expansion: int  # maximum compression ratio above that size
    tags: int
    attributes: int  #: in the whole text
    of_one: int = 200  # attributes per element; lookup time is linear in their number
    deep: bool = False  # allow more than 256 levels, and values of more than 10 MB


# Limits for unprivileged clients.
UNPRIVILEGED_XML_LIMITS = TextLimits(
    size=32 * MIB, unpacked=MIB // 8, expansion=200, tags=300_000, attributes=1_500_000
)
# Limits for privileged clients and peers.
PRIVILEGED_XML_LIMITS = TextLimits(
    size=256 * MIB, unpacked=4 * MIB, expansion=400, tags=4_000_000, attributes=20_000_000, of_one=2000, deep=True
)

# Number of `=` characters allowed in a tag, including values, per permitted attribute.
_SIGNS = 10


def check_unpacked(size: int, packed: int, limits: TextLimits) -> None:
    """Raise UntrustedXmlError if compressed XML declares an excessive size or compression ratio.

    Call it before decompressing.
    """
    if size > limits.size:
        raise UntrustedXmlError(f"XML of {size} bytes exceeds the limit of {limits.size}")
    if size > limits.unpacked and size > packed * limits.expansion:
        raise UntrustedXmlError(f"compression ratio too high: {packed} bytes would expand to {size}")


def parse_untrusted(data: bytes, limits: TextLimits) -> etree._Element:
    """Parse untrusted XML within size limits. Raises UntrustedXmlError or lxml.etree.XMLSyntaxError."""
    if len(data) > limits.size:
        raise UntrustedXmlError(f"XML of {len(data)} bytes exceeds the limit of {limits.size}")
    # This also rejects these strings inside comments, which is acceptable.
    if b"<!DOCTYPE" in data or b"<!ENTITY" in data:
        raise UntrustedXmlError("the XML has a document type declaration")
    for what, sign, most in (("tags", b"<", limits.tags), ("attributes", b"=", limits.attributes)):
        if len(data) > most and data.count(sign) > most:
            raise UntrustedXmlError(f"the XML has more than {most} {what}")
    long = [tag for tag in data.split(b"<") if len(tag) >= limits.of_one * len('a=""')]
    if any(tag.count(b"=") > limits.of_one * _SIGNS for tag in long):
        raise UntrustedXmlError(f"an element has more than {limits.of_one} attributes")
    parser = etree.XMLParser(
        encoding="utf-8",
        remove_blank_text=True,
        resolve_entities=False,
        no_network=True,
        remove_pis=True,
        huge_tree=limits.deep,
    )
    element = etree.fromstring(data, parser)
    if long and element.xpath(f"boolean(//*[@*[{limits.of_one + 1}]])"):
        raise UntrustedXmlError(f"an element has more than {limits.of_one} attributes")
    return element
