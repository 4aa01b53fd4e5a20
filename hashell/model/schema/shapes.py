"""The schema table: the attributes and children that each version of the CIB schema allows for each element.

An entry is a name, followed by any of these:

- `[SINCE:UNTIL]`, the schemas that have it, as a slice. `[:1.0]` is syntax that only the CIB manager accepts.
- `!` if it is required. A child may also have `*` (any number) or `+` (one or more), and otherwise occurs at most once.
- `=` and an attribute's values, separated by `|`. Each is a keyword or one of `TYPES`, and may have a slice of its own.

An `id` without a type is unique in the CIB.

The CIB manager ignores the slices, and enforces only the doubled marks `!!` and `==`, and the names of the children.
Every node must reach the same verdict on a replicated change, so what it enforces must never change.
"""

from __future__ import annotations

import re
from functools import cache

from hashell.lightclass import dataclass
from hashell.model.cib.sections import parse_schema_version

Version = tuple[int, int]
NEWEST = (4, 0)

#: The pattern and description of each type. Two more need the whole CIB: REF names an id, and NAME is a unique id.
TYPES = {
    "BOOL": (r"\s*(true|false|1|0)\s*", "true or false"),
    "SCORE": (r"\s*([+-]?INFINITY|[+-]?[0-9]+)\s*", "an integer, INFINITY or -INFINITY"),
    "INT": (r"\s*[+-]?[0-9]+\s*", "an integer"),
    "COUNT": (r"\s*(\+?[0-9]+|-0+)\s*", "a number that is not negative"),
    "POSITIVE": (r"\s*\+?0*[1-9][0-9]*\s*", "a positive number"),
    "LEVEL": (r"\s*\+?0*[1-9]\s*", "a number from 1 to 9"),
    "RANGE": (r"[0-9-]+", "FIRST-LAST"),
    "DEVICES": (r"[\w.-]+(,[\w.-]+)*", "comma-separated resource ids without spaces"),
    "TEXT": (r"(?s).*", "any text"),
}

_ROLES = "Stopped|Started|Promoted[3.7:]|Unpromoted[3.7:]|Master|Slave"
_ACTIONS = "start|promote|demote|stop"
_KINDS = "Optional|Mandatory|Serialize"
_CLASSES = "ocf|lsb|heartbeat|stonith|upstart[:4.0]|service[{0}:]|systemd[{0}:]|nagios[{0}:4.0]"
_DATE = "id! years months weeks hours minutes[3.9:] seconds[3.9:] monthdays weekdays yearsdays weekyears"
_NVSETS = ("cluster_property_set", "instance_attributes", "meta_attributes", "utilization")
_CONTAINERS = ("docker", "podman", "rkt")
_OLD_PERMISSIONS = ("read", "write", "deny")
_SELECTIONS = ("select_nodes", "select_fencing", "select_resources", "select_attributes")
_SETS = "instance_attributes* meta_attributes*"

