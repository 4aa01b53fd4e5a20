"""Handler of `from-keepalived`: statements for a cluster that takes over from keepalived."""

from __future__ import annotations

import glob
import re
import sys
from pathlib import Path

from hashell.authoring.examples import readable_path
from hashell.authoring.keepalived.preprocessor import MAX_SIZE, Preprocessor, input_error
from hashell.authoring.keepalived.reader import Item, read
from hashell.authoring.keepalived.translate import Translation
from hashell.client.diagnostics import UnreadableFile
from hashell.model.decoding import decode_text
from hashell.model.diagnostics import HashellError, Place
from hashell.shell.commands.loading import read_source
from hashell.shell.session import Session

_URL_SCHEMES = ("http://", "https://", "file://")
_NODE_AND_FILE = re.compile(r"(\w[\w.-]*)=(.*)")


def translate(session: Session, words: list[str]) -> None:
    """`from-keepalived [NODE=]FILE…`"""
    sources = [(found[1], found[2]) if (found := _NODE_AND_FILE.fullmatch(word)) else ("", word) for word in words]
    nodes = [node for node, _ in sources]
    preprocessors = {node or path: Preprocessor(node, nodes, _read_includes) for node, path in sources}
    files: dict[str, list[Item]] = {}
    for node, path in sources:
        items = read(_read_text(path), "(stdin)" if path == "-" else path, preprocessors[node or path])
        files.setdefault(node or path, []).extend(items)
    translation = Translation(files, named=all(nodes))
    session.out(translation.statements().rstrip("\n"))
    session.tell(*(remark for one in preprocessors.values() for remark in one.remarks), *translation.remarks)


def _read_includes(pattern: str, parent: str) -> list[tuple[str, str]]:
    """Read the files that match a pattern relative to `parent`. A download may not include local files."""
    if parent.startswith(_URL_SCHEMES):
        return []
    directory = Path(parent).parent
    paths = [directory / name for name in sorted(glob.glob(pattern, root_dir=directory))]
    return [(str(path), _read_text(str(path))) for path in paths if path.is_file()]


def _read_text(path: str) -> str:
    """Read and decode a file, a URL or `-`. Raises HashellError."""
    if path.startswith(_URL_SCHEMES):
        return decode_text(read_source(path).encode())
    try:
        if path == "-":
            data = sys.stdin.buffer.read(MAX_SIZE + 1)
        else:
            with readable_path(path).open("rb") as stream:
                data = stream.read(MAX_SIZE + 1)
    except (OSError, ValueError) as error:
        raise HashellError(UnreadableFile(path=path, reason=getattr(error, "strerror", None) or str(error))) from None
    if len(data) > MAX_SIZE:
        raise input_error(
            Place(file=path), f"the file is over {MAX_SIZE >> 20} MiB", "check that it is a keepalived.conf"
        )
    return decode_text(data)
