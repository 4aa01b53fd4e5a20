"""A tool's output, as text or as Pacemaker's `<pacemaker-result>` XML document."""

from __future__ import annotations

import argparse
import io
import os
import shlex
import stat
import sys
from collections.abc import Sequence
from contextlib import ExitStack, redirect_stdout
from pathlib import Path
from typing import Self

from lxml import etree

from hashell.agenttools.errors import EXPECTED_ERRORS, ToolError, describe_status, explain_error
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import replace_invalid_xml


class Output:
    """Takes each result in both formats, and prints the one that `--output-as` selects.

    Text is printed at once. XML is printed at the end of the `with` block, and includes the error that ended the block,
    if any. That error is then not raised, so the tool must return `code`. The file of `--output-to` is
    overwritten only at the end, because it may also be an input.
    """

    def __init__(self, tool: str, words: Sequence[str], given: argparse.Namespace) -> None:
        self.code: int = ExitCode.OK
        self.is_xml: bool = given.output_as == "xml"
        self.root = etree.Element("pacemaker-result")
        self._is_text = given.output_as == "text"
        self._command = [tool, *words]
        self._errors: list[str] = []
        self._path: str = getattr(given, "output_to", None) or "-"
        self._redirection = ExitStack()
        self._buffer = io.StringIO()

    def __enter__(self) -> Self:
        if self._path != "-":
            try:
                self._redirection.enter_context(open(self._path, "a", encoding="utf-8", opener=_open_private))
            except OSError as error:
                raise ToolError(f"cannot write {self._path}: {error.strerror}", ExitCode.ERROR) from None
            self._redirection.enter_context(redirect_stdout(self._buffer))
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> bool:
        with self._redirection:
            if self.is_xml and isinstance(error, EXPECTED_ERRORS):
                message, self.code = explain_error(error)
                self.warn(f"{self._command[0]}: {message}")
            elif error is not None:
                return False
            if self.is_xml:
                self._print_xml()
            if self._path != "-":
                Path(self._path).write_text(self._buffer.getvalue(), encoding="utf-8")
            return True

    def print(self, *lines: str) -> None:
        """Print lines of the text format."""
        if self._is_text:
            for line in lines:
                print(line)

    def warn(self, message: str) -> None:
        """Report a problem without ending the tool."""
        self._errors.append(replace_invalid_xml(message))
        if not self.is_xml:
            print(message, file=sys.stderr)

    def add(self, tag: str, /, **attributes: str) -> etree._Element:
        """Add a top-level element to the XML format, and return it."""
        return etree.SubElement(self.root, tag, attributes)

    def add_list(self, title: str, items: Sequence[str], /, **attributes: str) -> None:
        """Add a list to both formats. In XML, each item gets the given attributes."""
        self.print(*items)
        parent = self.add("list", name=title, count=str(len(items)))
        for item in items:
            add_text(parent, "item", item, **attributes)

    def add_document(self, tag: str, document: str) -> None:
        """Add an XML document to both formats. In XML, it is the text of a top-level element."""
        self.print(document.rstrip())
        if self.is_xml:
            add_document(self.root, tag, document)

    def _print_xml(self) -> None:
        from hashell.overview.crm_mon.xml_report import API_VERSION

        self.root.set("api-version", API_VERSION)
        self.root.set("request", shlex.join(self._command))
        status = self.add("status", code=str(int(self.code)), message=describe_status(self.code))
        if self._errors:
            errors = etree.SubElement(status, "errors")
            for message in self._errors:
                add_text(errors, "error", message)
        sys.stdout.write(format_xml(self.root))


def _open_private(path: str, flags: int) -> int:
    """Open an output file, and give it mode 0600 unless it is a device or pipe: a CIB contains passwords."""
    handle = os.open(path, flags, 0o600)
    try:
        if stat.S_ISREG(os.fstat(handle).st_mode):
            os.fchmod(handle, 0o600)
    except OSError:
        os.close(handle)
        raise
    return handle


def add_text(parent: etree._Element, tag: str, text: str, /, **attributes: str) -> None:
    """Add an element that holds text."""
    etree.SubElement(parent, tag, attributes).text = replace_invalid_xml(text)


def add_document(parent: etree._Element, tag: str, document: str) -> None:
    """Add an element that holds another XML document as text, unescaped if possible."""
    text = replace_invalid_xml(document)
    etree.SubElement(parent, tag).text = text if "]]>" in text else etree.CDATA(text)


def format_xml(root: etree._Element) -> str:
    """Return an indented XML document in which the text of each element is unchanged."""
    etree.indent(root)
    return etree.tostring(root, encoding="unicode") + "\n"
