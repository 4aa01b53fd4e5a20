"""Secrets under stars."""

from __future__ import annotations

import pytest

from hashell.model.secrets import cover_secret_argument, covered, is_secret, masked, stands_for_secret, without_secrets


def test_a_covered_secret_leaves_everything_in_its_place() -> None:
    text = 'primitive p fence_x params \\\n  passwd="a\\"b 漢" ip=1 \\\n  token=x'
    assert covered(text) == 'primitive p fence_x params \\\n  passwd="*****＊" ip=1 \\\n  token=*'


@pytest.mark.parametrize(
    "name",
    [
        "api_token",
        "plug_token",
        "token",
        "passphrase",
        "pass",
        "dbpass",
        "admin_pw",
        "psk",
        "tls_private_key",
        "bearer",
    ],
)
def test_what_people_call_a_secret_in_their_own_agents_is_one(name: str) -> None:
    assert is_secret(name)
    assert without_secrets(f"primitive p x params {name}=TOP ip=1") == f"primitive p x params {name}=****** ip=1"
    logged = f"+  /cib/configuration//nvpair[@id='p-instance_attributes-{name}']:  @value="
    assert without_secrets(f"{logged}TOP SECRET\n{logged}TOP") == f"{logged}******\n{logged}******"


@pytest.mark.parametrize(
    "text", ["token: 1000\ntoken_retransmit: 238", "passthru=1 token_file=/etc/x", "http://h:80/a@b"]
)
def test_what_only_looks_like_a_secret_stays(text: str) -> None:
    assert masked(text) == without_secrets(text) == text


def test_a_password_in_an_address_is_one_whatever_has_it() -> None:
    hidden = 'params dsn="postgres://web:******@db1/shop"'
    assert without_secrets(hidden.replace("******", "T@P")) == hidden
    assert stands_for_secret("dsn", "postgres://web:******@db1/shop") and not stands_for_secret("dsn", "******")


@pytest.mark.parametrize(
    "line",
    [
        "resource secret db set pin Hush",
        "crm rsc SCRT db set pin --skip-unreachable 'a Hush'",
        "se db set pin \\\n Hush",
        "status\nsecret db set pin=Hush",
        "secret set db pin Hush",
    ],
)
def test_the_value_of_secret_set_is_redacted(line: str) -> None:
    assert "Hush" not in cover_secret_argument(line)


@pytest.mark.parametrize("line", ["secret db set pin", "secret db set pin --file /a", "param secret set pin 1"])
def test_a_line_without_a_secret_value_is_kept(line: str) -> None:
    assert cover_secret_argument(line) == line
