"""Encryption and authentication of knet packets, compatible with knet's nss and openssl back ends.

A packet consists of a random IV, the AES-CBC ciphertext with PKCS#7 padding, and an HMAC over both. The AES key is the
beginning of the key file. The HMAC key is the whole file. See docs/protocols/totem.md 4.6.

The cipher and HMAC contexts are reused, because creating them costs several times as much as processing a packet. Even
an idle ring passes its token fifty times a second.
"""

from __future__ import annotations

import hashlib
import hmac

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from hashell.stack.membership.transport.knet.frames import KnetError

SALT = 16
BLOCK = 16
HASHES = {"md5": 16, "sha1": 20, "sha256": 32, "sha384": 48, "sha512": 64}
CIPHERS = {"aes128": 16, "aes192": 24, "aes256": 32}


class Crypto:
    """Encrypts and authenticates packets with one key. Raises KnetError for an unknown cipher or digest."""

    def __init__(self, cipher: str, digest: str, key: bytes) -> None:
        if digest not in HASHES or cipher not in (*CIPHERS, "none"):
            raise KnetError("crypto", f"unsupported cipher or hash: {cipher} with {digest}")
        self._tag = HASHES[digest]
        # Precompute the keyed inner and outer hash states of the HMAC (RFC 2104).
        size = hashlib.new(digest).block_size
        padded = (key if len(key) <= size else hashlib.new(digest, key).digest()).ljust(size, b"\0")
        self._inner, self._outer = (hashlib.new(digest, _xor(padded, bytes((pad,)) * size)) for pad in (0x36, 0x5C))
        self.encrypts = cipher != "none"
        if self.encrypts:
            aes = algorithms.AES(key[: CIPHERS[cipher]])
            self._blocks = Cipher(aes, modes.ECB()).decryptor()
            self._chain = Cipher(aes, modes.CBC(bytes(BLOCK))).encryptor()
            self._decryptor = Cipher(aes, modes.CBC(bytes(BLOCK))).decryptor()
            self._last = bytes(BLOCK)  # last ciphertext block, which CBC mixes into the next one

    def _signature(self, body: bytes) -> bytes:
        inner, outer = self._inner.copy(), self._outer.copy()
        inner.update(body)
        outer.update(inner.digest())
        return outer.digest()

    def seal(self, clear: bytes, salt: bytes) -> bytes:
        """Encrypt and sign one packet; `salt` is 16 random bytes, unused without a cipher."""
        body = clear
        if self.encrypts:
            pad = BLOCK - len(clear) % BLOCK
            # The CBC context is reused across packets. This block makes it output the salt, which is this packet's IV.
            start = _xor(self._blocks.update(salt), self._last)
            body = self._chain.update(start + clear + bytes((pad,)) * pad)
            self._last = body[-BLOCK:]
        return body + self._signature(body)

    def open(self, data: bytes) -> bytes:
        """Check and decrypt one packet. Raises KnetError."""
        body, tag = data[: -self._tag], data[-self._tag :]
        if not hmac.compare_digest(self._signature(body), tag):
            raise KnetError("key", "the packet is not signed with this node's authkey")
        if not self.encrypts:
            return body
        size = len(body) - SALT
        if size < BLOCK or size % BLOCK:
            raise KnetError("key", "cannot decrypt the knet packet: invalid length")
        # CBC uses each block as the IV of the next, so the previous packet affects only the discarded first block.
        clear = self._decryptor.update(body)[SALT:]
        if not 1 <= clear[-1] <= BLOCK:
            raise KnetError("key", "cannot decrypt the knet packet: invalid padding")
        return clear[: -clear[-1]]

    def clear_size(self, sealed: int) -> int:
        """Return the largest plaintext size whose encrypted and signed packet fits in `sealed` bytes."""
        room = sealed - self._tag
        return (room - SALT) // BLOCK * BLOCK - 1 if self.encrypts else room


def _xor(one: bytes, other: bytes) -> bytes:
    """XOR two byte strings of equal length."""
    return (int.from_bytes(one, "little") ^ int.from_bytes(other, "little")).to_bytes(len(one), "little")


class KeyRing:
    """The key used for sending and, during a key rotation, a second key that is accepted on receipt."""

    def __init__(self, active: Crypto | None) -> None:
        self.active = active
        self.other: Crypto | None = None
        self.clear_allowed = active is None

    def open(self, data: bytes) -> bytes:
        """Verify and decrypt a knet packet. Raises KnetError.

        During a key change, both the old and the new key are tried. If plaintext is allowed, a packet that no key can
        decrypt is returned unchanged.
        """
        active, other = self.active, self.other
        try:
            if active is not None:
                return active.open(data)
        except KnetError:
            if other is None and not self.clear_allowed:
                raise
        if other is not None:
            try:
                return other.open(data)
            except KnetError:
                if not self.clear_allowed:
                    raise
        return data

    def prepare(self, crypto: Crypto | None) -> None:
        """Start a key rotation: accept the new key too, but keep sending with the old one."""
        self.other = crypto
        self.clear_allowed = self.active is None or crypto is None

    def switch(self) -> None:
        """Start sending with the new key, while still accepting the old one."""
        self.active, self.other = self.other, self.active

    def finish(self) -> None:
        """Complete a change of the knet encryption key: stop accepting packets that use the previous key."""
        self.other = None
        self.clear_allowed = self.active is None
