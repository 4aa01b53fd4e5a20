"""The handler of `from-keepalived`, which converts keepalived.conf to cluster configuration."""

from __future__ import annotations

import glob
import re
from collections.abc import Callable
from functools import partial
from pathlib import Path

from hashell.authoring.input_files import URL_SCHEMES, read_source
from hashell.authoring.keepalived.preprocessor import MAX_SIZE, Preprocessor
from hashell.authoring.keepalived.reader import Item, read
from hashell.authoring.keepalived.translate import Translation
from hashell.shell.session import Session

_NODE_AND_FILE = re.compile(r"(\w[\w.-]*)=(.*)")


def translate(session: Session, words: list[str]) -> None:
    """Print the crm statements equivalent to the keepalived configurations `[NODE=]FILE…`."""
    sources = [(found[1], found[2]) if (found := _NODE_AND_FILE.fullmatch(word)) else ("", word) for word in words]
    nodes = [node for node, _ in sources]
    preprocessors = {node or path: Preprocessor(node, nodes, _find_includes) for node, path in sources}
    files: dict[str, list[Item]] = {}
    for node, path in sources:
        items = read(read_source(path, MAX_SIZE), "(stdin)" if path == "-" else path, preprocessors[node or path])
        files.setdefault(node or path, []).extend(items)
    translation = Translation(files, named=all(nodes))
    session.out(translation.statements().rstrip("\n"))
    session.tell(*(remark for one in preprocessors.values() for remark in one.remarks), *translation.remarks)


def _find_includes(pattern: str, parent: str) -> list[tuple[str, Callable[[], str]]]:
    """Return the path and a reader for each file that an `include` pattern in keepalived.conf matches.

    The pattern is relative to the including file. A configuration loaded from a URL may not include local files.
    """
    if parent.startswith(URL_SCHEMES):
        return []
    directory = Path(parent).parent
    paths = [directory / name for name in sorted(glob.glob(pattern, root_dir=directory))]
    return [(str(path), partial(read_source, str(path), MAX_SIZE)) for path in paths if path.is_file()]