_ATTRIBUTES: dict[str, str] = {
    "cib": "validate-with admin_epoch!=COUNT epoch!=COUNT num_updates!=COUNT crm_feature_set have-quorum=BOOL dc-uuid "
    "remote-tls-port=COUNT remote-clear-port=COUNT no-quorum-panic=BOOL cib-last-written update-origin[1.2:] "
    "update-client[1.2:] update-user[1.2:] execution-date[1.2:]",
    **dict.fromkeys(_NVSETS, "id!! id-ref=REF score=SCORE"),
    "nvpair": "id!! id-ref[1.3:]=REF name! value",
    "node": "id!!=TEXT uname!! type=member|remote[1.3:]|ping[:4.0]|normal[:3.0] description score[1.2:]=SCORE",
    "primitive": f"id!! class={_CLASSES.format('1.2')} provider type template[1.2:]=REF description",
    "template": f"id!! class!={_CLASSES.format('2.7')} provider type!! description",
    "operations": "id id-ref=REF",
    "op": "id!! id-ref[:1.0] name! interval! description timeout start-delay interval-origin enabled=BOOL "
    f"role={_ROLES} record-pending=BOOL "
    "on-fail=ignore|block|demote[3.4:]|stop|restart|standby|fence|restart-container[1.2:] "
    "requires[:3.0]=nothing|quorum|fencing|unfencing[1.3:]",
    **dict.fromkeys(("group", "clone", "bundle"), "id!! description"),
    "master": "id! description",
    **dict.fromkeys(
        _CONTAINERS,
        "image! replicas=INT replicas-per-host=INT promoted-max[3.0:]=INT masters[:4.0]=INT run-command "
        "network options",
    ),
    "network": "ip-range-start control-port=INT host-interface host-netmask=INT add-host[3.0:]=BOOL",
    "port-mapping": "id! port=INT internal-port=INT range=RANGE",
    "storage-mapping": "id! source-dir source-dir-root target-dir! options",
    "rsc_location": f"id!! rsc=REF rsc-pattern[2.6:] role[1.2:]={_ROLES} score==SCORE node "
    "resource-discovery[2.2:]==always|never|exclusive",
    "rsc_colocation": f"id!! rsc=REF with-rsc=REF rsc-role={_ROLES} with-rsc-role={_ROLES} score==SCORE node-attribute "
    "influence[3.6:] score-attribute[:3.0] score-attribute-mangle[:3.0] rsc-instance[:1.0] with-rsc-instance[:1.0]",
    "rsc_order": f"id!! first=REF then=REF first-action={_ACTIONS} then-action={_ACTIONS} score==SCORE kind={_KINDS} "
    "symmetrical=BOOL require-all[2.3:]=BOOL first-instance[:1.0] then-instance[:1.0]",
    "rsc_ticket": f"id!! rsc=REF rsc-role={_ROLES} ticket!! loss-policy=stop|demote|fence|freeze",
    "resource_set": f"id!! id-ref=REF sequential=BOOL require-all[1.2:]=BOOL ordering[2.1:]=group|listed role={_ROLES} "
    f"action={_ACTIONS} score==SCORE kind[3.0:]={_KINDS}",
    "resource_ref": "id!!=REF",
    "rule": "id!! id-ref=REF score==SCORE score-attribute boolean-op==and|or role",
    "expression": "id! attribute! operation!==lt|gt|lte|gte|eq|ne|defined|not_defined value "
    "type=string|integer[3.5:]|number|version value-source[2.9:]=literal|param|meta",
    "date_expression": "id! operation!==in_range|gt|lt|date_spec|eq[:1.0]|neq[:1.0] start end",
    "date_spec": f"{_DATE} yeardays[3.9:] moon[:4.0]",
    "duration": f"{_DATE} days[3.9:] moon yeardays[:1.0]",
    "rsc_expression": "id! class provider type",
    "op_expression": "id! name! interval",
    "acl_target": "id!!=TEXT name[3.8:]",
    "acl_group": "id!!=NAME name[3.8:]",
    "acl_role": "id!! description[2.0:]",
    "acl_permission": "id!! kind!!=read|write|deny xpath reference=REF object-type attribute description",
    "role": "id!=REF",
    "acl_user": "id!=NAME",
    "role_ref": "id!=REF",
    **dict.fromkeys(_OLD_PERMISSIONS, "id! tag ref=REF xpath attribute"),
    "fencing-level": "id!! target target-pattern target-attribute[2.4:] target-value[2.4:] "
    "index!!=POSITIVE[:4.0]|LEVEL devices!!=DEVICES",
    "tag": "id!!",
    "obj_ref": "id!!=TEXT[3.3:]|REF",
    "alert": "id!! path!! description",
    "recipient": "id!! value!! description",
    "attribute": "id! name!",
}

