"""`hashell monitor --once`: prints the cluster status in crm_mon's format and exits."""

from __future__ import annotations

import argparse
import asyncio
import sys
from typing import TYPE_CHECKING

from hashell.client.factory import connect
from hashell.history.last_known_state import last_known
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.diagnostics import HashellError
from hashell.overview.crm_mon.facts import gather, last_known_facts
from hashell.overview.crm_mon.options import display_of
from hashell.overview.crm_mon.report import status_report

if TYPE_CHECKING:
    from hashell.client.sources import Source
    from hashell.overview.crm_mon.facts import Facts


def print_once(source: Source, options: argparse.Namespace, request: str) -> int:
    """Print the current or last known status of a cluster or file, and return the exit code.

    Raises HashellError if neither is available.
    """
    form = options.output_as
    display = display_of(options, form)

    async def look() -> Facts:
        async with connect(source) as cluster:
            return await gather(cluster, display, request)

    silence: HashellError | None = None
    try:
        facts = asyncio.run(look())
    except HashellError as error:
        known = last_known(source, error)
        if known is None:
            raise
        facts, silence = last_known_facts(known, display, request), error
    sys.stdout.write(status_report(facts, form))
    require_visible(facts.cib, "the cluster's status")
    if silence is None:
        return 0
    print(silence, file=sys.stderr)
    return int(silence.exit_code)
