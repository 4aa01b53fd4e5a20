"""Sites whose hosts give prepared answers, for the tests of the wizards' decisions."""

from __future__ import annotations

import subprocess

from hashell.authoring.wizards import load_wizard
from hashell.deploy.preparation.site import Facts, Node, Site


class StubHost:
    """Answers a script with the output for the first key that the script contains."""

    local = False

    def __init__(self, name, answers=None, files=None):
        self.name, self.answers, self.files = name, answers or {}, files or {}

    def run(self, script, data=None):
        output = next((text for key, text in self.answers.items() if key in script), "")
        return subprocess.CompletedProcess([], 0, output.encode(), b"")

    def read_optional(self, path):
        return self.files.get(str(path))


def build_site(*hosts, distribution="debian", version="13", has_third_vote=False, is_complete=True):
    nodes = []
    for number, host in enumerate(hosts, 1):
        facts = f"distribution {distribution}\nversion {version}\nsystemd yes\nuname {host.name}.example.com\n"
        facts += f"address 192.0.2.{number}/24\naddress 198.51.100.{number}/24\n"
        nodes.append(Node(host.name, host, f"192.0.2.{number}", Facts(facts)))
    return Site(nodes, has_third_vote, has_fencing=True, is_complete=is_complete)


def inspect(kind, wizard, site, **given):
    preparation = kind(site, load_wizard(wizard).with_preparation().values(given))
    preparation.inspect()
    return preparation


def list_reasons(preparation):
    return [each.reason for each in preparation.check()]
