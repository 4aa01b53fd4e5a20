"""The scheduler cases on which Pacemaker 3.0.2 differs from 3.0.0, run with the feature set of 3.0.2.

python -m tests.conformance.newer_cases
"""

from __future__ import annotations

import difflib
import os
import sys
import time

from tests.conformance.scheduler_runner import ARGUMENTS, CORRECTED, KINDS, compare


def main() -> int:
    """Return 0 if every case matches in all four outputs."""
    os.environ.update(LC_ALL="C", TZ="UTC")
    time.tzset()
    agreed = 0
    for name in CORRECTED:
        got, texts, note = compare(name, ARGUMENTS.get(name, []), newer=True)
        bad = [kind for kind in KINDS if not got[kind]]
        agreed += not bad
        for kind in bad:
            print(name, kind, note)
            print("\n".join(difflib.unified_diff(*texts[kind], "wanted", "got", lineterm="", n=1)))
    print(f"scheduler cases of 3.0.2: {agreed}/{len(CORRECTED)}")
    return 0 if agreed == len(CORRECTED) else 1


if __name__ == "__main__":
    sys.exit(main())
