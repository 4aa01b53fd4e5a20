"""TLS credentials for Pacemaker Remote connections: a pre-shared key or X.509 certificates."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.system.limited_reads import read_file

DEFAULT_KEY = Path("/etc/pacemaker/authkey")
# The environment variable that overrides the key's path.
KEY = "PCMK_authkey_location"
#: Certificates are used when all of these are set, otherwise the key.
CERTIFICATES = ("PCMK_ca_file", "PCMK_cert_file", "PCMK_key_file")


class RemoteKeyUnusable(Diagnostic):
    code: ClassVar[str] = "H540"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    path: str = ""
    reason: str = ""
    says = "cannot use the Pacemaker Remote key {path}: {reason}"
    helps = "copy the file from a node of the cluster that has it; it must be the same everywhere"


class CertificateUnusable(Diagnostic):
    code: ClassVar[str] = "H541"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    path: str = ""
    setting: str = ""
    reason: str = ""
    says = "the file {path} of {setting} cannot be used: {reason}"
    helps = "put a PEM file there, or unset PCMK_ca_file, PCMK_cert_file and PCMK_key_file on all nodes to use the key"


@dataclass(frozen=True)
class Certificates:
    """The paths of the PEM files that authenticate a Pacemaker Remote connection with X.509 certificates.

    `authority` is the CA that must have signed the peer's certificate. `own` and `key` are this host's certificate and
    private key. `revoked` is an optional revocation list.
    """

    authority: str
    own: str
    key: str
    revoked: str = ""  # certificate revocation list; '' = none


@dataclass(frozen=True)
class Credentials:
    """TLS credentials for Pacemaker Remote: X.509 certificates if configured, otherwise a pre-shared key.

    Both ends must use the same kind.
    """

    key: bytes = field(default=b"", repr=False)
    certificates: Certificates | None = None
    priorities: str = "NORMAL"  # the allowed ciphers, as a GnuTLS priority string


def read_credentials(environment: Mapping[str, str], key: Path = DEFAULT_KEY) -> Credentials:
    """Load the credentials that the `PCMK_*` environment variables select. Raises HashellError."""
    priorities = environment.get("PCMK_tls_priorities") or "NORMAL"
    authority, own, secret = (environment.get(name, "") for name in CERTIFICATES)
    if authority and own and secret:
        certificates = Certificates(authority, own, secret, revoked=environment.get("PCMK_crl_file", ""))
        for name in (*CERTIFICATES, "PCMK_crl_file"):
            if named := environment.get(name):
                _check_readable(name, named)
        return Credentials(certificates=certificates, priorities=priorities)
    path = Path(environment.get(KEY) or key)
    try:
        content = read_file(path)
    except OSError as error:
        raise HashellError(RemoteKeyUnusable(path=str(path), reason=error.strerror or str(error))) from None
    if not content:
        raise HashellError(RemoteKeyUnusable(path=str(path), reason="it is empty"))
    return Credentials(content, priorities=priorities)


def _check_readable(setting: str, path: str) -> None:
    try:
        os.close(os.open(path, os.O_RDONLY | os.O_CLOEXEC))
    except OSError as error:
        reason = error.strerror or str(error)
        raise HashellError(CertificateUnusable(path=path, setting=setting, reason=reason)) from None
