"""The options that sbd derives from its SBD_* variables and its command line (pure)."""

from __future__ import annotations

import getopt
import shlex
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from hashell.model.options.self_fencing import USUAL_WATCHDOG_MS
from hashell.model.values.durations import milliseconds

_SYNTAX = "cDhPRTvWzZC:d:F:I:n:p:r:s:S:t:w:1:2:3:4:5:"
_TRUE = ("1", "on", "true", "y", "yes")
_S390_WATCHDOG_MS = 15000


@dataclass(frozen=True)
class SbdOptions:
    """The options that decide whether and when sbd resets its node."""

    has_disk: bool = False
    watchdog: str = "/dev/watchdog"
    timeout_ms: int = 0
    sets_timeout: bool = True  #: False with -T: the driver keeps the timeout that it has
    problem: str = ""  #: why the watchdog cannot be relied on


def parse_options(variables: Mapping[str, str], machine: str) -> SbdOptions:
    """Return the options that sbd would run with, given its SBD_* environment variables.

    Command-line flags in SBD_OPTS override the other variables. `machine` is the CPU architecture as printed by `uname
    -m`. It determines the default watchdog timeout.
    """
    values = {name: value.strip() for name, value in variables.items() if value.strip()}
    try:
        pairs, _ = getopt.gnu_getopt(shlex.split(values.get("SBD_OPTS", "")), _SYNTAX)
    except (getopt.GetoptError, ValueError) as error:
        return SbdOptions(has_disk="SBD_DEVICE" in values, problem=f"cannot parse SBD_OPTS: {error}")
    given, counts = dict(pairs), Counter(flag for flag, _ in pairs)

    def is_enabled(flag: str, variable: str) -> bool:
        """Return whether an sbd feature is enabled by its command-line flag, or else by its SBD_* variable.

        A flag enables the feature when given once, and disables it when given twice.
        """
        return counts[flag] % 2 == 1 if flag in given else values.get(variable, "yes").lower() in _TRUE

    watchdog = given.get("-w", values.get("SBD_WATCHDOG_DEV", SbdOptions.watchdog))
    default = _S390_WATCHDOG_MS if machine.startswith("s390") else USUAL_WATCHDOG_MS
    timeout = milliseconds(given.get("-1", values.get("SBD_WATCHDOG_TIMEOUT", f"{default}ms"))) or 0
    problem = ""
    if watchdog == "/dev/null" or not is_enabled("-W", "SBD_WATCHDOG"):
        problem = "its watchdog is disabled (SBD_WATCHDOG_DEV, -w or -W)"
    elif not is_enabled("-P", "SBD_PACEMAKER"):
        problem = "it ignores quorum (SBD_PACEMAKER or -P)"
    elif counts["-Z"] > 1:
        problem = "it runs in debug mode (-Z)"
    elif timeout < 1000:
        problem = "its watchdog timeout is invalid (SBD_WATCHDOG_TIMEOUT or -1)"
    if "-Z" in given or "crashdump" in given.get("-r", values.get("SBD_TIMEOUT_ACTION", "")):
        timeout += milliseconds(given.get("-C")) or 0  # sbd restarts the watchdog with this before it dumps
    return SbdOptions("-d" in given or "SBD_DEVICE" in values, watchdog, timeout, "-T" not in given, problem)
