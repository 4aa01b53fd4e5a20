"""A repeated site script replaces and adds nodes while a client works. The tests of a layout share a site, in order."""

from __future__ import annotations

import time
from contextlib import contextmanager

import pytest

from tests.lab.harness import bare
from tests.lab.harness.peerlab import NET, Host, wait_for
from tests.lab.sites.database import query
from tests.lab.sites.site import CLUSTER_STATE, DRY_RUN, PAF, POSTGRESQL, RUN, SSH_FILES, WEB, WORKSTATION, Site

pytestmark = pytest.mark.timeout(1500)
PAGE, NEW_PASSWORD = "the shop", "Nw5-bmc-2pL8"
TRUST = ("reinstalled (y/n)", "y")
_FETCH = f"curl -sfm 2 http://{WEB.address}/ | grep -q '{PAGE}'"
_INSERT = f"timeout 20 psql -qc \"INSERT INTO writes VALUES ($n)\" 'postgresql://client:client@{PAF.address}/postgres'"
_LOOP = "while :; do n=$((n + 1)); if {}; then echo ok $n; else echo failed $n; fi; sleep 0.5; done >/root/requests"
_SERVER = f"server {{ listen 80; root /srv/shop; }} # {PAGE}\n"
_ENABLE = "chmod 700 /srv/private; cd /etc/nginx/sites-enabled; ln -s /srv/private/shop.conf; rm default"
_ENABLE += "; systemctl try-restart nginx"


@pytest.fixture(scope="module", params=[WEB, POSTGRESQL, PAF], ids=["web", "postgresql", "paf"])
def site(request, lab):
    with Site.create(request.param) as site:
        site.succeed()
        if site.layout is WEB:
            for host in site.hosts:
                host.write("/srv/shop/index.html", PAGE)
                host.write("/srv/private/shop.conf", _SERVER)
                host.run("sh", "-ec", _ENABLE, check=True)
        else:
            query(find_holder(site), "CREATE ROLE client LOGIN PASSWORD 'client' IN ROLE pg_write_all_data")
            query(find_holder(site), "CREATE TABLE writes (n int)")
        loop = _LOOP.format(_FETCH if site.layout is WEB else _INSERT)
        WORKSTATION.run("sh", "-c", 'setsid -f sh -c "$0" </dev/null >/dev/null 2>&1', loop, check=True)
        yield site


def find_holder(site):
    (holder,) = wait_for("the virtual IP", lambda: site.list_holders(site.layout.address), step=1)
    return holder


def list_requests():
    return [line.split() for line in WORKSTATION.read("/root/requests").splitlines()]


def wait_for_service():
    count = len(list_requests())
    wait_for("a served request", lambda: any(result == "ok" for result, _ in list_requests()[count:]), 180, 1)


@contextmanager
def expect_no_interruption(site):
    """Check that the client's requests all succeed during the block, and that the service stays where it is."""
    wait_for_service()
    holder, count = find_holder(site), len(list_requests())
    yield
    wait_for_service()
    assert {result for result, _ in list_requests()[count:]} == {"ok"}
    assert find_holder(site) == holder


def check_node(site, host, *, is_drilled=True):
    """Check that a node is proved, monitored and healthy, and that it serves every acknowledged write."""
    assert "Failed Resource Actions" not in site.succeed("sudo hashell status")
    site.succeed("sudo hashell cluster health")
    proof = site.succeed(f"sudo hashell node attribute {host.name} show hashell-fencing-proved") if is_drilled else ""
    assert "never" not in proof
    assert "ha_cluster" in WORKSTATION.run("curl", "-sm", "60", f"192.0.2.{10 + host.number}:9664/metrics").stdout
    site.succeed(f"sudo hashell -w resource move {'web' if site.layout is WEB else 'db'} {host.name}")
    wait_for("the moved address", lambda: site.list_holders(site.layout.address) == [host], step=1)
    wait_for_service()
    if site.layout is WEB:
        assert host.place("/srv/private").stat().st_mode & 0o777 == 0o700
    else:
        acknowledged = {number for result, number in list_requests() if result == "ok"}
        assert acknowledged <= set(query(host, "SELECT n FROM writes").split())
        print(f"{host.name} has all {len(acknowledged)} acknowledged writes")


def run_timed(site, what, *answers):
    began = time.monotonic()
    output = site.succeed(RUN, *answers)
    print(f"{site.layout.example}: {what} took {time.monotonic() - began:.0f} s")
    return output


