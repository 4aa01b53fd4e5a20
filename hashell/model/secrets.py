"""The one rule for what is a secret, and its redaction in values, XML, commands and text.

A value is secret as a whole because of its name (`is_secret`), or in part because of its form, such as a password in a
URL (`_FORMS`). Code that has the name and the value uses `redact_value` or `redact_tree`, which are exact. The rule for
text has to guess where a value ends, and `redact_log_line` adds the values that are known to be secret.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable
from fnmatch import fnmatchcase
from functools import cache, lru_cache
from typing import TYPE_CHECKING, Any

from hashell.model.values import regular_expressions

if TYPE_CHECKING:
    from lxml.etree import _Element

# Globs of names whose values are secret.
SECRET_NAMES = ("*passw*", "*passphrase*", "*secret*", "*private_key", "*_token", "*-token")
# Globs of secret agent parameters. The additional names can be harmless in other files.
SECRET_PARAMETERS = (
    *SECRET_NAMES, "*access_key", "*api_key", "*api-key", "*apikey", "*auth_key", "*bearer*", "*bindpw",
    "*community", "erlang_cookie", "hexadecimal_kg", "*pass", "*_pw", "*psk", "*pwd", "*rootpw", "*token", "*webhook",
    "*webhook_url",
)  # fmt: skip
#: Ends a name, such as PostgreSQL's password_encryption, whose value is only a method.
_METHOD = "_encryption"
HIDDEN = "******"
SHORTEST_MASK = "***"
#: The value that the CIB has for a parameter whose real value is in files on the nodes.
PLACEHOLDER = "lrm://"
#: `secret RESOURCE set PARAMETER` in any abbreviation that the shell accepts, and the rest of the text. Mistakes count
#: too: cibsecret's order of words, and PARAMETER=VALUE.
_SET_COMMAND = (
    r"""(?is)((?<![\w-])s(?=\w)e?c?r?e?t?["']?[\s\\]+(?:[^\s\\]+[\s\\]+["']?set["']?|set\s+\S+)"""
    r"[\s\\]+[^\s\\=]+[ \t=])(.+)"
)
#: What may follow that command without being a value.
_SET_OPTIONS = r"(?<!\S)(?:-|--skip-unreachable|--file[ =]\S+)(?!\S)"

# Each of the following expressions has one group, which is the secret. They ignore case.
_WORD = r"""("[^"\n]*"|'[^'\n]*'|[^\s"'<>`-][^\s"<>`]*)"""  # one argument of a command
_URL_PATH = r"""https?://[^\s/"'<>]+/([^\s"'<>`]+)"""
#: The forms of a secret that need no parameter name, each after a text that every match contains.
_FORMS = (
    ("@", r"""https?://([^\s/:@"'<>]+)@"""),
    ("hook", r"""https?://[^\s/"'<>]*hooks?\.[^\s/"'<>]+/([^\s"'<>`]+)"""),
    ("hook", r"""https?://[^\s"'<>]*hook\w*/([^\s"'<>`]+)"""),
    ("/bot", r"""https?://[^\s/"'<>]+/bot(\d+:[\w-]+)"""),
    ("://", r"""://[^\s"'<>?]*\?(?:[^\s"'<>]*[&;])?(?:key|sig|signature|auth)=([^\s"'<>&`]+)"""),
    ("-", rf"""(?:^|[\s"'=])--?[\w-]*?(?:pass(?:word|wd|phrase)?|pwd|secret|token|api-?key)[ \t]+{_WORD}"""),
    ("#", r"(?m:^)[ \t]*#[^\n]*?passw\w*:[ \t]*(\S+)"),  # a comment
    (" '", r"(?:password|identified by) ('[^'\n]*')"),
    ("radiussecrets", r"""radiussecrets=((?:\\?"[^"\n]*"){2,})"""),  # a list in pg_hba.conf, whose quotes are doubled
    ('"', r""" \\?"(?:ldapbindpasswd|radiussecrets)=([^"\\\n]+)"""),  # an option there that is quoted as a whole
    ("authorization", r"""authorization["']?[:=][ \t]*["']?(?:bearer|basic|token)[ \t]+([^\s"'<>`]+)"""),
    ("ipmitool", rf"ipmitool\b[^\n]*?[ \t](?-i:-P)[ \t]*{_WORD}"),
    (" -p", rf"\b(?:mysql|mariadb)[\w-]*[ \t](?:[^\n]*?[ \t])?(?-i:-p){_WORD}"),
    (" -p", rf"\b(?:sshpass|fence_\w+(?:[ \t][^\n]*?)?)[ \t](?-i:-p)[ \t]*{_WORD}"),
    ("-cli", rf"\b(?:redis|valkey)-cli\b[^\n]*?[ \t]-a[ \t]+{_WORD}"),
    ("%", r"""(?:^|[\s,"'=])user(?:name)?=[^\s,%"'<>&]+%([^\s,"'<>`]+)"""),  # the options of mount.cifs
    ("%", r"""\b(?:smbclient|rpcclient|net)[ \t](?:[^\n]*?[ \t])?(?-i:-U)[ \t]*["']?[^\s%]+%([^\s"'<>`]+)"""),
    ("curl", r"""\bcurl\b[^\n]*?[ \t](?:-u|--user)[ =]?["']?[^\s:]*:([^\s"'<>`]+)"""),
)
_URL_PASSWORD = r"""://[^\s/:@"'<>\[]*:([^\s"<>]+)@"""
#: What follows the colon in `http://host:80/a@b` or `db://host:5432/shop?user=a@b`.
_PORT_AND_PATH = r"(?:80|443|8\d{3}|9\d{3})/.*|\d{1,5}/.*[?=].*"
#: An alert in crm syntax or XML, or one line of it. Whoever knows a recipient's URL can post to it.
_ALERT = r"<alert .*?</alert>|<recipient [^>]*|(?:\balert[ \t]|(?m:^)[ \t+-]*to[ \t])(?:\\\n|[^\n])*"
#: What messages and manuals write in place of a value.
_NO_VALUE = r"[(\[]?(?:lrm://|…|DIR|FILE|NAME|PASSWORD|TOKEN|VALUE)?[\])}.,:;]*"
#: A known secret is redacted as a whole word from the first length on, and inside words from the second.
_WORD_LENGTH, _DISTINCTIVE_LENGTH = 4, 8
#: The XML attributes that hold free text.
_TEXTS = ("value", "description", "exit-reason")

