"""Limiting the cost of unprivileged clients' XPath expressions through a trial run in a child process.

A short expression can take hours on an ordinary CIB (`//*[count(//*) > 0]` is quadratic), and an evaluation can only be
stopped by killing its process.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import re
import resource
import signal

from lxml import etree

from hashell.model.cib.document import CallOption, nodes_matching, requests_in
from hashell.model.cib.version import counter

# CPU time limit for the expressions of one request.
SECONDS = 1
_WALL_CLOCK_LIMIT = 60
_POLL_SECONDS = 0.01
_CONDITION = r"""\s*@[\w-]+\s*(?:=\s*(?:'[^']*'|"[^"]*")\s*)?"""
_STEP = rf"//?(?:@?[\w-]+|\*)(?:\[(?:\d+|{_CONDITION}(?:(?:and|or){_CONDITION})*)\])*"
_PLAIN = re.compile(rf"(?:{_STEP}){{1,12}}")
_LONGEST_PLAIN = 1000

log = logging.getLogger(__name__)


def find_complex_expressions(request: etree._Element) -> list[str]:
    """Return the XPath expressions in a CIB request or transaction that could be expensive to evaluate.

    Any expression other than a simple path counts.
    """
    found = []
    for command in requests_in(request):
        section = command.get("cib_section") or ""
        if counter(command, "cib_callopt") & CallOption.XPATH and not _is_plain(section) and section not in found:
            found.append(section)
    return found


def _is_plain(expression: str) -> bool:
    if expression[:1] not in ("", "/"):
        expression = f"/{expression}"
    short = len(expression) <= _LONGEST_PLAIN
    return short and expression.count("*") <= 1 and _PLAIN.fullmatch(expression) is not None


async def is_affordable(cib: etree._Element, expressions: list[str]) -> bool:
    """Test XPath expressions on the CIB in a child process, and return whether they stay within the CPU limit.

    Invalid expressions pass. Returns False if no child process can be created.
    """
    try:
        pid = os.fork()
    except OSError as error:
        log.warning(
            "refusing an unprivileged client's request: cannot fork to check the CPU cost of its XPath expression: %s",
            error.strerror,
        )
        return False
    if pid == 0:
        code = 1
        try:
            # Inherited listening and client sockets would otherwise outlive the daemon.
            os.closerange(0, os.sysconf("SC_OPEN_MAX"))
            signal.signal(signal.SIGALRM, signal.SIG_DFL)
            signal.alarm(_WALL_CLOCK_LIMIT)
            resource.setrlimit(resource.RLIMIT_CPU, (SECONDS, SECONDS))
            for expression in expressions:
                with contextlib.suppress(ValueError):
                    nodes_matching(cib, expression)
            code = 0
        finally:
            os._exit(code)
    while True:
        ended, status = os.waitpid(pid, os.WNOHANG)
        if ended:
            return status == 0
        await asyncio.sleep(_POLL_SECONDS)
