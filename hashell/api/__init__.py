"""The Python API: status, explanations, events, plans and changes. See docs/reference/python-api.md.

The names in `__all__` are stable. This package is a facade for `hashell.operations`.
"""

from typing import TYPE_CHECKING

from hashell.model.diagnostics import HashellError

__all__ = [
    "ACTIONS",
    "Answer",
    "Quote",
    "Cause",
    "Change",
    "Check",
    "Cluster",
    "Configuration",
    "DISRUPTIONS",
    "Event",
    "Explanation",
    "HashellError",
    "Health",
    "Incomplete",
    "Kept",
    "Message",
    "Node",
    "Plan",
    "Problem",
    "Refused",
    "Replica",
    "Resource",
    "Result",
    "Status",
    "Step",
    "connect",
    "messages_of",
]

if TYPE_CHECKING:
    from hashell.api.cluster import Cluster, connect
    from hashell.operations.errors import Incomplete, Refused, messages_of
    from hashell.operations.results import (
        ACTIONS,
        DISRUPTIONS,
        Answer,
        Cause,
        Change,
        Check,
        Configuration,
        Event,
        Explanation,
        Health,
        Kept,
        Message,
        Node,
        Plan,
        Problem,
        Quote,
        Replica,
        Resource,
        Result,
        Status,
        Step,
    )
else:

    def __getattr__(name: str) -> object:
        """Import a public name on first use, because every shell command imports this package."""
        from importlib import import_module

        for module in ("operations.results", "operations.errors", "api.cluster") if name in __all__ else ():
            if found := getattr(import_module(f"hashell.{module}"), name, None):
                return found
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return __all__