_Span = tuple[int, int]


# -- names and values --------------------------------------------------------------------------------------------


@lru_cache(maxsize=1024)
def is_secret(name: str) -> bool:
    """Return whether a parameter with this name holds a secret."""
    return any(fnmatchcase(name.lower(), glob) for glob in SECRET_PARAMETERS) and not name.endswith(_METHOD)


def has_secrets(cib: _Element) -> bool:
    """Return whether any value in the configuration is `lrm://`, the placeholder for a stored secret."""
    return cib.find(f"configuration//nvpair[@value='{PLACEHOLDER}']") is not None


def has_masks(element: _Element, mask: str = HIDDEN) -> bool:
    """Return whether any XML attribute in an element or below it contains the redaction placeholder."""
    return bool(element.xpath("boolean(.//@*[contains(., $mask)])", mask=mask))


def is_mask(value: str) -> bool:
    """Return whether a value is a row of asterisks, as this or another tool prints in place of a secret."""
    return value.startswith(SHORTEST_MASK) and not value.strip("*")


def is_redacted_value(value: str) -> bool:
    """Return whether a value contains the redaction placeholder instead of the real secret."""
    if HIDDEN not in value:
        return False
    return value == HIDDEN or bool(_find_in_value(value.replace(HIDDEN, "x"), is_prose=True, is_in_alert=True))


def redact_value(name: str, value: str, globs: Iterable[str] = ()) -> str:
    """Return the value of a parameter or attribute for display. `globs` match further names that count as secret."""
    if value != PLACEHOLDER and (is_secret(name) or any(fnmatchcase(name, glob) for glob in globs)):
        return HIDDEN
    return redact_configuration(value)


# -- XML ---------------------------------------------------------------------------------------------------------


def mask_attribute(element: _Element, attribute: str = "value") -> str:
    """Return the value of an element's XML attribute for display."""
    value = element.get(attribute, "")
    if value != PLACEHOLDER and is_secret(_name_of(element, attribute)):
        return HIDDEN
    return _replace(value, _find_in_attribute(element, attribute))


