"""The token timeout of the dropout tests, and the command that waits for an idle cluster."""

from __future__ import annotations

from tests.support.patience import DEADLINE

#: The nodes lose quorum after 2.2 s, well within the dropout.
TOKEN_MS = 1000
WAIT_UNTIL_IDLE = f"hashell cluster wait_for_startup {DEADLINE:.0f}"
