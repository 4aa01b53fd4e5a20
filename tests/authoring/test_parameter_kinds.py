"""Each wizard parameter admits what its program accepts, and reaches the CIB in the form that the program needs."""

from __future__ import annotations

from pathlib import Path

import pytest
from hypothesis import assume, example, given
from hypothesis import strategies as st
from lxml import etree

from hashell.authoring.parameter_kinds import READERS
from hashell.authoring.wizards import load_wizard, wizard_names
from hashell.grammar.parse.parser import CrmParser
from hashell.model.diagnostics import HashellError
from tests.support.hashellcommand import Hashell

REQUIRED = {
    "clients": "192.0.2.0/24", "clientspec": "*", "controllers": "node1=192.0.2.1", "device": "/dev/sdb",
    "devices": "/dev/sdb", "directory": "/srv", "disk": "/dev/sdb", "ip": "192.0.2.5", "nodes": "node1",
    "path": "/bin/true",
}  # fmt: skip
REDFISH, IPMI = "fencing-redfish", "fencing-ipmi"


def complete(wizard: str, **values: str) -> dict[str, str]:
    parameters = load_wizard(wizard).with_preparation().parameters
    return {each.name: REQUIRED.get(each.name, "x") for each in parameters if each.required} | values


def read(wizard: str, **values: str) -> dict[str, str]:
    return load_wizard(wizard).with_preparation().values(complete(wizard, **values))


def generate(wizard: str, **values: str) -> dict[str, etree._Element]:
    text = load_wizard(wizard).with_preparation().generate(complete(wizard, **values))
    return {each.id: each.element for each in CrmParser().parse_text(text).check()}


def parameters(element: etree._Element) -> dict[str, str]:
    return {pair.get("name"): pair.get("value") for pair in element.iterfind("instance_attributes/nvpair")}


@pytest.mark.parametrize("name", wizard_names())
def test_library_has_known_kinds_and_normalized_defaults(name: str) -> None:
    values = read(name)
    for each in load_wizard(name).with_preparation().parameters:
        assert each.kind in (*READERS, "string", "list", "node", "resource")
        assert each.required or values[each.name] == each.default


@pytest.mark.parametrize(
    ("wizard", "name", "typed", "stored"),
    [
        (REDFISH, "controllers", "a=2001:db8::1 b=[2001:db8::2]", "a=[2001:db8::1],b=[2001:db8::2]"),
        (REDFISH, "controllers", "a=bmc-a.example.org:8443,b=192.0.2.2", None),
        (IPMI, "controllers", "a=2001:db8::1, b=[2001:db8::2]", "a=2001:db8::1,b=2001:db8::2"),
        (REDFISH, "password", ' Grüße"1\\', None),
        (IPMI, "password", "x" * 20, None),
        (REDFISH, "ssl_insecure", "yes", "1"),
        (REDFISH, "ssl_insecure", "0", ""),
        (IPMI, "delay", "node1:5s;node2:0", None),
        ("nfs", "clients", "2001:db8::/64 2001:db8::1", "[2001:db8::]/64,[2001:db8::1]"),
        ("nfs", "clients", "[2001:db8::/64],192.0.2.5/255.255.255.0,*.example.org,web[0-9],@staff,*", None),
        ("nfs", "options", "rw, sync", "rw,sync"),
        ("nfs", "fsid", "6ba7b810-9dad-11d1-80b4-00c04fd430c8", None),
        ("nfs-drbd", "minor", "01", "1"),
        ("exportfs", "wait_for_leasetime_on_stop", "Yes", "true"),
        ("exportfs", "directory", "/srv/a /srv/b", None),
        ("nginx", "ip", "[2001:DB8::5]", "2001:DB8::5"),
        ("nginx", "cidr_netmask", "255.255.255.0", None),
        ("website", "ip", "127.0.0.100", None),
        ("virtual-ip", "broadcast", "+", None),
        ("connectivity", "hosts", "gateway,[2001:db8::1]", "gateway 2001:db8::1"),
        ("connectivity", "hosts", "a  b", None),
        (
            "postgresql-ha",
            "clients",
            "192.0.2.7,10.0.0.0/255.0.0.0 2001:DB8::/64",
            "192.0.2.7/32,10.0.0.0/8,2001:DB8::/64",
        ),
        ("sbd", "devices", "/dev/a;/dev/b", "/dev/a,/dev/b"),
        ("sbd", "devices", "/dev/a, /dev/b", None),
        ("n-to-n", "stickiness", "-INFINITY", None),
    ],
)
def test_value_is_stored_as_its_program_needs_it(wizard: str, name: str, typed: str, stored: str | None) -> None:
    values = read(wizard, **{name: typed})
    assert values[name] == (typed if stored is None else stored)
    assert read(wizard, **values) == values