def redact_tree(
    root: _Element, globs: Collection[str] = (), known: Collection[str] = (), aliased: Collection[str] | None = None
) -> None:
    """Redact the secrets in the attributes and comments of an XML tree, in place.

    `globs` match further names that count as secret. `known` values are redacted in free text. If the tree is only a
    part of a CIB, `aliased` is the result of `list_aliased_secrets` for the whole.
    """
    aliased = list_aliased_secrets(root) if aliased is None else aliased
    for element in root.iter():
        if not isinstance(element.tag, str):
            element.text = redact_known_values(redact_comment(element.text or ""), known)
            continue
        for attribute in map(str, element.attrib):
            value = element.get(attribute, "")
            if not _name_of(element, attribute) or value == PLACEHOLDER:
                continue
            shown = mask_attribute(element, attribute)
            if attribute == "value":
                name = _name_of(element, attribute)
                if element.get("id") in aliased or any(fnmatchcase(name, glob) for glob in globs):
                    shown = HIDDEN
            if known and (attribute in _TEXTS or " " in value):
                shown = redact_known_values(shown, known)
            if shown != value:
                element.set(attribute, shown)


def redact_comment(comment: str) -> str:
    """Redact the secrets in a comment, where `password: VALUE` is common too."""
    return _replace(comment, _find_in_value(comment, is_prose=True))


def copy_redacted(root: _Element, globs: Collection[str] = ()) -> _Element:
    """Return a copy of an XML tree for display. `globs` match further names that count as secret."""
    from copy import deepcopy

    shown = deepcopy(root)
    redact_tree(shown, globs)
    entries = [entry for entry in shown.iterfind(".//lrm_rsc_op[@exit-reason]") if entry.get("exit-reason")]
    known = list_secret_values(root) if entries else ()
    for entry in entries:  # Pacemaker's executor stores what an agent prints
        entry.set("exit-reason", redact_known_values(entry.get("exit-reason", ""), known))
    return shown


def list_aliased_secrets(root: _Element) -> frozenset[str]:
    """Return the ids of the nvpairs that another one refers to under the name of a secret."""
    references = root.iterfind(".//nvpair[@id-ref]")
    return frozenset(pair.get("id-ref", "") for pair in references if is_secret(pair.get("name", "")))


def list_secret_values(root: _Element) -> set[str]:
    """Return the secrets in a CIB, to be recognized in logs and messages.

    A secret that is also the name of a resource, node or agent is left out, because masking that name would reveal it.
    """
    found: set[str] = set()
    names: set[str] = set()
    aliased = list_aliased_secrets(root)
    for element in root.iter("*"):
        names.update(element.get(attribute, "") for attribute in ("id", "uname", "type"))
        if value := element.get("value", ""):
            name = "password" if element.get("id") in aliased else _name_of(element, "value")
            found.update(list_secret_parts(name, value))
            found.update(value[start:end] for start, end in _find_in_attribute(element, "value"))
    return found - names


def list_secret_parts(name: str, value: str) -> list[str]:
    """Return what is secret in a parameter's value: all of it, or parts such as the password in a URL."""
    parts = [value[start:end] for start, end in _find_in_value(value)]
    is_path = name.endswith(("file", "script")) and re.fullmatch(r"/\S+", value)
    return [value, *parts] if is_secret(name) and value != PLACEHOLDER and not is_path else parts


def _name_of(element: _Element, attribute: str) -> str:
    """Return the name that decides whether an XML attribute is secret, or "" if it identifies an object."""
    if attribute == "value":
        return element.get("name") or element.get("attribute") or attribute
    if attribute == "target-value":
        return element.get("target-attribute", attribute)
    return "" if attribute in ("id", "id-ref") else attribute


def _find_in_attribute(element: _Element, attribute: str) -> list[_Span]:
    value = element.get(attribute, "")
    is_in_alert = "://" in value and any(each.tag in ("alert", "recipient") for each in element.iterancestors())
    return _find_in_value(
        value, is_prose=attribute == "description", is_in_alert=is_in_alert or element.tag == "recipient"
    )


