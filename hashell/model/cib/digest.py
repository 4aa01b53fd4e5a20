"""MD5 digests for comparing CIB copies and operation histories between nodes.

Version 1 is used for the signature of cib.xml and for operation digests, version 2 for patchsets and comparison with
the DC (docs/protocols/daemons.md 2.1). The format dictates MD5; it is not a security measure.
"""

from __future__ import annotations

import hashlib

from lxml import etree

from hashell.model.text.xml_format import compact

#: Attributes that say who made a change and when; replicas may differ in them.
VOLATILE = frozenset({"crm-debug-origin", "cib-last-written", "update-origin", "update-client", "update-user"})


def digest_v1(element: etree._Element) -> str:
    """Return the MD5 hex digest used for CIB files and operation parameters.

    It covers a space, the compact XML and a newline.
    """
    return hashlib.md5(f" {compact(element)}\n".encode(), usedforsecurity=False).hexdigest()


def digest_v2(element: etree._Element) -> str:
    """Return the MD5 hex digest with which nodes compare their CIB copies.

    It covers the compact XML without the volatile attributes.
    """
    return hashlib.md5(compact(element, VOLATILE).encode(), usedforsecurity=False).hexdigest()
