"""CIB secrets: parameters whose value is kept out of the CIB, in files of the node (docs/protocols/daemons.md 5.2).

The CIB has `lrm://`. The value is in LRM_SECRETS/RESOURCE/PARAMETER, and its MD5 in PARAMETER.sign. The MD5 detects a
damaged file; it neither protects the value nor shows that it is current.
"""

from __future__ import annotations

import hashlib
import time
from collections.abc import Mapping
from pathlib import Path

from hashell.model.cib.secret_references import SIGN_SUFFIX, Secret
from hashell.model.secrets import PLACEHOLDER

#: A value and its checksum are replaced by two renames, and a reader may come between them.
_RETRY_DELAYS = (0.002, 0.02)


class SecretMissing(Exception):
    """A secret is missing or damaged; the message names it and the cause."""


def secrets_folder(state_dir: Path) -> Path:
    return state_dir / "lrm" / "secrets"


def encode_secret(value: str) -> tuple[bytes, bytes]:
    """Return the contents of the two files that store a secret: its value and its MD5 checksum."""
    data = value.encode()
    return data + b"\n", hashlib.md5(data, usedforsecurity=False).hexdigest().encode() + b"\n"


def decode_secret(data: bytes, sign: bytes) -> str | None:
    """Return a secret's value from the contents of its value and checksum files, or None if it is damaged."""
    try:
        text = data.decode().removesuffix("\n")
    except UnicodeDecodeError:
        return None
    # Pacemaker strips trailing white space before it compares.
    return next((v for v in (text, text.rstrip()) if encode_secret(v)[1].strip() == sign.strip().lower()), None)


def resolve(params: Mapping[str, str], resource: str, folder: Path) -> dict[str, str]:
    """Return a resource's parameters with each `lrm://` placeholder replaced by the secret stored in `folder`.

    Raises SecretMissing.
    """
    found = dict(params)
    for name, value in params.items():
        if value == PLACEHOLDER:
            found[name] = _read(folder, Secret(resource, name))
    return found


def _read(folder: Path, secret: Secret) -> str:
    if any("/" in part or part in ("", ".", "..") for part in (*secret, *secret.base)):
        raise SecretMissing(f"invalid secret name: parameter {secret.parameter!r} of {secret.resource!r}")
    path = folder.joinpath(*secret)
    try:
        if not path.exists():  # a clone gains instances when nodes join
            path = folder.joinpath(*secret.base)
        for delay in (*_RETRY_DELAYS, 0):
            value = decode_secret(path.read_bytes(), path.with_name(path.name + SIGN_SUFFIX).read_bytes())
            if value is not None:
                return value
            time.sleep(delay)
    except OSError as error:
        raise SecretMissing(f"secret {secret} cannot be read on this node: {error}") from None
    raise SecretMissing(f"secret {secret} does not match its checksum on this node")