def _find_in_value(value: str, *, is_prose: bool = False, is_in_alert: bool = False) -> list[_Span]:
    spans = _find_secrets(value)
    if is_prose and _mentions(value.lower(), SECRET_NAMES):
        spans += _find_named(value, SECRET_NAMES, ":")
    if is_in_alert and "://" in value:
        spans += _search(_URL_PATH, value)
    return spans


# -- commands ----------------------------------------------------------------------------------------------------


def redact_secret_argument(line: str, *, keep_length: bool = False) -> str:
    """Return a command line with the value of `resource secret … set` redacted."""
    found = re.search(_SET_COMMAND, line)
    if found is None or not re.sub(_SET_OPTIONS, "", found[2]).strip():
        return line
    return line[: found.start(2)] + (re.sub(".", "*", found[2]) if keep_length else HIDDEN)


def has_secret_argument(line: str) -> bool:
    """Check whether a command line passes a value to `resource secret … set`."""
    return redact_secret_argument(line) != line


def redact_command(command: str) -> str:
    """Return a line of shell input with its secrets redacted. A line without any is returned as it was typed."""
    import shlex

    command = redact_secret_argument(command)
    try:
        words = shlex.split(command)
    except ValueError:
        return redact_configuration(command)
    shown = redact_words(words)
    if shown == words:
        return redact_configuration(command)
    return " ".join(word if re.fullmatch(r"[\w.@:/=*-]+", word) else shlex.quote(word) for word in shown)


def redact_words(words: list[str]) -> list[str]:
    """Redact the secrets in the arguments of a command or the words of a statement, including `set NAME VALUE`."""
    shown = []
    for index, word in enumerate(words):
        name, equals, value = word.partition("=")
        verb, previous = ["", "", *words[:index]][-2:]
        is_assigned = verb == "set" and not previous.startswith("totem.") and is_secret(previous.rpartition(".")[2])
        is_compared = previous.rpartition(":")[2] in ("eq", "ne") and is_secret(verb)
        if (is_assigned or is_compared) and "=" not in previous and word != PLACEHOLDER and not word.startswith("--"):
            shown.append(HIDDEN)
        elif equals and re.fullmatch(r"[\w.$:-]+", name) and is_secret(name) and not _is_harmless(name, value):
            shown.append(f"{name}={redact_value(name, value)}")
        else:
            shown.append(_replace(word, _find_in_value(word, is_in_alert="alert" in words[:index])))
    return shown


# -- text --------------------------------------------------------------------------------------------------------


def redact_configuration(text: str) -> str:
    """Redact whatever has the form of a secret in crm statements, XML or a message. Line numbers do not change."""
    return _replace(text, _find_secrets(text))


def redact_keeping_columns(configuration: str) -> str:
    """Redact the secrets in crm statements character by character, so that columns stay aligned."""
    return _replace(configuration, _find_secrets(configuration), _mask_each_character)


def redact_named_values(text: str, names: Iterable[str] = SECRET_NAMES, *, is_xml: bool = False) -> str:
    """Redact a file of any format: as `redact_configuration` does, and also NAME=VALUE and NAME: VALUE for these names.

    Names are globs (`passw*`) or regular expressions (`passw.*`); an invalid one raises PatternError. With `is_xml`,
    only the values of nvpairs are redacted, so that the result of `redact_tree` stays well-formed.
    """
    if is_xml:
        return _replace(text, _find_in_nvpairs(text, _join_names(names)))
    return _replace(text, [*_find_secrets(text), *_find_named(text, tuple(names), "=:")])


def redact_file(text: str, names: Iterable[str] = SECRET_NAMES) -> str:
    """Redact a host's configuration file or log as `redact_named_values` does, and the key in a corosync.conf."""
    if "totem" in text:
        text = re.sub(r"(?m)^([ \t]*key[ \t]*:[ \t]*).*$", rf"\1{HIDDEN}", text)
    return redact_named_values(text, names)


