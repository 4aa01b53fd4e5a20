"""Checks the settings and access rules of ocf:hashell:postgresql, as far as that needs no server."""

from __future__ import annotations

import ipaddress
import re

from hashell.model.text.spelling import closest_match
from hashell.model.workloads.postgresql_settings import CONF, HBA, list_conflicts

_TYPES = ("local", "host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc")
_INCLUDES = ("include", "include_if_exists", "include_dir")
_METHODS = [
    "scram-sha-256",
    "md5",
    "password",
    "cert",
    "peer",
    "ident",
    "gss",
    "ldap",
    "radius",
    "pam",
    "oauth",
    "trust",
    "reject",
]
#: The methods that work with only one type of connection.
_NEEDED_TYPES = {"peer": "local", "cert": "hostssl"}
_FIELD = r'(?:"[^"]*"|,\s*|[^\s"#,])+'  # a list continues after a comma
_HBA_FORM = "write TYPE DATABASE USER ADDRESS METHOD, as in 'host all all 10.0.0.0/24 scram-sha-256'"


def check_setting(name: str, value: str) -> tuple[str, str] | None:
    """Return why a parameter conf.NAME, hba.N or ident.N is unusable and what to do, or None."""
    if conflict := next(list_conflicts({name: value}), None):
        return conflict[1], "correct the parameter, or leave it out"
    if name.startswith(CONF):
        return None
    line = re.fullmatch(r'((?:"[^"]*"|[^"#])*)(?:#.*)?', value)
    if line is None:
        return "a quote is not closed", "add the missing quote"
    fields = re.findall(_FIELD, line[1])
    if not fields or (fields[0] in _INCLUDES and len(fields) == 2):
        return None
    if name.startswith(HBA):
        return _check_access_rule([each.strip('"') for each in fields])
    return None if len(fields) == 3 else ("a user map has three fields", "write MAP SYSTEM-USER DATABASE-USER")


def _check_access_rule(fields: list[str]) -> tuple[str, str] | None:
    kind, rest = fields[0], fields[3:]
    if kind not in _TYPES:
        return f"'{kind}' is not a type of connection", _suggest(kind, list(_TYPES))
    if kind != "local" and rest:
        address = rest.pop(0)
        if _is_network(address) and "/" not in address:
            if not (rest and _is_network(rest.pop(0))):
                return f"the address {address} has no netmask", f"write {address}/{128 if ':' in address else 32}"
        elif not _is_network(address) and re.search(r"[/:,]|^[\d.]+$", address):
            return f"'{address}' is not a network", _HBA_FORM
    if not rest:
        return "a field is missing", _HBA_FORM
    method, *options = rest
    if method not in _METHODS:
        hint = "a local rule has no address" if kind == "local" and _is_network(method) else _suggest(method, _METHODS)
        return f"'{method}' is not an authentication method", hint
    if _NEEDED_TYPES.get(method, kind) != kind:
        return f"{method} works only in a rule of the type {_NEEDED_TYPES[method]}", "change the type or the method"
    if not all("=" in option for option in options):  # not quoted here, because it may be part of a password
        return "an option after the method has no value", "write NAME=VALUE, and quote a value that has spaces"
    return None


def _is_network(text: str) -> bool:
    try:
        ipaddress.ip_network(text, strict=False)
    except ValueError:
        return False
    return True


def _suggest(word: str, known: list[str]) -> str:
    near = closest_match(word.lower(), known, 0.7)
    return f"did you mean '{near}'?" if near else f"use one of {', '.join(known)}"
