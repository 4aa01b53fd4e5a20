"""Checks of the built site for broken links and for resources loaded from other hosts."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from urllib.parse import SplitResult, unquote, urlsplit

from lxml import html
from lxml.html import HtmlElement

#: URLs that a browser loads automatically. `link` covers style sheets, icons and preloads.
_FETCHED = "//*[not(self::a)]/@src | //link/@href | //@srcset | //@poster | //object/@data"
_IN_STYLE = re.compile(r"url\(\s*[\"']?((?:https?:)?//[^\"')]+)|@import\s+[\"']?((?:https?:)?//[^\"';]+)")


def problems(site: Path) -> list[str]:
    """Return a "file: problem" line for each broken link or external resource in the site."""
    found = []
    for file in sorted(site.rglob("*")):
        if file.suffix == ".html":
            found += [f"{file.relative_to(site)}: {said}" for said in _of_page(file)]
        elif file.suffix in (".css", ".svg"):
            found += [f"{file.relative_to(site)}: {said}" for said in _of_style(file.read_text(encoding="utf-8"))]
    return found


def _of_page(file: Path) -> Iterator[str]:
    page = _parsed(file)
    for target in page.xpath(_FETCHED):
        if urlsplit(target).netloc:
            yield f"{target} would be fetched from another host"
    for style in page.xpath("//style/text() | //@style"):
        yield from _of_style(style)
    for link in {*page.xpath("//a/@href")}:
        if why := _broken(file, urlsplit(link)):
            yield f"{link}: {why}"


def _of_style(text: str) -> Iterator[str]:
    for match in _IN_STYLE.finditer(text):
        yield f"{match[1] or match[2]} would be fetched from another host"


def _broken(file: Path, link: SplitResult) -> str:
    """Return why a link is broken, or "" if it is valid. External links are not checked."""
    if link.scheme or link.netloc:
        return ""
    target = (file.parent / unquote(link.path)).resolve() if link.path else file
    if not target.is_file():
        return "there is no such file"
    if link.fragment and target.suffix == ".html" and unquote(link.fragment) not in _anchors(target):
        return "there is no such place on the page"
    return ""


@cache
def _parsed(file: Path) -> HtmlElement:
    return html.parse(str(file)).getroot()


@cache
def _anchors(file: Path) -> frozenset[str]:
    return frozenset(_parsed(file).xpath("//@id | //a/@name"))
