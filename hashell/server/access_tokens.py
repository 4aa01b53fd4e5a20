"""Access tokens and their file. The file stores only hashes, which cannot be used to log in."""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import hmac
import json
import os
import re
import secrets
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, fields, replace
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.model.cib.acl import SUPERUSERS
from hashell.settings import TOKEN_FILE, NodeSettings
from hashell.stack.wire.pacemaker.unix_accounts import cluster_ids
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_file

#: Levels of access. Each includes the ones before it.
READ, PLAN, WRITE, FENCE = "read", "plan", "write", "fence"
_LEVELS = (READ, PLAN, WRITE, FENCE)
_FORMAT = 1
_NAME = r"[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63}"
_LATEST_TIME = 2**35


@dataclass(frozen=True)
class Token:
    """A stored token. `user` is its ACL user or "". Times are epoch seconds; `expires` is 0 for never."""

    name: str
    user: str
    access: str
    created: int
    expires: int
    digest: str
    session_digest: str

    def allows(self, access: str) -> bool:
        return _LEVELS.index(self.access) >= _LEVELS.index(access)

    def is_expired(self, now: float) -> bool:
        return 0 < self.expires <= now


def default_token_file(settings: NodeSettings) -> Path:
    """Return the default path of the HTTP API's access token file. An embedded cluster's nodes share one."""
    return settings.state_dir.parent.parent / "tokens.json" if settings.embedded else TOKEN_FILE


def hash_secret(secret: str) -> str:
    """Return the SHA-256 hash of a token's secret, for storing in the token file.

    The secret has 256 random bits, so the hash needs neither a salt nor key stretching.
    """
    return hashlib.sha256(secret.encode(errors="replace")).hexdigest()


def derive_session_secret(secret: str) -> str:
    """Return the value that stands for a token in session cookies. The token cannot be recovered from it."""
    return hmac.new(secret.encode(), b"session", "sha256").hexdigest()


def generate_secret() -> str:
    return f"hashell_{secrets.token_hex(32)}"


def _build_token(name: str, secret: str, access: str, user: str = "", days: int = 0) -> Token:
    now = int(time.time())
    expires = now + days * 86400 if days else 0
    return Token(name, user, access, now, expires, hash_secret(secret), hash_secret(derive_session_secret(secret)))


class TemporaryToken:
    """A single token that exists only in this process, in place of a token file."""

    def __init__(self, name: str, secret: str, access: str) -> None:
        self._token = _build_token(name, secret, access)

    def load(self) -> tuple[Token, ...]:
        return (self._token,)


class TokenStore:
    """The HTTP API's access tokens, kept in a file that is reread when it changes. Methods raise HashellError."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._signature: object = None
        self._tokens: tuple[Token, ...] = ()

    def load(self) -> tuple[Token, ...]:
        """Return all tokens, including expired ones. A missing file has none."""
        try:
            stat = self.path.stat()
            signature = stat.st_ino, stat.st_ctime_ns, stat.st_size
            if signature != self._signature:
                self._tokens, self._signature = _parse(read_file(self.path)), signature
        except FileNotFoundError:
            return ()
        except OSError as error:
            remedy = "check its owner and mode, or name another file with --tokens"
            raise failed(f"cannot read {self.path}: {error.strerror}", remedy, reason="cannot-read") from None
        except (ValueError, RecursionError) as error:
            remedy = "copy it from another node, or delete it and create new tokens"
            raise failed(f"{self.path} is not a token file: {error}", remedy, reason="invalid-file") from None
        return self._tokens

    def create(
        self, name: str, user: str = "", write: bool = False, *, plan: bool = False, fence: bool = False, days: int = 0
    ) -> str:
        """Store a new token that expires after `days`, if given, and return its secret."""
        for word in (name, user) if user else (name,):
            if not re.fullmatch(_NAME, word):
                raise failed(
                    f"invalid name {word!r}", "use up to 64 letters, digits and _ . @ -", reason="invalid-name"
                )
        if user in SUPERUSERS:
            raise failed(f"ACLs do not apply to {user}", "omit --user, or name an acl_target", reason="invalid-value")
        if user and fence:
            raise failed("ACLs cannot grant fencing", "omit --user or --fence", reason="invalid-value")
        secret = generate_secret()
        access = FENCE if fence else WRITE if write else PLAN if plan else READ
        with self._edit() as tokens:
            if name in tokens:
                raise failed(f"a token named {name} exists", "revoke it, or choose another name", reason="token-exists")
            tokens[name] = _build_token(name, secret, access, user, days)
        return secret

    def revoke(self, name: str) -> None:
        """Delete a token, which also ends its sessions and event streams."""
        with self._edit() as tokens:
            if tokens.pop(name, None) is None:
                remedy = "list the tokens: hashell serve token list"
                raise failed(f"{self.path} has no token named {name!r}", remedy, reason="no-such-token")

    @contextlib.contextmanager
    def _edit(self) -> Iterator[dict[str, Token]]:
        """Lock the token file, yield its tokens by name for editing, and save them afterwards.

        The lock keeps a concurrent edit from overwriting a revocation.
        """
        try:
            with contextlib.suppress(FileExistsError):
                self.path.parent.mkdir(parents=True)
                self.path.parent.chmod(0o755)
            lock_path = self.path.with_name(f".{self.path.name}.lock")
            with os.fdopen(os.open(lock_path, os.O_RDONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600)) as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                tokens = {token.name: token for token in TokenStore(self.path).load()}
                yield tokens
                self._save(list(tokens.values()))
        except OSError as error:
            remedy = "run as root, or name another file with --tokens"
            raise failed(f"cannot write {self.path}: {error.strerror}", remedy, reason="cannot-write") from None

    def _save(self, tokens: list[Token]) -> None:
        is_new = not self.path.exists()
        document = {"format": _FORMAT, "tokens": [asdict(token) for token in tokens]}
        write_atomically(self.path, json.dumps(document, indent=2) + "\n")
        _, group = cluster_ids(NodeSettings())
        if is_new and group is not None and os.geteuid() == 0:  # the server may read the file, but not change it
            os.chown(self.path, -1, group)
            self.path.chmod(0o640)


def _parse(data: bytes) -> tuple[Token, ...]:
    """Parse a token file. Raises ValueError."""
    document = json.loads(data)
    if not (isinstance(document, dict) and document.get("format") == _FORMAT and type(document.get("tokens")) is list):
        raise ValueError(f"expected format {_FORMAT} and a list of tokens")
    types = {field.name: field.type for field in fields(Token)}
    for number, entry in enumerate(document["tokens"], 1):
        if not (
            isinstance(entry, dict)
            and {key: type(value).__name__ for key, value in entry.items()} == types
            and entry["access"] in _LEVELS
            and re.fullmatch(_NAME, entry["name"])
            and all(0 <= entry[key] < _LATEST_TIME for key in ("created", "expires"))
        ):
            raise ValueError(f"token entry {number} is malformed")
    # Releases up to 1.5 store a fence token with write access, and list its digest separately.
    if type(fencers := document.get(FENCE, [])) is not list:
        raise ValueError(f"expected a list of digests under {FENCE}")
    tokens = (Token(**entry) for entry in document["tokens"])
    return tuple(replace(token, access=FENCE) if token.digest in fencers else token for token in tokens)
