"""The configuration and state of a cluster that is ready for a migration."""

from __future__ import annotations

from hashell.deploy.rolling_upgrade.host_facts import parse_facts
from hashell.deploy.rolling_upgrade.stack_control import Services
from hashell.grammar.editable_cib import Cib
from hashell.model.release import VERSION
from hashell.model.text.xml_format import parse
from hashell.stack.corosyncconf.template import generate_corosync_conf

SAID = f"""user 0
hashell hashell {VERSION} (CRM feature set 3.20.0)
pacemaker Pacemaker 3.0.0 (Build: 1)  Supporting v3.20.0:  agent-manpages
corosync Corosync Cluster Engine, version '3.1.9'
free 2097152
conf 1234  -
sbd disabled
qdevice
lacks /usr/sbin/fence_none
"""
WELL = parse_facts("node1", SAID, Services({}))
CONF = generate_corosync_conf("site", {"node1": "192.0.2.1", "node2": "192.0.2.2", "node3": "192.0.2.3"}, "knet")


def cib(options: str = "", resources: str = "", status: str = "") -> Cib:
    return Cib(
        parse(
            '<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0"><configuration><crm_config>'
            f'<cluster_property_set id="o">{options}</cluster_property_set></crm_config><nodes/>'
            f"<resources>{resources}</resources><constraints/></configuration><status>{status}</status></cib>"
        )
    )
