"""The wizards for Redfish, PostgreSQL, nginx and the exporter on bare Debian 12 hosts."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.lab.sites.database import query_as_client
from tests.lab.sites.site import POSTGRESQL, WEB, WORKSTATION, Site

MORE = f"script run nginx prepare=yes ip={WEB.address}\n"


@pytest.mark.timeout(1800)
def test_script_builds_a_proven_site(lab):
    with Site.create(replace(POSTGRESQL, system="debian12")) as site:
        site.write_script(site.script.replace("cluster drill", f"{MORE}cluster drill"))
        site.succeed()
        site.check_proven()
        (primary,) = site.list_holders(POSTGRESQL.address)
        assert query_as_client(primary, "SHOW server_version").startswith("15.")
        assert "nginx" in WORKSTATION.run("curl", "-sf", f"http://{WEB.address}/", check=True).stdout
        assert "ha_cluster_info" in WORKSTATION.run("curl", "-sf", "192.0.2.12:9664/metrics", check=True).stdout
