"""The importer accounts for every line, creates each address once, and prints a script that loads."""

import random
from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell


@pytest.fixture(autouse=True)
def _enter_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def instance(body: str = "", name: str = "v", address: str = "192.0.2.1") -> str:
    return f"vrrp_instance {name} {{\n{body}\nvirtual_ipaddress {{\n{address}\n}}\n}}\n"


def import_and_load(hashell: Hashell, *texts: str, encoding: str = "utf-8") -> tuple[str, str]:
    for number, text in enumerate(texts, 1):
        Path(f"{number}.conf").write_bytes(text.encode(encoding))
    result = hashell("from-keepalived", *(f"node{n + 1}={n + 1}.conf" for n in range(len(texts))))
    assert result.code == 0, result.err
    Path("out.crm").write_text(result.out)
    loaded = hashell("-F", "configure", "load", "update", "out.crm")
    assert loaded.code == 0, loaded.err
    return result.out, result.err


def test_names_and_interfaces_may_differ(hashell: Hashell) -> None:
    out, err = import_and_load(hashell, instance("interface eth0"), instance("interface ens18", "w"))
    assert (out.count("primitive"), out.count("location"), err) == (1, 2, "")
    assert "node1 nic=eth0" in out and "node2 nic=ens18" in out and "cidr_netmask=32" in out


def test_router_ids_separate_link_local_addresses(hashell: Hashell) -> None:
    text = "".join(instance(f"virtual_router_id {n}\ninterface eth{n}", f"v{n}", "fe80::1/64") for n in (1, 2))
    assert import_and_load(hashell, text, text)[0].count("ip=") == 2


def test_conditions_parameters_and_includes(hashell: Hashell) -> None:
    Path("more.inc").write_text("virtual_ipaddress { $VIP }")
    text = "$VIP=192.0.2.2\n$P=90\n" + instance("@node1 priority ${P}\n@^node1 priority 200#x\ninclude *.inc")
    out, err = import_and_load(hashell, text, text)
    assert "90: node1" in out and "200: node2" in out and out.count("ip=") == 2 and not err


@pytest.mark.parametrize("service", ["sshd", "NetworkManager", "in-house-vpn", "nginx"])
def test_only_client_facing_services_are_taken_over(hashell: Hashell, service: str) -> None:
    text = f'vrrp_script c {{ script "pidof {service}" }}\nvrrp_sync_group g {{ group {{ v }} track_script {{ c }} }}\n'
    out, err = import_and_load(hashell, text + instance())
    assert service in err and (service in out) == ("disable" in err) == (service == "nginx")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "gbk", "shift_jis"])
def test_encoding_does_not_change_the_result(hashell: Hashell, encoding: str) -> None:
    text = instance("# 表\npriority 7").replace("\n", "\r")
    assert import_and_load(hashell, text, encoding=encoding) == import_and_load(hashell, instance("priority 7"))


@pytest.mark.parametrize("text", ["\ninclude k", "$A=${A}${A}${A}x\n$A", "\npriority\u00a01", "\na \x1b"])
def test_cycles_and_invisible_characters_are_refused(hashell: Hashell, text: str) -> None:
    Path("k").write_text(text)
    result = hashell("from-keepalived", "k")
    assert result.code == 1 and "k:2" in result.err and not result.out


@pytest.mark.parametrize("seed", range(20))
def test_every_line_is_translated_or_reported(hashell: Hashell, seed: int) -> None:
    """Each generated line carries a unique number, which must appear in the script or in a warning."""
    rng = random.Random(seed)
    forms = ["priority %", "priority $P%", "interface e%", "unknown%", "block% { a }", "nopreempt %", "include no%"]
    forms += ["@h% priority 1", "track_script { c weight % }", "track_script { s% }", "use_vmac m%"]
    forms += [f"virtual_ipaddress {{ {entry} }}" for entry in ("10.0.0.%", "fd00::%/64", "$V%", "10.0.0.%/99")]
    names = ["nginx", "nginx-everywhere", "v", "v-1", "1", "meta", "node1", "v-monitor-10s", "a:b", "主", "rule"]
    numbers = [str(number) for number in range(201, 225)]
    lines = (rng.choice(forms).replace("%", number) for number in numbers)
    texts = ['vrrp_script c { script "pidof nginx" }\n'] * 2
    for host in (0, 1):
        for router in rng.sample(range(1, 4), 3):
            texts[host] += instance("\n".join(next(lines) for _ in range(4)), rng.choice(names), f"192.0.2.{router}")
    out, err = import_and_load(hashell, *texts)
    assert [number for number in numbers if number not in out + err] == []
    assert all(out.count(f"ip=192.0.2.{router} ") == 1 for router in range(1, 4))


def test_a_file_without_addresses_is_reported(hashell: Hashell) -> None:
    assert "node1" in import_and_load(hashell, "")[1]


def test_deep_nesting_is_refused(hashell: Hashell) -> None:
    result = hashell("from-keepalived", "-", stdin="a {\n" * 5000 + "}\n" * 5000)
    assert result.code == 1 and ":33" in result.err


def test_unrelated_file_is_refused_with_a_single_error(hashell: Hashell) -> None:
    result = hashell("from-keepalived", "-", stdin="Jan 1 kernel: link up\n" * 5000)
    assert result.code == 1 and result.err.count("\n") == 1


def test_another_programs_file_is_refused(hashell: Hashell) -> None:
    Path("1.conf").write_text(instance())
    Path("2.conf").write_text("http {\nserver {\nlisten 80;\n}\n}\n")
    result = hashell("from-keepalived", "node1=1.conf", "node2=2.conf")
    assert (result.code, result.out) == (1, "") and "2.conf" in result.err
