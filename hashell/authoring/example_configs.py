"""Lookup of the example configurations bundled with hashell.

They ship inside the package. The documentation calls them `examples/NAME.crm`, after a link in the source tree, so that
path resolves to the bundled file unless a local one exists.
"""

from __future__ import annotations

from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[1] / "examples"


def readable_path(path: str) -> Path:
    """Resolve a path of the form `examples/NAME` to the example file that is bundled with hashell.

    The path is returned unchanged if it exists locally or does not name a bundled example.
    """
    given = Path(path)
    if len(given.parts) == 2 and given.parts[0] == "examples" and not given.exists():
        example = EXAMPLES / given.parts[1]
        if example.is_file():
            return example
    return given