@pytest.mark.parametrize(
    ("wizard", "name", "values"),
    [
        (
            REDFISH,
            "controllers",
            ["a=x,A=y", "a=[2001:db8::1]:443", "a=fe80::1%eth0", "a=192.0.2.300", "a=", ",", "a=x:0"],
        ),
        (IPMI, "controllers", ["a=x:623", "a=2001:db8:::1", "a=-x"]),
        (REDFISH, "username", ["a:b", "lab ", '"lab"', "лаб"]),
        (REDFISH, "password", ["s3cret€", "s3cret\t", '"s3cret"', "s3cret\nx", "s3cret\udcfc"]),
        (IPMI, "username", ["x" * 17]),
        (IPMI, "password", ["s3cret" + "ü" * 8, "s3cret "]),
        (REDFISH, "ssl_insecure", ["2", "INFINITY"]),
        (IPMI, "delay", ["soon", "-5", "node1:x"]),
        ("nfs", "clients", ["192.0.2.0/33", "192.0.2.0/24(rw)", "a,b:c", ",", "192.0.2.256"]),
        ("nfs", "directory", ["srv", "/srv/a b"]),
        ("nfs", "fsid", ["INFINITY"]),
        ("nfs-drbd", "minor", ["-1", "1048576"]),
        ("nfs-drbd", "scope", ["my_nfs", "nfs-", "2001:db8::5", "a" * 65]),
        ("nginx", "ip", ["224.0.0.1", "ff02::1", "127.0.0.1", "::1", "0.0.0.0", "::", "255.255.255.255"]),
        ("nginx", "ip", ["192.0.2.5/24", "fe80::5", "fe80::5%eth0", "::ffff:192.0.2.5"]),
        ("nginx", "cidr_netmask", ["0", "33", "0.0.0.255", "255.0.255.0", "٢٤"]),
        ("website", "port", ["0", "65536", "INFINITY"]),
        ("postgresql-ha", "copies", ["0", "-3", "INFINITY"]),
        ("postgresql-paf", "user", ["pg_copy", "a" * 64]),
        ("n-to-n", "capacity", ["-1", "INFINITY"]),
        ("sbd", "devices", ["sdb", "/dev/a,/dev/a", "/a,/b,/c,/d"]),
        ("sbd", "timeout", ["long"]),
    ],
)
def test_unusable_value_is_refused(wizard: str, name: str, values: list[str]) -> None:
    for value in values:
        with pytest.raises(HashellError) as caught:
            read(wizard, **{name: value})
        [error] = caught.value.diagnostics
        assert f"{name}=" in error.text() and error.remedy() and "s3cret" not in error.text()


@pytest.mark.parametrize(
    ("address", "netmask", "is_usable"),
    [
        ("192.0.2.0", "24", False),
        ("192.0.2.255", "255.255.255.0", False),
        ("192.0.2.255", "22", True),
        ("192.0.2.0", "31", True),
        ("2001:db8::5", "64", True),
        ("2001:db8::5", "255.255.255.0", False),
    ],
)
def test_virtual_ip_must_suit_its_netmask(address: str, netmask: str, is_usable: bool) -> None:
    try:
        read("virtual-ip", ip=address, cidr_netmask=netmask)
    except HashellError:
        assert not is_usable
    else:
        assert is_usable


@pytest.mark.parametrize(("wizard", "export"), [("nfs", "nfs-export"), ("nfs-drbd", "nfs-share")])
@pytest.mark.parametrize("clients", [["192.0.2.0/24"], ["192.0.2.0/24", "[2001:db8::]/64", "*.example.org"]])
def test_each_client_gets_an_export_before_the_address(wizard: str, export: str, clients: list[str]) -> None:
    objects = generate(wizard, clients=",".join(clients))
    ids = [export, f"{export}-2", f"{export}-3"][: len(clients)]
    assert [parameters(objects[each])["clientspec"] for each in ids] == clients
    assert [each.get("id") for each in objects["nfs"] if each.tag != "meta_attributes"][2:] == [*ids, "nfs-ip"]


def test_scope_reaches_the_server_only_if_given() -> None:
    assert parameters(generate("nfs-drbd", scope="files")["nfs-server"])["nfs_server_scope"] == "files"
    assert "nfs_server_scope" not in parameters(generate("nfs-drbd")["nfs-server"])


@given(st.text("ab \\\"'$#=;:@{}ü", min_size=1))
@example("CORP\\lab")
@example("${id}")
def test_text_reaches_the_cib_exactly(text: str) -> None:
    recipient = f"https://example.org/{text}"
    assert generate("alert-script", recipient=recipient)["alert"].find("recipient").get("value") == recipient
    assume(not load_wizard(REDFISH).parameter("username").problem(text))
    assert parameters(generate(REDFISH, username=text)["power-node1"])["username"] == text


@pytest.mark.parametrize("password", ["s3cret", "s3cret\\", 'a" s3cret', "a\\\" s3cret'", "\x01s3cret", "s3cret€"])
def test_password_is_never_printed(hashell: Hashell, cib_file: Path, password: str) -> None:
    words = ["controllers=node1=2001:db8::1,node2=2001:db8::2", "username=CORP\\lab", f"password={password}"]
    result = hashell("script", "run", REDFISH, *words)
    assert "s3cret" not in result.out + result.err
    if password.isascii() and password.isprintable():
        stored = parameters(etree.parse(cib_file).find(".//primitive[@id='power-node1']"))
        assert (stored["ip"], stored["username"], stored["password"]) == ("[2001:db8::1]", "CORP\\lab", password)
