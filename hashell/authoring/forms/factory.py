"""Selection of the right form for an existing or new configuration object."""

from __future__ import annotations

from collections.abc import Mapping

from hashell.authoring.forms.acls import member_form, role_form
from hashell.authoring.forms.alerts import alert_form
from hashell.authoring.forms.cluster import new_options_form, node_form, options_form, tag_form, topology_form
from hashell.authoring.forms.collectives import container_form, new_container_form
from hashell.authoring.forms.element_form import free_id
from hashell.authoring.forms.field import Choice, Field
from hashell.authoring.forms.form import Form, require_valid_values
from hashell.authoring.forms.resources import new_resource_form, resource_form
from hashell.authoring.wizards import Wizard, WizardParameter, load_wizard
from hashell.grammar.agent_metadata import AgentDirectory
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import object_error, object_id
from hashell.grammar.syntax_tree import CONTAINERS, PROPERTY_LIKE, keyword_of
from hashell.model.secrets import is_secret

# Prefix of the `new_form` argument that selects a wizard.
WIZARD = "wizard:"
#: The field kind for each kind of wizard parameter that a form checks while the user types. The wizard checks the rest.
_KINDS = {"number": "score", "count": "integer", "copies": "integer", "virtual-ip": "ip", "local-or-virtual-ip": "ip"}
_SAME_KINDS = ("id", "ip", "netmask", "node", "resource", "secret")


def form_of(config: Configuration, agents: AgentDirectory, name: str) -> Form:
    """Return the form for an existing object. Raises HashellError if its type has none, as for a constraint."""
    element = config.get(name)
    keyword = keyword_of(element)
    if element.tag in ("primitive", "template"):
        return resource_form(config, agents, element)
    if element.tag in CONTAINERS:
        return container_form(config, element)
    if keyword in PROPERTY_LIKE:
        return options_form(config, element)
    if keyword in ("acl_target", "acl_group"):
        return member_form(config, element)
    if keyword == "node":
        return node_form(config, name)
    if keyword == "fencing_topology":
        return topology_form(config)
    made = {"tag": tag_form, "role": role_form, "alert": alert_form}.get(keyword)
    if made is None:
        raise object_error(f"{name} cannot be edited in a form", f"edit it as text: configure edit {name}")
    return made(config, element)


def new_form(config: Configuration, agents: AgentDirectory, what: str) -> Form:
    """Return a form that creates an object. Raises HashellError if `what` is unknown.

    `what` is an agent (ocf:heartbeat:IPaddr2, stonith:fence_ipmilan), @TEMPLATE, `wizard:NAME`, `template AGENT`, `node
    NAME`, or an object type (group, node, tag, property, user …). For a singleton such as the cluster options, the form
    edits the existing object and has a `subject`.
    """
    kind, _, name = what.partition(" ")
    if what.startswith(WIZARD):
        return WizardForm(config, load_wizard(what.removeprefix(WIZARD)))
    if kind == "template" and name:
        return new_resource_form(config, agents, name, "rsc_template")
    if kind == "node":
        return node_form(config, name)
    if what in ("group", "clone", "bundle"):
        return new_container_form(config, what)
    if what in PROPERTY_LIKE:
        return new_options_form(config, what)
    if what in ("user", "group of users"):
        return member_form(config, keyword="acl_target" if what == "user" else "acl_group")
    if what == "fencing_topology":
        return topology_form(config)
    made = {"tag": tag_form, "role": role_form, "alert": alert_form}.get(what)
    return made(config) if made is not None else new_resource_form(config, agents, what)


# Forms for wizards, which generate several statements from one set of values.


class WizardForm:
    """The form for a wizard's parameters. The ids of the generated objects start with its `id` value."""

    subject = ""

    def __init__(self, config: Configuration, wizard: Wizard) -> None:
        self._config, self._wizard = config, wizard
        self.title, self.about = f"new: {wizard.summary}", wizard.about
        self.fields = tuple(self._field(parameter) for parameter in wizard.parameters)
        self.values: Mapping[str, str] = {field.key: "" for field in self.fields}

    def statement(self, values: Mapping[str, str]) -> str:
        """Generate crm configuration text from the values that the user entered in a wizard's form.

        Empty fields get their defaults. Raises HashellError if a value is invalid.
        """
        require_valid_values(self, values)
        given = {field.name: values.get(field.key, "") or field.default for field in self.fields}
        return self._wizard.generate({name: value for name, value in given.items() if value})

    def _field(self, parameter: WizardParameter) -> Field:
        kind = parameter.kind if parameter.kind in _SAME_KINDS else _KINDS.get(parameter.kind, "string")
        return Field(
            parameter.name,
            parameter.about,
            kind="secret" if is_secret(parameter.name) else kind,
            required=parameter.required,
            default=free_id(self._config, parameter.default) if parameter.name == "id" else parameter.default,
            choices=self._choices(parameter.kind),
        )

    def _choices(self, kind: str) -> tuple[Choice, ...]:
        if kind == "resource":
            return tuple(
                Choice(object_id(element), self._config.query.agent(element).type)
                for element in self._config.resources()
            )
        return tuple(map(Choice, self._config.node_names() if kind == "node" else ()))
