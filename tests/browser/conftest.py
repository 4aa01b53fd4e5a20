"""A served three-node cluster and a Chromium page. Run these tests with `make test-browser`."""

from __future__ import annotations

import shutil

import pytest
from playwright.sync_api import expect, sync_playwright

from tests.browser.console import Console
from tests.server.harness import served_cluster

CONFIGURATION = """
primitive web-ip ocf:pacemaker:Dummy op monitor interval=60s
primitive web-server ocf:pacemaker:Dummy op monitor interval=60s
group web web-ip web-server
primitive db ocf:pacemaker:Stateful op monitor interval=60s op monitor interval=59s role=Promoted
clone db-clone db meta promotable=true interleave=true
primitive mail ocf:pacemaker:Dummy params passwd=hunter2 op monitor interval=60s
primitive queue ocf:pacemaker:Dummy op monitor interval=60s
location db-on-node1 db-clone role=Promoted 100: node1
location web-on-node1 web 100: node1
location mail-on-node1 mail 100: node1
location queue-on-node3 queue 100: node3
order web-after-db Mandatory: db-clone:promote web:start
order mail-after-web Optional: web mail
role web-only read ref:web
acl_target webmaster web-only
op_defaults timeout=120s
property cluster-name=shop enable-acl=true
"""
_TIMEOUT_MS = 90_000


@pytest.fixture(scope="session")
def site(tmp_path_factory):
    with served_cluster(tmp_path_factory.mktemp("site"), nodes=3, configuration=CONFIGURATION) as site:
        yield site


@pytest.fixture(scope="session")
def page():
    program = shutil.which("chromium") or shutil.which("chromium-browser")
    if program is None:
        pytest.fail("chromium is not in PATH; install it with: apt-get install chromium", pytrace=False)
    expect.set_options(timeout=_TIMEOUT_MS)
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(
            executable_path=program, args=["--disable-gpu", "--no-proxy-server"]
        ).new_page()
        page.set_default_timeout(_TIMEOUT_MS)
        page.on("dialog", lambda dialog: dialog.accept())
        page.add_init_script(
            "addEventListener('securitypolicyviolation', (e) => { throw Error(e.violatedDirective); })"
        )
        yield page


@pytest.fixture
def anonymous(site, page):
    """Open the login page. Fail on script errors and on violations of the content security policy."""
    errors = []
    page.on("pageerror", lambda error: errors.append(error.stack))
    page.context.clear_cookies()
    page.goto(site.serve("node1").url)
    yield Console(page)
    page.unroute_all(behavior="ignoreErrors")
    assert errors == []


@pytest.fixture
def console(site, anonymous):
    """Log in with write access."""
    anonymous.log_in(site.admin_token)
    expect(anonymous.row("web")).to_contain_text("Started")
    return anonymous
