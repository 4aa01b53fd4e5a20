"""Regenerate the golden file, to be reviewed before a commit: `python -m tests.why.record [PEER.json]`.

PEER.json maps each situation to the lines that `crm_resource --why -r RESOURCE` (Pacemaker 3.0.0) printed for the same
CIB. Without it, the previously recorded lines are kept.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

from tests.why.golden import PEER, explained, read_golden
from tests.why.situations import GOLDEN, situations


def main(argv: list[str]) -> None:
    peer = {name: said for name, (_, said) in read_golden().items()}
    if argv:
        peer = json.loads(Path(argv[0]).read_text(encoding="utf-8"))
    lines = []
    for situation in situations():
        lines += [f"== {situation.name}: {situation.ask}", *explained(situation)]
        lines += [PEER, *peer.get(situation.name, []), ""]
    GOLDEN.write_text("\n".join(lines), encoding="utf-8")


if __name__ == "__main__":
    main(sys.argv[1:])
