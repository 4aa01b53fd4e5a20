"""CIB XML as text, byte for byte as Pacemaker writes it: digests and wire messages depend on the exact form.

The compact form has no white space between elements, attributes in document order, empty elements as `<a/>`
(docs/protocols/daemons.md 1.3).
"""

from __future__ import annotations

import re
from collections.abc import Callable
from copy import deepcopy
from io import BytesIO, StringIO

from lxml import etree

_Writer = Callable[[str], object]
_ATTRIBUTE = re.compile(r'[<>&"\x01-\x1f\x7f]')
_TEXT = re.compile(r"[<>&\x01-\x08\x0b-\x1f\x7f]")
_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
_NAMED = {"<": "&lt;", ">": "&gt;", "&": "&amp;", '"': "&quot;"}


def _escape(match: re.Match[str]) -> str:
    char = match.group()
    return _NAMED.get(char) or f"&#x{ord(char):02X};"


def escape_attribute(value: str) -> str:
    """Escape a value for a double-quoted XML attribute."""
    return _ATTRIBUTE.sub(_escape, value)


def replace_invalid_xml(text: str) -> str:
    """Replace characters that XML cannot store with U+FFFD, as needed for arbitrary agent output."""
    return _NOT_XML.sub("\ufffd", text)


def xpath_literal(text: str) -> str:
    """Quote text as an XPath string expression, even if it contains both kinds of quotes."""
    if "'" not in text:
        return f"'{text}'"
    if '"' not in text:
        return f'"{text}"'
    return "concat(" + ', "\'", '.join(f"'{part}'" for part in text.split("'")) + ")"


def canonical(element: etree._Element) -> bytes:
    """Return an element's canonical XML (C14N), which is independent of attribute order and tail text.

    A copy is serialized, because lxml temporarily reparents the children for C14N. That crashes the process if another
    thread is serializing the same document.
    """
    return etree.tostring(deepcopy(element), method="c14n")


_HAS_TEXT = etree.XPath("boolean(.//text())")


def _serialize_with_libxml2(element: etree._Element, indented: bool = False) -> str | None:
    """Serialize with libxml2, which is ten times faster. Return None if the output could differ from Pacemaker's."""
    text = etree.tostring(element, encoding="unicode", with_tail=False, pretty_print=indented)
    other = "&#" in text or "\x7f" in text or "<?" in text or "xmlns" in text or _HAS_TEXT(element)
    return None if other else text


def compact(element: etree._Element, omit: frozenset[str] = frozenset()) -> str:
    """Serialize an element without white space, leaving out the attributes in `omit` throughout the tree."""
    text = _serialize_with_libxml2(element)
    if text is not None:
        if not omit:
            return text
        names = "|".join(sorted(re.escape(name) for name in omit))
        # A quote followed by one of these may be the end of a value that looks like the beginning of another.
        if not re.search(f' (?:{names})="[ />]', text):
            return re.sub(f' (?:{names})="[^"]*"', "", text)
    out = StringIO()
    _write(element, out.write, omit)
    return out.getvalue()


def _write(element: etree._Element, write: _Writer, omit: frozenset[str], level: int | None = None) -> None:
    """Serialize an XML element recursively, passing the text to the `write` callback.

    `level` is the indentation depth, or None for output without white space.
    """
    lead, end, below = ("", "", None) if level is None else ("  " * level, "\n", level + 1)
    if not isinstance(element.tag, str):
        if isinstance(element, etree._Comment):
            write(f"{lead}<!--{element.text}-->{end}")
        return
    write(f"{lead}<{element.tag}")
    for name, value in element.items():
        if name not in omit:
            write(f' {str(name)}="{_ATTRIBUTE.sub(_escape, str(value))}"')
    text = element.text if element.text and not element.text.isspace() else None
    if text is None and not len(element):
        write(f"/>{end}")
        return
    write(">")
    if text is not None:
        write(_TEXT.sub(_escape, text))
    if len(element):
        write(end)
        for child in element:
            _write(child, write, omit, below)
        write(lead)
    write(f"</{element.tag}>{end}")


def pretty(element: etree._Element, level: int = 0) -> str:
    """Serialize as in CIB files and `cibadmin -Q`: one element per line, two-space indents, trailing newline."""
    text = _serialize_with_libxml2(element, indented=True) if not level else None
    if text is not None:
        return text
    out = StringIO()
    _write(element, out.write, frozenset(), level)
    return out.getvalue()


def decompress_cib(data: bytes) -> bytes:
    """Decompress a CIB file's content if it is bzip2. Raises OSError or ValueError if it is corrupt."""
    if not data.startswith(b"BZh"):
        return data
    import bz2  # few files are compressed

    from hashell.model.text.input_limits import MAX_XML_BYTES, read_stream

    try:
        return read_stream(bz2.BZ2File(BytesIO(data)), MAX_XML_BYTES)
    except EOFError as error:
        raise ValueError(str(error)) from None


def parse_document(data: bytes) -> etree._Element:
    """Parse the XML that a user supplied, which may be compressed, within the limits on input.

    Raises OSError (InputTooLarge), ValueError or lxml.etree.XMLSyntaxError.
    """
    from hashell.model.text.input_limits import MAX_ELEMENT_ATTRIBUTES, MAX_XML_LEVELS, InputTooLarge, check_markup

    data = decompress_cib(data)
    check_markup(data)
    root = parse(data)
    # The margin is for a message around a CIB. The validation of the CIB enforces the exact limit.
    if root.xpath(f"boolean({'*/' * (MAX_XML_LEVELS + 5)}*)"):
        raise InputTooLarge(f"{MAX_XML_LEVELS} levels of nested elements")
    if root.xpath(f"boolean(descendant-or-self::*/@*[{MAX_ELEMENT_ATTRIBUTES + 1}])"):  # lookups are linear in them
        raise InputTooLarge(f"{MAX_ELEMENT_ATTRIBUTES:,} attributes of an element")
    return root


def parse(data: str | bytes) -> etree._Element:
    """Parse one document, with no network, no entities and white space between elements dropped.

    Raises lxml.etree.XMLSyntaxError when the text is not well-formed.
    """
    parser = etree.XMLParser(
        remove_blank_text=True,
        resolve_entities=False,
        no_network=True,
        huge_tree=True,
        remove_pis=True,
        collect_ids=False,  # XML ids require a DTD
    )
    return etree.fromstring(data.encode() if isinstance(data, str) else data, parser)
