"""The quorum device's TLS certificates, from corosync-qdevice's PKCS#12 bundle or from PEM files.

`corosync-qdevice-net-certutil -M` and `-m` leave `qdevice-net-node.p12` in the NSS database directory. It holds the
cluster's certificate and key, and the quorum server's CA. Without that file, `ca.pem` and `node.pem` are read.
"""

from __future__ import annotations

import contextlib
import os
import ssl
import warnings
from collections.abc import Iterator
from pathlib import Path

from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, pkcs12

from hashell.system.limited_reads import read_file
from hashell.system.linuxcalls import open_memory

FOLDER = Path("/etc/corosync/qdevice/net")
#: Both below FOLDER.
STORE = "nssdb"
PEM_FOLDER = "tls"
BUNDLE = "qdevice-net-node.p12"
_PASSWORD = "pwdfile.txt"  # next to the bundle; Corosync's tools leave it empty


def tls_context(folder: Path) -> ssl.SSLContext:
    """Create the TLS context for corosync-qnetd from the certificates in `folder` (/etc/corosync/qdevice/net).

    Raises OSError if they are missing or unreadable, and ValueError if they are invalid.
    """
    bundle = folder / STORE / BUNDLE
    if bundle.exists():
        return _from_bundle(bundle)
    pem = folder / PEM_FOLDER
    if not (pem / "ca.pem").exists():
        raise FileNotFoundError(
            f"no quorum device certificates: neither {bundle} nor {pem / 'ca.pem'} exists; "
            f"create {BUNDLE} with `corosync-qdevice-net-certutil -M` on one node and copy it to the other nodes"
        )
    context = _context(cafile=str(pem / "ca.pem"))
    if (pem / "node.pem").exists():
        context.load_cert_chain(str(pem / "node.pem"))
    return context


def _from_bundle(path: Path) -> ssl.SSLContext:
    password = path.parent / _PASSWORD
    words = read_file(password).strip() if password.exists() else b""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # Corosync's tools write BER, which causes a warning
        try:
            key, own, others = pkcs12.load_key_and_certificates(read_file(path), words)
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from None
    if key is None or own is None or not others:
        raise ValueError(f"{path} lacks the key, the certificate or the server's CA certificate")
    authority = b"".join(one.public_bytes(Encoding.PEM) for one in others)
    context = _context(cadata=authority.decode())
    chain = own.public_bytes(Encoding.PEM)
    chain += key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    with _unnamed_file(chain) as name:
        context.load_cert_chain(name)
    return context


def _context(cafile: str | None = None, cadata: str | None = None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=cafile, cadata=cadata)
    # CA certificates from Corosync's tools lack the key identifiers that newer Python versions require.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


@contextlib.contextmanager
def _unnamed_file(data: bytes) -> Iterator[str]:
    """Yield the path of an in-memory file containing `data`, because the ssl module loads keys only from files."""
    descriptor = open_memory("certificate")
    try:
        os.write(descriptor, data)
        yield f"/proc/self/fd/{descriptor}"
    finally:
        os.close(descriptor)