_CHILDREN: dict[str, str] = {
    "cib": "configuration status",
    "configuration": "crm_config!! nodes!! resources!! constraints!! op_defaults rsc_defaults acls[1.2:] "
    "fencing-topology[1.2:] tags[1.3:] alerts[2.5:]",
    "crm_config": "cluster_property_set*",
    **dict.fromkeys(("op_defaults", "rsc_defaults"), "meta_attributes* instance_attributes[:1.0]*"),
    **dict.fromkeys(_NVSETS, "rule nvpair*"),
    "nodes": "node*",
    "node": "instance_attributes* utilization[1.2:]* meta_attributes[:1.0]*",
    "resources": "primitive* template[1.2:]* group* clone* master[:4.0]* bundle[2.8:]*",
    **dict.fromkeys(("primitive", "template"), f"{_SETS} utilization[1.2:]* operations"),
    "operations": "op*",
    "op": _SETS,
    "group": f"{_SETS} primitive+",
    **dict.fromkeys(("clone", "master"), f"{_SETS} primitive group"),
    "bundle": f"{_SETS} docker podman[3.2:] rkt[2.10:4.0] network storage primitive utilization[:1.0]*",
    "network": "port-mapping*",
    "storage": "storage-mapping*",
    "constraints": "rsc_location* rsc_colocation* rsc_order* rsc_ticket[1.2:]*",
    "rsc_location": "resource_set[1.2:]* rule* lifetime[:4.0]",
    "rsc_colocation": "lifetime[:4.0] resource_set* rule[:1.0]*",
    "rsc_order": "lifetime[:4.0] resource_set*",
    "rsc_ticket": "resource_set* lifetime[:1.0]",
    "resource_set": "resource_ref+",
    "lifetime": "rule+",
    "rule": "expression* date_expression* rule* rsc_expression[3.4:]* op_expression[3.4:]*",
    "date_expression": "duration date_spec",
    "acls": "acl_target[2.0:]* acl_group[2.0:]* acl_role* acl_user[:2.0]*",
    **dict.fromkeys(("acl_target", "acl_group"), "role*"),
    "acl_role": "acl_permission[2.0:]*",
    "acl_user": "role_ref* read* write* deny*",
    "fencing-topology": "fencing-level*",
    "tags": "tag*",
    "tag": "obj_ref+",
    "alerts": "alert*",
    "alert": f"{_SETS} select[2.10:] recipient*",
    "recipient": _SETS,
    "select": " ".join(_SELECTIONS),
    "select_attributes": "attribute*",
}

#: The elements in which the CIB manager accepts any child.
OPEN = (
    *_CONTAINERS, "network", "port-mapping", "storage", "storage-mapping", "lifetime", "date_spec", "duration",
    "acl_permission", "acl_user", "role_ref", *_OLD_PERMISSIONS, "select", *_SELECTIONS, "attribute",
)  # fmt: skip
#: The elements that `id-ref` replaces, so that they have no other attributes and no children.
REFERABLE = (*_NVSETS, "nvpair", "rule", "resource_set")

# The attributes and children that depend on each other, as (elements, "[CONDITION…] VERB NAME…", remedy). If an element
# has any of the conditions, it `needs` at least one of the names, `chooses` exactly one, or `excludes` them all.
_DEPENDENCIES = (
    ("nvpair[4.0:]", "needs value", "write NAME=VALUE; comments must be on their own line"),
    ("node[:1.2]", "needs type", "add type=member"),
    ("primitive", "chooses class template", "name either an agent or a template"),
    ("primitive", "class needs type", "write CLASS:TYPE"),
    ("primitive", "template excludes type", "name either an agent or a template"),
    ("primitive template", "class=ocf needs provider", "write ocf:PROVIDER:TYPE"),
    ("primitive template", "provider needs class=ocf", "write CLASS:TYPE"),
    ("op", "start-delay excludes interval-origin", "remove one of them"),
    ("clone master", "chooses primitive group", "give it one resource"),
    ("bundle", "chooses docker podman rkt", "write docker or podman, once"),
    ("docker podman rkt", "promoted-max excludes masters", "remove masters"),
    ("port-mapping", "chooses port range", "write port= or range="),
    ("port-mapping", "internal-port needs port", "write port= too"),
    ("storage-mapping", "chooses source-dir source-dir-root", "write source-dir= or source-dir-root="),
    ("rsc_location", "chooses rsc rsc-pattern resource_set", "write RESOURCE, /PATTERN/ or { SET }"),
    ("rsc_location", "chooses node rule", "write SCORE: NODE or rule …"),
    ("rsc_location", "node needs score", "scores are numbers, inf or -inf"),
    ("rsc_location", "rule excludes score", "give the rule a score"),
    ("rsc_location", "resource_set excludes role", "write RESOURCE:ROLE in the set"),
    ("rsc_colocation rsc_ticket", "chooses rsc resource_set", "name either single resources or sets"),
    ("rsc_colocation", "chooses with-rsc resource_set", "name either two resources or sets"),
    ("rsc_colocation rsc_ticket", "resource_set excludes rsc-role with-rsc-role", "write RESOURCE:ROLE in the set"),
    ("rsc_colocation", "resource_set excludes node-attribute", "write one colocation for each pair"),
    ("rsc_colocation", "score score-attribute excludes score-attribute-mangle", "remove one of them"),
    ("rsc_colocation rule", "score excludes score-attribute", "remove one of them"),
    ("rsc_order", "chooses first resource_set", "name either two resources or sets"),
    ("rsc_order", "chooses then resource_set", "name either two resources or sets"),
    ("rsc_order", "resource_set excludes first-action then-action", "write RESOURCE:ACTION in the set"),
    ("rsc_order resource_set", "kind excludes score", "remove one of them"),
    ("rule", "needs expression date_expression rsc_expression op_expression rule", "add one, such as #uname eq node1"),
    ("rule[:3.9]", "needs score score-attribute", "add a score, such as 0"),
    ("date_expression", "operation=gt needs start", "add start="),
    ("date_expression", "operation=lt needs end", "add end="),
    ("date_expression", "operation=in_range needs start end", "write start= with end= or a duration"),
    ("date_expression[:3.9]", "operation=in_range chooses end duration", "write start= with end= or a duration"),
    ("date_expression", "operation=date_spec needs date_spec", "add a <date_spec>"),
    ("date_expression", "operation=lt operation=date_spec excludes start", "remove start"),
    ("date_expression", "operation=gt operation=date_spec excludes end", "remove end"),
    ("date_expression", "duration needs operation=in_range", "remove the duration"),
    ("date_expression", "date_spec needs operation=date_spec", "remove the <date_spec>"),
    ("acl_permission", "chooses xpath reference object-type", "write one of xpath:, ref:, type:"),
    ("acl_permission", "attribute needs object-type", "write type:ELEMENT attr:NAME"),
    ("acl_user", "role_ref excludes read write deny", "give the user either roles or permissions"),
    ("read write deny", "needs xpath tag ref", "write one of xpath:, tag:, ref:"),
    ("read write deny", "xpath excludes tag ref", "remove one of them"),
    ("fencing-level", "chooses target target-pattern target-attribute", "write NODE:, pattern:RE or attr:NAME=VALUE"),
    ("fencing-level", "target-attribute needs target-value", "write attr:NAME=VALUE"),
    ("fencing-level", "target-value needs target-attribute", "write attr:NAME=VALUE"),
)