def redact_known_values(text: str, secrets: Iterable[str]) -> str:
    """Redact values that are known to be secret wherever they appear, also if they are escaped for XML or a URL."""
    spans: list[_Span] = []
    for secret in {spelling for each in secrets for spelling in _list_spellings(each) if spelling in text}:
        escaped = re.escape(secret)
        if len(secret) < _DISTINCTIVE_LENGTH:
            escaped = rf"(?:(?<![\w-])|(?<= -\w)){escaped}(?![\w-])"
        spans += (found.span() for found in re.finditer(escaped, text))
    return _replace(text, spans)


def redact_log_line(line: str, secrets: Iterable[str]) -> str:
    """Redact known secrets in text that another program wrote, and whatever else has the form of one."""
    return redact_configuration(redact_known_values(line, secrets))


def redact_data(data: Any) -> Any:
    """Return a copy of JSON data with the secrets in its strings redacted."""
    if isinstance(data, dict):
        return {key: redact_data(value) for key, value in data.items()}
    if isinstance(data, list | tuple):
        return [redact_data(value) for value in data]
    return redact_configuration(data) if isinstance(data, str) else data


def redact_diff(lines: Iterable[str], *texts: tuple[str, str]) -> list[str]:
    """Redact the lines of a unified diff, given each compared text with and without its secrets.

    A changed secret still shows as a changed line.
    """
    shown: dict[str, str] = {}
    for plain, redacted in texts:
        replacements = iter(redacted.splitlines())
        for line in plain.splitlines():
            replacement = next(replacements, HIDDEN)
            if replacement != line:
                shown[line] = replacement
    return [line[:1] + shown.get(line[1:], line[1:]) for line in lines]


@lru_cache(maxsize=1024)
def _list_spellings(secret: str) -> frozenset[str]:
    """Return the ways in which the lines of a secret may be written, except those that are too common to mask."""
    from html import escape
    from urllib.parse import quote, unquote

    from hashell.model.values.scalars import boolean

    lines = {line.strip().strip("'\"") for line in secret.splitlines()} - {PLACEHOLDER}
    spellings = {
        spelling
        for line in lines
        for spelling in (
            line,
            escape(line, quote=False).replace('"', "&quot;"),
            line.replace("\\", "\\\\").replace('"', '\\"'),
            quote(line, safe="", errors="replace"),
            unquote(line),
        )
        if len(line.strip("*")) >= _WORD_LENGTH and boolean(line) is None
    }
    return frozenset(each for each in spellings if len(each) >= _WORD_LENGTH)


def _find_secrets(text: str) -> list[_Span]:
    """Return the positions of the secrets that have a known form. Most texts need no regular expression."""
    if " " not in text and "=" not in text and ":" not in text:
        return []
    lower = text.lower()
    is_named = _mentions(lower, SECRET_PARAMETERS)
    spans = _find_named(text, SECRET_PARAMETERS, "=") if is_named else []  # ":" would match `vault-secret:Promoted`
    for sign, pattern in _FORMS:
        if sign in lower and (is_named or sign != "-"):
            spans += _search(pattern, text)
    if "://" in text:
        logins = _search(_URL_PASSWORD, text) if "@" in text else []
        spans += [(start, end) for start, end in logins if not re.fullmatch(_PORT_AND_PATH, text[start:end])]
        for start, end in _search(f"({_ALERT})", text):
            spans += [(start + first, start + last) for first, last in _search(_URL_PATH, text[start:end])]
    return spans


def _find_named(text: str, names: tuple[str, ...], signs: str) -> list[_Span]:
    """Return the positions of the values that a text assigns to the given names, in nvpairs or after one of `signs`."""
    name = _join_names(names)
    # `password= and` assigns nothing, but `password = x` and `password: x` do.
    operators = ["=", r"[ \t]+=[ \t]*", r"""["'][ \t]*[:=][ \t]*""", *([r"[ \t]*:[ \t]*"] if ":" in signs else [])]
    before = rf"\b{name}(?:{'|'.join(operators)})"
    bare = r"""[^\s"',;&<>`\\]"""
    patterns = [
        rf"{before}({bare}+)",
        # The second form takes `a,b` whole. The first still finds the next name in `password=a,token=b`.
        rf"""{before}({bare}+(?:[,;&'`\\]+[^\s"',;&<>`\\=]+)+)(?:[\s"<>,;&]|$)""",
        rf"""{before}(?:\\"(.*?)\\"|"((?:\\.|[^\\"])*)"|'((?:\\.|[^\\'])*)'|&quot;(.*?)&quot;|["']([^\n]*))""",
        rf"""\b{name}[ \t]+(?:\w+:)?(?:eq|ne)[ \t]+("[^"\n]*"|[^\s"]+)""",  # a rule's expression
    ]
    return [*(span for pattern in patterns for span in _search(pattern, text)), *_find_in_nvpairs(text, name)]


