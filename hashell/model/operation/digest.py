"""Digests of operation parameters, used to detect configuration changes (docs/protocols/daemons.md 3.9)."""

from __future__ import annotations

from hashell.model.text.xml_format import escape_attribute

try:  # hashlib loads OpenSSL, which takes longer than all digests of a large cluster
    from _md5 import md5  # type: ignore[import-not-found]
except ImportError:
    from hashlib import md5


_NOT_DIGESTED = frozenset({"id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"})


def select_digest_parameters(parameters: dict[str, str], *, recurring: bool) -> dict[str, str]:
    """Select the parameters for an operation digest: the agent's own, plus a recurring operation's timeout."""
    return {
        name: value
        for name, value in parameters.items()
        if name not in _NOT_DIGESTED
        and (not name.startswith("CRM_meta_") or (recurring and name == "CRM_meta_timeout"))
    }


def operation_digest(parameters: dict[str, str], *, recurring: bool) -> str:
    """Return an operation's digest, ignoring the parameters that the cluster adds."""
    return parameters_digest(select_digest_parameters(parameters, recurring=recurring))


def parameters_digest(params: dict[str, str]) -> str:
    """Return the MD5 of a `parameters` element with sorted attributes.

    The text is built by hand, because parameter names need not be valid XML names.
    """
    text = "".join(f' {name}="{escape_attribute(value)}"' for name, value in sorted(params.items(), key=_bytes))
    digest: str = md5(f" <parameters{text}/>\n".encode(), usedforsecurity=False).hexdigest()
    return digest


def _bytes(item: tuple[str, str]) -> bytes:
    return item[0].encode()
