"""XML input of the tools."""

from __future__ import annotations

import sys
from pathlib import Path

from lxml import etree

from hashell.agenttools.errors import ToolError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.input_limits import MAX_XML_BYTES, read_stream
from hashell.model.text.xml_format import parse_document
from hashell.system.limited_reads import read_file


def read_xml(*, file: str | None = None, text: str | None = None, code: ExitCode) -> etree._Element:
    """Parse XML from a string, a file or, if neither is given, standard input.

    Raises ToolError with the given exit code if the input is unreadable or malformed.
    """
    path = Path(file) if file is not None and file != "-" else None
    origin = "the command line" if text is not None else path or "standard input"
    try:
        if text is not None:
            return parse_document(text.strip().encode())
        return parse_document(read_file(path, MAX_XML_BYTES) if path else read_stream(sys.stdin.buffer, MAX_XML_BYTES))
    except (OSError, ValueError, etree.XMLSyntaxError) as error:
        raise ToolError(f"cannot read XML from {origin}: {error}", code) from None