_AGENTS = "resources//*[self::primitive or self::template]"
# The names of nvpairs that some schemas forbid, as (slice, XPath from <configuration> to the sets, names).
_RESERVED_NAMES = (
    ("[3.0:4.0]", "crm_config/*", "cluster_recheck_interval dc_deadtime election_timeout no_quorum_policy "
     "remove_after_stop shutdown_escalation startup_fencing stonith_action stonith_enabled stop_orphan_actions "
     "stop_orphan_resources symmetric_cluster transition_idle_timeout expected-quorum-votes notification-agent "
     "notification-recipient default-action-timeout default_action_timeout is-managed-default is_managed_default "
     "default-migration-threshold default_migration_threshold default-resource-stickiness default_resource_stickiness "
     "default-resource-failure-stickiness default_resource_failure_stickiness"),
    ("[3.0:4.0]", f"{_AGENTS}/meta_attributes", "isolation isolation-host isolation-instance isolation-wrapper"),
    ("[3.0:4.0]", "resources//op/meta_attributes", "requires"),
    ("[3.0:3.1]", f"{_AGENTS}/instance_attributes", "pcmk_arg_map pcmk_list_cmd pcmk_monitor_cmd pcmk_off_cmd "
     "pcmk_on_cmd pcmk_reboot_cmd pcmk_status_cmd"),
    ("[3.0:3.1]", "resources//op/instance_attributes", "enabled interval-origin on-fail record-pending requires role "
     "start-delay timeout"),
    ("[4.0:]", "crm_config/*", "crmd-finalization-timeout crmd-integration-timeout crmd-transition-delay "
     "remove-after-stop"),
    ("[4.0:]", "*[self::rsc_defaults or self::resources]//meta_attributes[not(parent::op)]", "restart-type"),
    ("[4.0:]", "(op_defaults | resources//op)/meta_attributes", "can_fail role_after_failure"),
)  # fmt: skip