def test_unchanged_script_replaces_the_server_that_died_with_the_service(site):
    victim = site.hosts[1]
    if find_holder(site) != victim:
        site.succeed(f"sudo hashell -w resource move {'web' if site.layout is WEB else 'db'} {victim.name}")
    site.reinstall(victim)
    with expect_no_interruption(site):
        assert "ssh-keygen -R" in site.run(DRY_RUN).output
        assert "warning" not in run_timed(site, "the replacement", TRUST)
    check_node(site, victim)


def test_one_edit_adds_a_node(site):
    host = site.add_host()
    site.name_in_script(host)
    with expect_no_interruption(site):
        with site.expect_no_change(*SSH_FILES, *CLUSTER_STATE):
            assert "cluster join" in site.succeed(DRY_RUN)
        assert "warning" not in run_timed(site, "the addition")
    check_node(site, host)


def test_addition_continues_after_ctrl_c_and_a_lost_host(site):
    host = site.add_host()
    site.name_in_script(host)
    with expect_no_interruption(site):
        site.interrupt(f"{host.name}: install fence-agents")
        site.interrupt(f"{host.name}: copy /etc/", host)
        site.interrupt(f"{host.name}: joining")
        site.succeed()
    check_node(site, host)


def test_replacement_continues_after_ctrl_c_and_a_lost_host(site):
    victim = site.hosts[1]
    site.reinstall(victim)
    bare.authorize(site.console, bare.ACCOUNT, {victim: victim.name})
    with expect_no_interruption(site):
        site.interrupt(f"{victim.name}: copy /etc/")
        site.interrupt(f"{victim.name}: joining", victim)
        site.succeed()
    check_node(site, victim)


def test_finished_script_changes_nothing(site):
    site.check_repetition()


@pytest.fixture
def web(site):
    if site.layout is not WEB:
        pytest.skip("does not depend on the service")
    return site


def test_new_password_and_address_of_a_controller_are_applied(web):
    host = web.hosts[1]
    for controller in web.controllers.values():
        controller.password = NEW_PASSWORD
    web.password = NEW_PASSWORD
    web.write_password(NEW_PASSWORD)
    web.write_script(web.script.replace(f"{NET}.{200 + host.number}", web.start_controller(host, 220)))
    web.controllers[f"{NET}.{200 + host.number}"].password = "retired"
    web.succeed(f"sudo hashell -w resource move web {web.hosts[0].name}")
    fenced = web.list_fenced()
    with expect_no_interruption(web):
        web.succeed()
    assert web.list_fenced() == [*fenced, host.name]
    web.succeed("sudo hashell cluster health")
    web.check_secrecy(NEW_PASSWORD)


def test_reinstalled_voter_is_replaced(web):
    web.reinstall(Host(3))
    with expect_no_interruption(web):
        web.succeed(RUN, TRUST)
    web.succeed("sudo hashell cluster health")


def test_node_that_the_script_omits_is_reported_and_kept(web):
    host, script = web.hosts[-1], web.script
    web.write_script(script.replace(f" -N {host.name}", "").replace(f"{host.name}={NET}.{200 + host.number} ", ""))
    with web.expect_no_change(*CLUSTER_STATE):
        assert f"cluster remove {host.name}" in " ".join(web.succeed().split())
    web.write_script(script)


def test_script_on_a_reinstalled_first_node_replaces_that(site):
    victim = site.console
    site.reinstall(victim)
    with expect_no_interruption(site):
        run_timed(site, "the replacement of its own host")
    check_node(site, victim, is_drilled=False)


def test_advice_of_a_manual_join_completes_the_node(site):
    host = site.hosts.pop()
    if find_holder(site) == host:
        site.succeed(f"sudo hashell -w resource move {'web' if site.layout is WEB else 'db'} node1")
    removal = site.succeed(f"sudo hashell cluster remove -y {host.name}")
    assert ("clone-max" in removal) == (site.layout is not WEB)
    wizard = next(line for line in site.script.splitlines() if f"ip={site.layout.address}" in line)
    site.succeed(f"sudo hashell -y {wizard}")
    site.reinstall(host)
    site.hosts.append(host)
    bare.install_hashell(host, site.layout.system)
    bare.authorize(host, bare.ACCOUNT, {site.console: site.console.name})
    with expect_no_interruption(site):
        join = ("runuser", "-l", bare.ACCOUNT, "-c", "sudo hashell cluster join -y -c node1 2>&1")
        output = host.run(*join, timeout=600, check=True).stdout
        print(output)
        assert "site script" in output
        advice = next(part for part in output.split("`") if "script run fencing" in part).removeprefix("hashell ")
        advice = advice.replace("FILE", "/root/bmc-password").replace("ADDRESS", f"{NET}.{200 + host.number}")
        for command in (advice, wizard, "script run exporter prepare=yes"):
            site.succeed(f"sudo hashell -y {command}")
    check_node(site, host, is_drilled=False)
