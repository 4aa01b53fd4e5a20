"""Syntax highlighting for crm code blocks on the documentation site."""

from __future__ import annotations

from typing import ClassVar

from pygments.lexer import RegexLexer, bygroups, words
from pygments.token import Comment, Keyword, Name, Number, Operator, String, Text

_STATEMENTS = (
    "primitive", "group", "clone", "bundle", "location", "colocation", "order", "property", "rsc_defaults",
    "op_defaults", "rsc_ticket", "rsc_template", "node", "tag", "alert", "role", "acl_target", "acl_group",
    "fencing_topology",
)  # fmt: skip
_PARTS = (
    "params", "meta", "op", "utilization", "attributes", "rule", "network", "storage", "port-mapping",
    "storage-mapping", "podman", "docker", "to", "read", "write", "deny",
)  # fmt: skip


class CrmLexer(RegexLexer):
    """A Pygments lexer for the crm configuration language."""

    name = "crm"
    aliases: ClassVar[list[str]] = ["crm"]
    tokens: ClassVar = {
        "root": [
            (r"^\s*#.*$", Comment),
            (words(_STATEMENTS, prefix=r"^", suffix=r"\b"), Keyword),
            (words(_PARTS, prefix=r"(?<=\s)", suffix=r"(?=\s)"), Name.Builtin),
            (r"\b(?:ocf|systemd|stonith|lsb):[\w:.@-]+", Name.Class),
            (r"([\w$-]+)(=)", bygroups(Name.Attribute, Operator)),
            (r'"[^"]*"', String),
            (r"(?<=\s)-?(?:inf|\d+):", Number),
            (r"\d+(?:ms|s|m|h)?\b(?![.\w-])", Number),
            (r"[\w.:/@-]+|\s+|.", Text),
        ]
    }
