"""The output and the questions of `cluster migrate` and `cluster upgrade`."""

from __future__ import annotations

import json

from hashell.client.host import Host
from hashell.deploy.rolling_upgrade.host_facts import Facts
from hashell.model.exit_codes import ExitCode
from hashell.operations.rolling_job import Job, Preflight, run_preflight
from hashell.shell.session import Session


class Dialog:
    """Prints the plan of a rolling operation, and asks for confirmation."""

    def __init__(self, session: Session) -> None:
        self._session = session

    def show(self, found: Preflight) -> None:
        session = self._session
        for one in found.machines:
            stack = one.services.stack
            installed = ", ".join(f"{title} {release}" for title, release in one.releases if release)
            state = f"runs {stack.title}" if stack is not None else "is stopped"
            session.out(f"{one.name} {state}; installed: {installed or 'nothing'}")
        if names := [host.name for host in found.waiting]:
            session.out(f"Steps for {', '.join(names)}, one node at a time while the cluster stays healthy:")
            session.out("\n".join(found.steps))
        session.tell(*found.findings)

    def confirm(self, question: str) -> None:
        self._session.confirm(question)


def check_job(session: Session, hosts: list[Host], job: Job) -> ExitCode:
    """Check whether a rolling upgrade or migration can start, and print the results without changing anything."""
    found = run_preflight(session, hosts, job)
    if session.options.form == "json":
        answer = {
            "work": job.ordered.work,
            "nodes": [_as_json(one) for one in found.machines],
            "waiting": [host.name for host in found.waiting],
            "steps": [step.strip() for step in found.steps],
            "findings": [one.as_json() for one in found.findings],
        }
        session.out(json.dumps(answer, indent=2, default=str))
    else:
        Dialog(session).show(found)
        if not found.obstacles:
            session.note("the checks passed" if found.waiting else "nothing is left to do")
    return ExitCode.ERROR if found.obstacles else ExitCode.OK


def _as_json(machine: Facts) -> dict[str, object]:
    stack = machine.services.stack
    return {
        "name": machine.name,
        "runs": stack.name if stack is not None else None,
        **{title.lower(): release for title, release in machine.releases},
        "free_mib": machine.free,
    }