def _find_in_nvpairs(text: str, name: str) -> list[_Span]:
    """Return the positions of the values of the nvpairs and expressions whose name matches a regular expression."""
    if "value=" not in text:
        return []
    patterns = [rf"nvpair\[@id='[^']*{name}'\][^\n]*?@value=([^\n]*)"]  # as Pacemaker logs a change
    for quote in "\"'":
        whole, value = f"(?:name|attribute)={quote}{name}{quote}", f"value={quote}([^{quote}]*)"
        patterns += [rf"{whole}[^<>]*?\b{value}", rf"\b{value}{quote}[^<>]*?\b{whole}"]
    return [span for pattern in patterns for span in _search(pattern, text)]


def _join_names(names: Iterable[str]) -> str:
    return f"(?:{'|'.join(map(_name_regex, names))})"


def _search(pattern: str, text: str) -> list[_Span]:
    """Return the position of the group in each match, unless the match is known to be harmless."""
    text = text.encode("utf-8", "replace").decode()  # RE2 cannot take the escapes of undecodable bytes
    spans = []
    for found in _compile(pattern).finditer(text):
        number, value = next((number, each) for number, each in enumerate(found.groups(), 1) if each is not None)
        start, end = found.span(number)
        label = text[max(found.span(0)[0], start - 12) : start]
        if not re.fullmatch(_NO_VALUE, value) and not _is_harmless(label, value):
            spans.append((start, end))
    return spans


def _is_harmless(label: str, value: str) -> bool:
    """Return whether an assignment only resembles that of a secret: a path, a method, or Corosync's token timeout."""
    label = label.lower().rstrip(" \t=:\"'")
    is_timeout = label.endswith("token") and re.fullmatch(r"\d{1,6}(?:ms)?[).,]*", value) is not None
    return is_timeout or label.endswith(("file", _METHOD))


def _replace(text: str, spans: Iterable[_Span], mask: Callable[[str], str] | None = None) -> str:
    """Replace each part of a text that the spans cover with one mask."""
    merged: list[list[int]] = []
    for start, end in sorted(spans):
        if merged and start <= merged[-1][1]:
            merged[-1][1] = max(merged[-1][1], end)
        else:
            merged.append([start, end])
    pieces, position = [], 0
    for start, end in merged:
        secret = text[start:end]
        pieces += [text[position:start], mask(secret) if mask else HIDDEN + "\n" * secret.count("\n")]
        position = end
    return "".join([*pieces, text[position:]])


def _mask_each_character(secret: str) -> str:
    from unicodedata import east_asian_width  # slow to import and rarely needed

    return "".join(c if c == "\n" else "\uff0a" if east_asian_width(c) in "WF" else "*" for c in secret)


def _mentions(lower: str, globs: tuple[str, ...]) -> bool:
    return any(glob.strip("*") in lower for glob in globs)


@cache
def _compile(pattern: str) -> regular_expressions.Pattern:
    return regular_expressions.compile_re2(f"(?is){pattern}", groups=True)


def _name_regex(pattern: str) -> str:
    """Convert a pattern for secret parameter names, such as `passw*`, to a regex that finds such names in text.

    Wildcards match only letters, digits, `_` and `-`, so that they cannot run past the end of a name. A pattern with
    only those characters, `*` and `?` is read as a glob, and any other as a regex.
    """
    if re.fullmatch(r"[\w*?-]*", pattern):
        return "".join(r"[\w-]*" if c == "*" else r"[\w-]" if c == "?" else re.escape(c) for c in pattern)
    pieces = re.findall(r"\\.|\[\^?\]?[^\]]*\]|\((?!\?)|.", pattern, re.DOTALL)
    return "(?:" + "".join({".": r"[\w-]", "(": "(?:", "^": "", "$": ""}.get(piece, piece) for piece in pieces) + ")"
