"""Translation of keepalived files into loadable statements, with a line and remedy for each untranslated setting."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell

NODE1 = """global_defs {
    router_id one
    enable_script_security
}
vrrp_script web {
    script "/usr/bin/killall -0 nginx"
    interval 2
    weight -20
}
vrrp_instance site {
    state MASTER
    interface eth0
    virtual_router_id 51
    priority 150
    advert_int 1
    authentication {
        auth_type PASS
        auth_pass secret
    }
    virtual_ipaddress {
        192.0.2.100/24 dev eth0 label eth0:1
    }
    track_script {
        web
    }
}
vrrp_instance inside {
    interface eth1
    priority 150
    nopreempt
    virtual_ipaddress {
        10.0.0.1/8
        10.0.0.2/8
    }
}
"""
WANTED = """primitive nginx systemd:nginx op monitor interval=2s timeout=100s \
op start timeout=100s op stop timeout=100s
clone nginx-everywhere nginx meta interleave=true
primitive site ocf:heartbeat:IPaddr2 params ip=192.0.2.100 cidr_netmask=24 nic=eth0 iflabel=1 op monitor interval=10s
location site-on-node1 site 150: node1
location site-on-node2 site 90: node2
colocation site-beside-nginx inf: site nginx-everywhere
order nginx-before-site nginx-everywhere site
primitive inside-1 ocf:heartbeat:IPaddr2 params ip=10.0.0.1 cidr_netmask=8 nic=eth1 op monitor interval=10s
primitive inside-2 ocf:heartbeat:IPaddr2 params ip=10.0.0.2 cidr_netmask=8 nic=eth1 op monitor interval=10s
group inside inside-1 inside-2 meta resource-stickiness=1000
location inside-on-node1 inside 150: node1
location inside-on-node2 inside 90: node2
"""


def test_two_files_become_one_loadable_script(hashell: Hashell, tmp_path: Path) -> None:
    (tmp_path / "1").write_text(NODE1)
    (tmp_path / "2").write_text(NODE1.replace("150", "90").replace("MASTER", "BACKUP"))
    result = hashell("from-keepalived", f"node1={tmp_path}/1", f"node2={tmp_path}/2")
    assert (result.code, result.out) == (0, WANTED)
    assert "systemctl disable nginx" in result.err and "weight -20" in result.err and "secret" not in result.err
    (tmp_path / "site.crm").write_text(result.out)
    assert hashell("-F", "configure", "load", "update", str(tmp_path / "site.crm")).code == 0


def test_untranslatable_setting_is_reported_with_its_line_and_a_remedy(hashell: Hashell, tmp_path: Path) -> None:
    path = tmp_path / "k.conf"
    path.write_text("""virtual_server 192.0.2.1 80 {
    lb_algo rr
}
vrrp_script odd { script /opt/check }
vrrp_instance a {
    virtual_ipaddress { 192.0.2.1 }
    track_script { odd }
    notify_master /opt/start
}
vrrp_sync_group both { group { a } }
""")
    result = hashell("from-keepalived", str(path))
    assert result.code == 0 and "location" not in result.out
    told = {line.split(":")[1]: line for line in result.err.splitlines()}
    assert sorted(told) == ["1", "4", "5", "7", "8"] and "haproxy" in told["1"] and "/opt/check" in told["7"]
    assert all("(" in line for line in told.values()), "a way for each"


def test_sync_group_becomes_a_group(hashell: Hashell, tmp_path: Path) -> None:
    path = tmp_path / "k.conf"
    path.write_text("""vrrp_sync_group both {
    group {
        a
        b
    }
}
vrrp_instance a { virtual_ipaddress { 192.0.2.1 } }
vrrp_instance b { virtual_ipaddress { 192.0.2.2 } }
""")
    assert "group both both-1 both-2\n" in hashell("from-keepalived", str(path)).out


@pytest.mark.parametrize(
    ("defaults", "setting", "name"),
    [
        ("", "use_vmac", "vrrp.7"),
        ("", "use_vmac 02:00:00:00:00:07", "vrrp.7"),
        ("", "use_vmac front", "front"),
        ("", "use_vmac name front", "front"),
        ("", "use_ipvlan 192.0.2.9 bridge", "vrrp.7"),
        ("", "use_ipvlan front 192.0.2.9", "front"),
        ("", "use_ipvlan name bridge", "bridge"),
        ("vmac_prefix ha", "use_vmac", "ha.7"),
    ],
)
def test_addresses_do_not_use_an_interface_that_keepalived_creates(hashell, tmp_path, defaults, setting, name):
    path = tmp_path / "k.conf"
    path.write_text(f"""global_defs {{ {defaults} }}
vrrp_instance stacked {{
    interface {name}
    virtual_ipaddress {{ 192.0.2.3/24 }}
}}
vrrp_instance a {{
    interface eth0
    virtual_router_id 7
    {setting}
    virtual_ipaddress {{
        192.0.2.1/24 dev {name}
        198.51.100.1/24 dev eth1.7
    }}
}}""")
    result = hashell("from-keepalived", f"node1={path}")
    assert [word for word in result.out.split() if word.startswith("nic=")] == ["nic=eth0", "nic=eth0", "nic=eth1.7"]
    assert name in result.err