_OPTIONS = "(crm_config | rsc_defaults | op_defaults)"
# What else some schemas forbid in certain places, as (slice, XPath from <configuration>, description).
_EXCLUSIONS = (
    ("[:]", "(../text() | .//text())[normalize-space()]/..", "text within an element"),
    ("[:]", "preceding-sibling::status", "a <status> before the <configuration>"),
    ("[:]", "constraints/*/resource_set[preceding-sibling::rule]", "a set after a rule"),
    ("[:]", "constraints/rsc_location/lifetime[following-sibling::*]", "anything after a location's <lifetime>"),
    ("[:]", "constraints/*[not(self::rsc_location)]/lifetime[preceding-sibling::*]", "a <lifetime> after a set"),
    ("[1.3:3.0]", f"{_OPTIONS}/*/nvpair[@id-ref]", "a reference to a value in options or defaults"),
    ("[2.5:2.10]", "alerts/alert/*[not(self::recipient)][preceding-sibling::recipient]", "a set after a recipient"),
    ("[2.9:3.0]", f"{_OPTIONS}//expression[@value-source]", "value-source in options or defaults"),
    ("[3.4:3.5]", "(constraints | alerts)//*[self::rsc_expression or self::op_expression]", "this expression here"),
    ("[3.0:4.0]", "crm_config/*/nvpair[@id][@name='cluster-infrastructure'][not(@value) or contains('|heartbeat|cman|"
     "openais|classic openais|classic openais (with plugin)|', concat('|', @value, '|'))]", "this cluster stack"),
    ("[4.0:]", "crm_config/*/nvpair[@name='stonith-action'][@value='poweroff']", "stonith-action=poweroff"),
    ("[4.0:]", "constraints/rsc_location/rule[2]", "a second rule in a location"),
)  # fmt: skip

_ENTRY = re.compile(r"([\w-]*)(?:\[([\d.]*):([\d.]*)\])?([!*+]*)(=*)(.*)")


@dataclass(frozen=True)
class Entry:
    """An attribute, child or value in the table. An attribute without `values` accepts any text."""

    name: str
    since: Version
    until: Version
    mark: str
    values: dict[str, Entry]
    has_enforced_values: bool

    def is_in(self, version: Version) -> bool:
        return self.since <= version < self.until


@dataclass(frozen=True)
class Dependency:
    """A rule about the attributes and children that an element may have together."""

    schemas: Entry
    conditions: list[str]
    verb: str
    names: list[str]
    hint: str


class Shape:
    """The attributes and children that an element may have in any schema, and the dependencies between them."""

    def __init__(self, attributes: str, children: str) -> None:
        self.attributes = _parse_entries(attributes)
        self.children = _parse_entries(children)
        self.required = [entry for entry in self.attributes.values() if entry.mark]
        self.required_children = [entry for entry in self.children.values() if entry.mark not in ("", "*")]
        self.enforced_values = [entry for entry in self.attributes.values() if entry.has_enforced_values]
        self.dependencies: list[Dependency] = []


@cache
def load_shapes() -> dict[str, Shape]:
    """Return the shape of each element, by tag."""
    tags = [*_ATTRIBUTES, *_CHILDREN, *_SELECTIONS]
    table = {tag: Shape(_ATTRIBUTES.get(tag, ""), _CHILDREN.get(tag, "")) for tag in tags}
    for owners, rule, hint in _DEPENDENCIES:
        conditions, verb, names = re.split(r"\b(needs|chooses|excludes)\b", rule)
        for owner in _parse_entries(owners).values():
            table[owner.name].dependencies.append(Dependency(owner, conditions.split(), verb, names.split(), hint))
    return table


def list_exclusions(version: Version) -> list[tuple[str, str]]:
    """Return the XPath expression and the description of everything that a schema forbids only in certain places."""
    rows = list(_EXCLUSIONS)
    for schemas, sets, names in _RESERVED_NAMES:
        conditions = " or ".join(f"@name='{name}'" for name in names.split())
        rows.append((schemas, f"{sets}/nvpair[@id][{conditions}]", "{name} here"))
    return [(path, what) for schemas, path, what in rows if _parse_entries(schemas)[""].is_in(version)]


def _parse_entries(text: str) -> dict[str, Entry]:
    entries = {}
    for word in text.split():
        name, since, until, mark, equals, choices = _ENTRY.findall(word)[0]
        values = _parse_entries(choices.replace("|", " "))
        first = parse_schema_version(f"pacemaker-{since}") or (0, 0)
        end = parse_schema_version(f"pacemaker-{until}") or (99, 0)
        entries[name] = Entry(name, first, end, mark, values, equals == "==")
    return entries


def matches(value: str, choice: str) -> bool:
    """Return whether a value is the keyword `choice`, or is of the type with that name."""
    if choice in TYPES:
        return re.fullmatch(TYPES[choice][0], value, re.ASCII) is not None
    return value == choice and choice not in ("REF", "NAME")


def describe_values(attribute: Entry, version: Version) -> str:
    """Describe the values that a schema allows for an attribute."""
    choices = [name for name, value in attribute.values.items() if value.is_in(version)]
    return TYPES[choices[0]][1] if choices[0] in TYPES else f"one of {', '.join(choices)}"
