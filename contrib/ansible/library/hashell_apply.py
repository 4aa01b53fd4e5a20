#!/usr/bin/python
"""An Ansible module that runs `hashell apply`. It uses the command, so Ansible's Python need not import hashell.

It runs on Python 3.6, which evaluates annotations, so newer ones are quoted.
"""

import json

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: hashell_apply
short_description: Make a hashell or Pacemaker cluster match configuration files
description:
  - Runs C(hashell apply). Run it on one node of each cluster.
  - Supports check mode and diff mode. Check mode fails where a real run would exceed O(allow) or O(accept_risks).
options:
  content:
    description: Statements in the crm language. They are not logged.
    type: str
  paths:
    description: Files on the node, in addition to or instead of O(content).
    type: list
    elements: path
  prune:
    description: Delete the objects and properties that the input does not name.
    type: bool
    default: false
  allow:
    description: The disruptions of running services that are permitted.
    type: list
    elements: str
    choices: [restart, move, stop, demote, fence]
    default: []
  accept_risks:
    description: The names of the risks that the change may have. A change with any other is refused.
    type: list
    elements: str
    default: []
  expect:
    description: Refuse any plan but the one with this id.
    type: str
  secrets:
    description: A directory on the node with the value of each C(lrm://) in C(RESOURCE/PARAMETER).
    type: path
  wait:
    description: Seconds to wait until the resources are in their configured state. With 0, return after the commit.
    type: int
    default: 0
  force:
    description: Accept validation errors and warnings that require a review, but no named risk and no disruption.
    type: bool
    default: false
  executable:
    description: The hashell command. By default it is searched in PATH.
    type: path
"""

EXAMPLES = """
- name: Configure the cluster
  hashell_apply:
    content: "{{ lookup('template', 'cluster.crm.j2') }}"
    allow: [restart]
    wait: 120
  run_once: true
"""

RETURN = """
plan_id: {description: The id of the plan., type: str, returned: success}
committed: {description: Whether all changes were made., type: bool, returned: success}
changes: {description: The changed objects with masked secrets., type: list, returned: success}
steps: {description: The actions that the changes cause., type: list, returned: success}
kept: {description: The preserved settings of operators and agents., type: list, returned: success}
extra: {description: The objects that the input does not name., type: list, returned: success}
diagnostics: {description: Messages with their stable reasons., type: list, returned: success}
"""

ARGUMENTS = {
    "content": {"type": "str", "no_log": True},
    "paths": {"type": "list", "elements": "path"},
    "prune": {"type": "bool", "default": False},
    "allow": {
        "type": "list",
        "elements": "str",
        "default": [],
        "choices": ["restart", "move", "stop", "demote", "fence"],
    },
    "accept_risks": {"type": "list", "elements": "str", "default": []},
    "expect": {"type": "str"},
    "secrets": {"type": "path", "no_log": False},
    "wait": {"type": "int", "default": 0},
    "force": {"type": "bool", "default": False},
    "executable": {"type": "path"},
}
DRIFT = 10


def build_command(module: AnsibleModule) -> "list[str]":
    """Return the command line for the task's parameters."""
    params = module.params
    command = [params["executable"] or module.get_bin_path("hashell", required=True), "--output-as=json", "apply"]
    command += [f"--allow={','.join(params['allow'])}"]
    command += [f"--accept-risk={name}" for name in params["accept_risks"]]
    command += [f"--{name}" for name in ("prune", "force") if params[name]]
    command += [f"--{name}={params[name]}" for name in ("expect", "secrets") if params[name] is not None]
    if params["wait"]:
        command.append(f"--timeout={params['wait']}")
    if module.check_mode:
        command.append("--check")
    return [*command, "--", *(params["paths"] or []), *([] if params["content"] is None else ["-"])]


def build_diff(result: dict) -> "list[dict[str, str]]":
    """Return a diff for each changed object, followed by the cluster's actions."""
    diffs = []
    for change in result["changes"]:
        title = f"{change['kind']} {change['id']}"
        before, after = (change[side] and f"{change[side]}\n" for side in ("before", "after"))
        if before != after:
            diffs.append({"before_header": title, "after_header": title, "before": before, "after": after})
        if before == after or change.get("secrets"):  # older releases do not list the secrets
            diffs.append({"prepared": f"{title}: a masked value differs\n"})
    if result["steps"]:
        diffs.append({"prepared": "".join(f"plan: {step['text']}\n" for step in result["steps"])})
    return diffs


def adapt_remedy(message: dict) -> str:
    """Return a message's remedy, with this module's parameter in place of the option that accepts a risk."""
    risk = message.get("risk")
    return message["remedy"].replace(f"--accept-risk {risk}", f"accept_risks: [{risk}]")


def format_messages(result: dict, severity: str) -> "list[str]":
    """Return the messages of one severity, each with its location and remedy."""
    return [
        (f"{each['file']}:{each['line']}: " if each["line"] else "")
        + each["text"]
        + (f" ({adapt_remedy(each)})" if each["remedy"] else "")
        for each in result["diagnostics"]
        if each["severity"] == severity
    ]


def main() -> None:
    module = AnsibleModule(ARGUMENTS, required_one_of=[("content", "paths")], supports_check_mode=True)
    # Without data, the command would inherit Ansible's standard input.
    data = module.params["content"] or "\n"
    code, out, err = module.run_command(build_command(module), data=data, expand_user_and_vars=False)
    try:
        result = json.loads(out)
    except ValueError:
        module.fail_json(msg=f"hashell apply gave no result; it needs hashell 1.1 or later: {err.strip()}", rc=code)
    for warning in format_messages(result, "warning"):
        module.warn(warning)
    if module._diff:
        result["diff"] = build_diff(result)
    if code not in (0, DRIFT):
        module.fail_json(msg="\n".join(format_messages(result, "error")), **result)
    module.exit_json(**result)


if __name__ == "__main__":
    main()
