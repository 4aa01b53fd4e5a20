"""Redaction of secrets."""

from __future__ import annotations

import re

import pytest
from lxml import etree

from hashell.model.secrets import (
    copy_redacted,
    is_redacted_value,
    is_secret,
    redact_configuration,
    redact_keeping_columns,
    redact_known_values,
    redact_named_values,
    redact_secret_argument,
)


def test_redaction_keeps_the_columns() -> None:
    text = 'primitive p fence_x params \\\n  passwd="a\\"b 漢" ip=1 \\\n  token=x'
    assert redact_keeping_columns(text) == 'primitive p fence_x params \\\n  passwd="*****＊" ip=1 \\\n  token=*'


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
        "ldap_bindpw",
        "rootpw",
        "psk",
        "tls_private_key",
        "bearer",
    ],
)
def test_common_secret_parameter_names_are_redacted(name: str) -> None:
    assert is_secret(name)
    assert redact_configuration(f"primitive p x params {name}=TOP ip=1") == f"primitive p x params {name}=****** ip=1"
    logged = f"+  /cib/configuration//nvpair[@id='p-instance_attributes-{name}']:  @value="
    assert redact_configuration(f"{logged}TOP SECRET\n{logged}TOP") == f"{logged}******\n{logged}******"


@pytest.mark.parametrize(
    "text",
    [
        "token: 1000\ntoken_retransmit: 238",
        "passthru=1 token_file=/etc/x",
        "http://h:80/a@b",
        "set totem.token=3000 (check username= and password= too)",
        "use `passwd=lrm://`, password_file=/root/bmc or --secrets DIR",
        "cannot connect to http://127.0.0.1/server-status",
        "mysql -P 3306 --port 3306",
    ],
)
def test_text_that_only_resembles_a_secret_is_kept(text: str) -> None:
    assert redact_named_values(text) == redact_configuration(text) == text


@pytest.mark.parametrize(
    "text",
    [
        "redis://:<a/b>@db1/0",
        "https://<token>@git.example/repo",
        "https://hooks.example/<services/T0/B0>",
        "https://chat.example/api/webhooks/<1/abc>",
        "https://api.example/bot<12:abc>/send",
        "https://api.example/send?room=1&key=<abc>&x=1",
        "-e MYSQL_PWD=<a,b> --password <'c d'> --verbose",
        "user=u,password=<a>,token=<b>,vers=3",
        'opts="-e PASSWORD=\\"<a b>\\" -v"',
        '{"password": "<a b>", "user": "u"}',
        'passwd="<never closed>',
        "curl -H 'Authorization: Bearer <abc>' -u me:<pw> x",
        "ipmitool -p 623 -P <abc> power",
        "mysql -u root -p<abc>",
        "options=user=u%<abc>,vers=3",
        "smbclient //files/share -U u%<abc> -c ls",
        "https://db.example/?user=a%40b",
        "rule -inf: db_password eq <abc> and x eq y",
        "alert a /bin/a to https://a.example/<x> \\\n\tto { https://b.example/<y> }",
    ],
)
def test_only_the_secret_part_of_a_text_is_redacted(text: str) -> None:
    hidden = re.sub("<.*?>", "******", text)
    assert redact_configuration(re.sub("[<>]", "", text)) == hidden == redact_configuration(hidden)


@pytest.mark.parametrize(
    ("secret", "line", "shown"),
    [
        ("s3cr&t pw", "a s3cr&amp;t pw b s3cr%26t%20pw", "a ****** b ******"),
        ("long-secret", "xlong-secrety", "x******y"),
        ("root", "chroot as root", "chroot as ******"),
        ("true", "it is true", "it is true"),
    ],
)
def test_known_values_are_redacted_in_free_text(secret: str, line: str, shown: str) -> None:
    assert redact_known_values(line, [secret]) == shown


def test_password_in_a_url_is_redacted_in_any_parameter() -> None:
    hidden = 'params dsn="postgres://web:******@db1/shop"'
    assert redact_configuration(hidden.replace("******", "T@P")) == hidden
    assert is_redacted_value("postgres://web:******@db1/shop") and not is_redacted_value("****** do not edit ******")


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
    assert "Hush" not in redact_secret_argument(line)


@pytest.mark.parametrize("line", ["secret db set pin", "secret db set pin --file /a", "param secret set pin 1"])
def test_a_line_without_a_secret_value_is_kept(line: str) -> None:
    assert redact_secret_argument(line) == line


def test_a_value_is_secret_if_a_reference_gives_it_a_secret_name() -> None:
    xml = '<cib><nvpair id="a" name="fake" value="Hush"/><nvpair id-ref="a" name="passwd"/></cib>'
    assert b"Hush" not in etree.tostring(copy_redacted(etree.fromstring(xml)))
