"""Revisions, which detect that a configuration or one of its secrets has changed since a client read it.

A plain hash of the secrets would let any reader test guesses. The revision of a text with masks therefore has three
parts: the hash of the masked text, the version of the CIB's configuration, and a MAC of the secrets. The MAC's key
never leaves the process. Another process, such as the server on the next node, relies on the version instead, and takes
every change of the configuration for a possible change of a secret.
"""

from __future__ import annotations

import hmac
import json
import os
from collections.abc import Iterable
from typing import NamedTuple

from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.text_editing import compute_revision
from hashell.grammar.syntax_tree import attributes
from hashell.model.cib.version import CibVersion
from hashell.model.secrets import HIDDEN, mask_attribute

_KEY = os.urandom(32)


class Revision(NamedTuple):
    """Identifies a masked text. `version` and `mac` are empty if it has no masks."""

    digest: str
    version: str = ""
    mac: str = ""

    @classmethod
    def of(cls, text: str, cib: Element, elements: Iterable[Element] | None = None) -> Revision:
        """Return the revision of the masked text of a CIB's configuration, or of some of its `elements`."""
        if HIDDEN not in text:
            return cls(compute_revision(text))
        secrets = sorted(
            (element.get("id", ""), name, value)
            for element in (cib.iterfind("configuration//*") if elements is None else elements)
            for name, value in attributes(element)
            if mask_attribute(element, name) != value
        )
        mac = hmac.new(_KEY, json.dumps(secrets).encode(), "sha256").hexdigest()[:16]
        return cls(compute_revision(text), format_version(cib), mac)

    @classmethod
    def parse(cls, revision: str) -> Revision:
        return cls(*revision.split("-", 2))

    def __str__(self) -> str:
        return "-".join(filter(None, self))

    def matches(self, earlier: str) -> bool:
        """Return whether neither the text nor its secrets have changed since the `earlier` revision."""
        digest, version, mac = self.parse(earlier)
        return digest == self.digest and (version == self.version or mac == self.mac)


def format_version(cib: Element) -> str:
    """Return the version of a CIB's configuration, which changes with any secret but reveals none."""
    version = CibVersion.of(cib)
    return f"{version.admin_epoch}.{version.epoch}"
