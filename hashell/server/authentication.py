"""Checks bearer tokens and session cookies, and limits failed attempts.

A cookie has the form SECRET.NONCE.EXPIRY.SIGNATURE. SECRET is derived from the client's token and is not stored in the
token file, so a stolen token file is not enough to forge a cookie. The signing key is stored only in the token file, so
a stolen cookie is not enough to forge another one. Every node with the same token file can verify a cookie.
"""

from __future__ import annotations

import hmac
import logging
import math
import secrets
import time
from collections.abc import Callable, Collection
from dataclasses import dataclass

from hashell.model.cib.revoked_tokens import identify_token
from hashell.model.diagnostics import HashellError
from hashell.server import request_limits
from hashell.server.access_tokens import TemporaryToken, Token, TokenStore, derive_session_secret, hash_secret
from hashell.server.responses import HttpError

_TRACKED_ADDRESSES = 10_000
_TRACKED_LOGOUTS = 1000

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Caller:
    """An authenticated HTTP client, identified by its access token.

    A browser session also has an expiry time and a `nonce`, from which its CSRF token is derived.
    """

    token: Token
    nonce: str = ""
    expires: int = 0

    @property
    def csrf_token(self) -> str:
        return _sign(self.token, f"csrf.{self.nonce}") if self.nonce else ""


def is_same_secret(given: str, expected: str) -> bool:
    """Compare two strings in constant time."""
    return hmac.compare_digest(given.encode(errors="replace"), expected.encode(errors="replace"))


def require_login(message: str) -> HttpError:
    """Return the error for missing or invalid credentials."""
    remedy = "use the token that `hashell monitor --web` printed, or one from: hashell serve token create NAME"
    return HttpError(401, "unauthenticated", message, remedy, headers={"WWW-Authenticate": "Bearer"})


def _sign(token: Token, text: str) -> str:
    return hmac.new(token.digest.encode(), text.encode(errors="replace"), "sha256").hexdigest()


class Authenticator:
    """Authenticates HTTP clients by bearer token or session cookie. Methods raise HttpError to refuse one."""

    def __init__(
        self, store: TokenStore | TemporaryToken, clock: Callable[[], float] = time.time, revoked: Collection[str] = ()
    ) -> None:
        """`revoked` holds the ids of tokens to refuse although the file contains them, and may change later."""
        self._store, self._clock, self._revoked = store, clock, revoked
        self._failures: dict[str, list[float]] = {}
        self._logouts: dict[Token, list[tuple[int, str]]] = {}  # (expiry, nonce), sorted
        self._store_error = ""

    def check_token(self, secret: str, address: str) -> Caller:
        """Authenticate a client by its bearer token, limiting failed attempts per IP address. Raises HttpError."""
        now, window = self._clock(), request_limits.LOGIN_WINDOW_SECONDS
        failures = [when for when in self._failures.get(address, ()) if 0 <= now - when < window]
        if len(failures) >= request_limits.LOGIN_FAILURES:
            wait = str(math.ceil(failures[0] + window - now))
            message = f"{len(failures)} wrong tokens came from this address within {window} s"
            raise HttpError(
                429,
                "too-many-attempts",
                message,
                f"try again in {wait} s with a valid token",
                headers={"Retry-After": wait},
            )
        digest = hash_secret(secret)
        for token in self._list_valid_tokens():
            if is_same_secret(digest, token.digest):
                return Caller(token)
        log.warning("rejected a token from %s", address)
        self._failures[address] = [*failures, now]
        if len(self._failures) > _TRACKED_ADDRESSES:
            del self._failures[next(iter(self._failures))]
        raise require_login("the token is unknown, expired or revoked")

    def open_session(self, secret: str, address: str) -> tuple[Caller, str]:
        """Log a browser in with an API token, and return the new session and its cookie."""
        token = self.check_token(secret, address).token
        caller = Caller(token, secrets.token_hex(16), int(self._clock()) + request_limits.SESSION_SECONDS)
        payload = f"{derive_session_secret(secret)}.{caller.nonce}.{caller.expires}"
        return caller, f"{payload}.{_sign(token, payload)}"

    def check_cookie(self, cookie: str) -> Caller:
        """Return the session that a cookie belongs to."""
        payload, _, signature = cookie.rpartition(".")
        digest = hash_secret(payload.partition(".")[0])
        for token in self._list_valid_tokens():
            if is_same_secret(digest, token.session_digest) and is_same_secret(signature, _sign(token, payload)):
                _, nonce, expires = payload.split(".")
                if self.is_valid(caller := Caller(token, nonce, int(expires))):
                    return caller
        raise require_login("the session has ended")

    def close_session(self, caller: Caller) -> None:
        """Log a browser session out, so that this server rejects its cookie from now on."""
        if caller.nonce:
            logouts = [*self._logouts.get(caller.token, ()), (caller.expires, caller.nonce)]
            self._logouts[caller.token] = sorted(logouts)[-_TRACKED_LOGOUTS:]

    def is_valid(self, caller: Caller) -> bool:
        """Return whether a caller that was authenticated earlier still has access."""
        if caller.nonce:
            session, logouts = (caller.expires, caller.nonce), self._logouts.get(caller.token, [])
            may_be_forgotten = len(logouts) == _TRACKED_LOGOUTS and session < logouts[0]
            if caller.expires <= self._clock() or session in logouts or may_be_forgotten:
                return False
        return caller.token in self._list_valid_tokens()

    def _list_valid_tokens(self) -> list[Token]:
        try:
            tokens = self._store.load()
        except HashellError as error:
            if str(error) != self._store_error:
                log.error("%s", error)
            self._store_error = str(error)
            raise HttpError(503, "unavailable", "the server cannot read its token file", "see its log") from None
        self._store_error = ""
        current = (token for token in tokens if not token.is_expired(self._clock()))
        return [token for token in current if identify_token(token.digest) not in self._revoked]
