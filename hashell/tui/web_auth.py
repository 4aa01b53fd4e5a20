"""Authentication for `hashell monitor --web`: the token, its cookie, and the check against cross-site requests."""

from __future__ import annotations

import hmac
from urllib.parse import urlsplit

from aiohttp import web
from aiohttp.typedefs import Handler, Middleware

COOKIE = "hashell-monitor"
_HEADERS = {"Referrer-Policy": "strict-origin", "Cache-Control": "no-store"}
_LOGIN = """<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>hashell monitor</title>
<form method="post" action="./"
  style="display: grid; gap: 1em; max-width: 20em; margin: 20vh auto; font: 1rem system-ui">
<label for="token">{problem}Enter the token that <code>hashell monitor --web</code> printed.</label>
<input id="token" name="token" type="password" style="font: inherit" required autofocus>
<button style="font: inherit">Log in</button>
</form>
</html>
"""


def require_token(token: str, public_url: str) -> Middleware:
    """Return a middleware that refuses requests without the access token, and cross-origin requests.

    A browser first supplies the token in the login form or in the URL's query string. Its later requests are
    authenticated by a cookie.
    """

    @web.middleware
    async def check(request: web.Request, handler: Handler) -> web.StreamResponse:
        origin = request.headers.get("Origin")
        if origin is not None and origin.lower() not in _own_origins(request, public_url):
            raise web.HTTPForbidden(text=f"requests from {origin!a} are refused; behind a proxy, set --public-url\n")
        entered = await _entered_token(request)
        given = entered or request.cookies.get(COOKIE, "")
        if not hmac.compare_digest(given.encode(errors="surrogatepass"), token.encode(errors="surrogatepass")):
            page = _LOGIN.format(problem="Wrong token. " if entered else "")
            raise web.HTTPForbidden(text=page, content_type="text/html", headers=_HEADERS)
        is_login = request.method == "POST"
        response = web.Response(status=303, headers={"Location": "./"}) if is_login else await handler(request)
        if entered and not response.prepared:
            response.headers.update(_HEADERS)
            response.set_cookie(COOKIE, token, httponly=True, samesite="Strict", secure=_uses_tls(request, public_url))
        return response

    return check


async def _entered_token(request: web.Request) -> str:
    """Return the token from the login form or the query, or ""."""
    if request.content_type != "application/x-www-form-urlencoded":
        return request.query.get("token", "")
    try:
        return str((await request.post()).get("token", ""))
    except (ValueError, LookupError):  # not text in the declared charset
        return ""


def _uses_tls(request: web.Request, public_url: str) -> bool:
    """Return whether the browser is known to connect through a TLS proxy."""
    hints = public_url, request.headers.get("Origin", ""), request.headers.get("X-Forwarded-Proto", "")
    return any(hint.startswith("https") for hint in hints)


def _own_origins(request: web.Request, public_url: str) -> set[str]:
    """Return the origins under which the browser may have loaded this server's page.

    X-Forwarded-Host can be trusted here: a page of another site cannot add headers to a form or a WebSocket.
    """
    public = urlsplit(public_url)
    hosts = request.host, request.headers.get("X-Forwarded-Host", request.host).partition(",")[0], public.netloc
    scheme, port = ("https", ":443") if _uses_tls(request, public_url) else ("http", ":80")
    return {f"{scheme}://{host.lower().removesuffix(port)}" for host in hosts}
