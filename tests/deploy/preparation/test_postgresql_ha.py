"""What the wizard postgresql-ha refuses, adopts and converts."""

from __future__ import annotations

import subprocess

import pytest
from lxml import etree

from hashell.authoring.wizards import load_wizard
from hashell.deploy.preparation.postgresql.ha import PostgresqlHa
from hashell.model.query import CibQuery
from hashell.shell.commands.cluster.wizard_job import Job
from tests.deploy.preparation.sites import StubHost, build_site

CONFDIR, DATADIR = "/etc/postgresql/17/main", "/var/lib/postgresql/17/main"
NONE = "installed postgresql-17\n"
EMPTY = f"{NONE}instance 17/main\nport 5432\ndatadir {DATADIR}\nsize 100\n"
FIRST, SECOND = f"{EMPTY}data yes\nsystem 1\n", f"{EMPTY}data yes\nsystem 2\n"
STANDBY = f"{FIRST}standby yes\n"
PROBES = ("pg_lsclusters", "mountpoint", "ra info")
PAF = """<clone id="ha"><primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></clone>
<primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
<instance_attributes id="a"><nvpair id="b" name="ip" value="192.0.2.99"/></instance_attributes></primitive>"""


class Host(StubHost):
    """A host on which `test -e` and `cat` find only the given files."""

    def run(self, script, data=None):
        if path := script.partition("runuser -u postgres -- cat ")[2]:
            return subprocess.CompletedProcess([], 0, self.files.get(path, b""), b"")
        if script.startswith("test -e "):
            return subprocess.CompletedProcess([], int(script.removeprefix("test -e ") not in self.files), b"", b"")
        return super().run(script, data)


@pytest.fixture(autouse=True)
def no_apt(monkeypatch):
    monkeypatch.setattr(PostgresqlHa, "_check_packages", lambda self, node: None)


def build_job(*instances, files=None, resources="", nodes="", votes=3, **given):
    contents = {f"{CONFDIR}/{name}".replace(f"{CONFDIR}//", "/"): text.encode() for name, text in (files or {}).items()}
    listing = {"/conf.d/*.conf": "".join(f"file {path}\n" for path in contents if "/conf.d/" in path)}
    hosts = [
        Host(f"node{number}", dict.fromkeys(PROBES, each) | listing, contents if number == 1 else {})
        for number, each in enumerate(instances, 1)
    ]
    sections = f"<nodes>{nodes}</nodes><resources>{resources}</resources>"
    cib = etree.fromstring(f"<cib><configuration>{sections}</configuration><status/></cib>")
    wizard, site = load_wizard("postgresql-ha").with_preparation(), build_site(*hosts, has_third_vote=votes > 2)
    return Job(wizard, {"ip": "192.0.2.104", **given}, site, CibQuery(cib))


def read_parameters(job, prefix):
    pairs = job.primitives["db-server"].iterfind("instance_attributes/nvpair")
    return {pair.get("name"): pair.get("value") for pair in pairs if pair.get("name").startswith(prefix)}


@pytest.mark.parametrize("instances", [(NONE, NONE), (NONE,) * 5, (f"{EMPTY}mounted yes", FIRST, NONE)])
def test_supported_layout_is_accepted(instances):
    assert build_job(*instances).findings == []


@pytest.mark.parametrize(
    ("instances", "options", "reason"),
    [
        ((NONE, NONE), {"votes": 2}, "unsupported-feature"),
        ((NONE,) * 6, {}, "unsupported-feature"),
        ((FIRST, SECOND, NONE), {}, "disk-in-use"),
        ((FIRST.replace("17", "14"), "", ""), {}, "unsupported-feature"),
        ((FIRST.replace("17", "19"), "", ""), {}, "unsupported-feature"),
        ((FIRST, EMPTY.replace("17", "16"), NONE), {}, "unsupported-feature"),
        ((STANDBY, NONE, NONE), {}, "unsupported-feature"),
        ((FIRST, NONE, f"{NONE}lacks agent"), {}, "unsupported-feature"),
        ((FIRST, f"{NONE}free 100", NONE), {}, "cannot-write"),
        ((NONE,) * 3, {"read_ip": "192.0.2.104"}, "conflicting-arguments"),
        ((NONE,) * 3, {"read_ip": "192.0.2.99"}, "address-in-use"),
        ((NONE,) * 3, {"certificate": __file__}, "cannot-read"),
        ((NONE,) * 3, {"certificate": __file__, "key": __file__}, "cannot-read"),
        ((FIRST, NONE), {"files": {"pg_hba.conf": "host all a,@admins all md5"}}, "unsupported-feature"),
        ((FIRST, NONE), {"files": {"pg_hba.conf": "include more.conf"}}, "unsupported-feature"),
        ((FIRST, NONE), {"files": {"pg_hba.conf": "host all all all ldap ldapbindpasswd=x"}}, "unsupported-feature"),
        ((FIRST, NONE), {"files": {"postgresql.conf": "ssl_ca_file = '/ca.pem'", "/ca.pem": ""}}, "no-such-file"),
        ((FIRST, STANDBY, STANDBY), {"resources": PAF, "ip": "192.0.2.99"}, "already-configured"),
        ((FIRST, STANDBY, STANDBY), {"resources": PAF, "id": "ha"}, "already-configured"),
        ((FIRST, STANDBY, SECOND), {"resources": PAF, "id": "ha", "ip": "192.0.2.99"}, "disk-in-use"),
    ],
)
def test_bad_input_gives_one_error(instances, options, reason):
    assert [each.reason for each in build_job(*instances, **options).problems] == [reason]


def test_settings_are_adopted_in_the_servers_order():
    files = {
        "postgresql.conf": "port = 5432\nWork_Mem 1MB # x\n#jit = off\nsearch_path = '\"$user\", it''s\\'#'\n"
        "ssl_cert_file = '/etc/ssl/certs/ssl-cert-snakeoil.pem'\ninclude_dir = 'conf.d'\ntemp_buffers=2MB",
        "conf.d/a.conf": "work_mem = 2MB\ntemp_buffers = 1MB\ninclude '../postgresql.conf.missing'\njit = on",
        f"{DATADIR}/postgresql.auto.conf.adopted": "jit = 'off'",
        f"{DATADIR}/postgresql.auto.conf": "synchronous_commit = 'off'",
    }
    job = build_job(FIRST, NONE, files=files)
    assert read_parameters(job, "conf.") == {
        "conf.work_mem": "2MB",
        "conf.search_path": "\"$user\", it's'#",
        "conf.temp_buffers": "2MB",
        "conf.jit": "off",
        "conf.ssl": "on",
        "conf.ssl_cert_file": "cluster.crt",
        "conf.ssl_key_file": "cluster.key",
    }
    assert (job.problems, len(job.warnings)) == ([], 1)


def test_existing_database_keeps_its_rules_and_admits_no_further_clients():
    files = {"pg_hba.conf": '# x\nhost  "a  #b"\tall \\\n all md5 # y\n\n', "pg_ident.conf": r"m /^(.*)@x\.org$ \1"}
    job = build_job(FIRST, NONE, files=files)
    assert read_parameters(job, ("hba.", "ident.")) == {
        "hba.10": 'host "a  #b" all all md5',
        "ident.10": r"m /^(.*)@x\.org$ \1",
    }


def test_new_database_admits_its_subnet():
    assert "host all all 192.0.2.0/24 scram-sha-256" in read_parameters(build_job(NONE, NONE), "hba.").values()


def test_conversion_keeps_the_address_and_all_data():
    job = build_job(STANDBY, FIRST, STANDBY, resources=PAF, id="ha", ip="192.0.2.99")
    assert (job.findings, list(job.primitives), job.preparation.primary) == ([], ["ha-server"], "node2")
    assert "old-TIME" not in "\n".join(job.describe())


def test_repeated_conversion_adopts_the_settings_of_the_last_primary():
    """PAF makes its primary a standby when it stops it."""
    score = '<instance_attributes id="c"><nvpair id="d" name="master-pgsqld" value="1001"/></instance_attributes>'
    nodes = f'<node id="2" uname="node2">{score}</node>'
    job = build_job(STANDBY, STANDBY, STANDBY, resources=PAF, nodes=nodes, id="ha", ip="192.0.2.99")
    assert job.preparation.primary == "node2"
