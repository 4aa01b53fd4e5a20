"""Handlers of the cibstatus level: edit a simulated status section and see how the scheduler would respond.

When a status section is loaded, the session also keeps the configuration from the same CIB. `run` and `simulate` use
that configuration. `configure ptest` uses the simulated status with the user's uncommitted configuration instead.
"""

from __future__ import annotations

import copy
import difflib
from pathlib import Path

from lxml import etree
from lxml.etree import _Element as Element

from hashell.client.diagnostics import failed
from hashell.history.history_files import read_input
from hashell.lightclass import replace
from hashell.model.query import CibQuery
from hashell.model.secrets import copy_redacted
from hashell.model.text.input_limits import MAX_XML_BYTES
from hashell.model.text.xml_format import parse_document, pretty
from hashell.model.values.durations import interval_ms
from hashell.model.values.scalars import boolean, is_true
from hashell.operations.shadows import with_live_status
from hashell.prediction.trial_status import TrialStatus
from hashell.shell.command_definitions.cibstatus import OPERATIONS, PREVIEW_WORDS, RESULTS, STATUSES
from hashell.shell.commands.cib.shadow import shadow_path
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_file


def _simulated_status(session: Session) -> TrialStatus:
    """Return the session's simulated status, which defaults to the live status."""
    found = session.trial
    if found is None or (found.live and not found.changed):
        cib = with_live_status(session, session.connection.read_cib())
        found = session.trial = TrialStatus.of(cib, session.cib_name(), live=True)
    return found


def with_trial_status(session: Session, cib: Element) -> Element:
    """Return the CIB with the session's simulated status section, if the user loaded or edited one."""
    trial = session.trial
    if trial is not None and (trial.changed or not trial.live):
        return trial.apply_to(cib)
    return with_live_status(session, cib)


def _file(session: Session, name: str) -> Path:
    return shadow_path(session, name.partition(":")[2]) if name.startswith("shadow:") else Path(name)


def load(session: Session, words: list[str]) -> None:
    session.trial = None
    if words[0] != "live":
        path = _file(session, words[0])
        session.trial = TrialStatus.of(read_input(path), words[0])
    session.note(f"status loaded from {_simulated_status(session).origin}")


def save(session: Session, words: list[str]) -> None:
    """Save the simulated CIB status section to a file.

    In an existing CIB file only the status is replaced; a new file also gets the configuration.
    """
    trial = _simulated_status(session)
    path = _file(session, words[0] if words else trial.origin)
    if not words and (trial.live or not path.exists()):
        raise failed(
            f"cannot save without a file name: the CIB status was loaded from '{trial.origin}', which is not a file",
            "name a file: cibstatus save FILE",
            reason="no-such-file",
        )
    try:
        there = parse_document(read_file(path, MAX_XML_BYTES)) if path.exists() else None
    except (OSError, ValueError, etree.XMLSyntaxError):
        there = None
    whole = there is not None and there.tag == "cib" and there.find("configuration") is not None
    if path.exists() and not whole:
        raise failed(f"{path} already exists and is not a CIB", "name another file", reason="file-exists")
    base = there if there is not None else session.workspace.config.root if trial.live else trial.cib
    try:
        write_atomically(path, pretty(trial.apply_to(base)), mode=0o600)
    except OSError as error:
        raise failed(f"cannot write {path}: {error.strerror}", reason="cannot-write") from None
    session.note(f"{path} written")


def origin(session: Session, words: list[str]) -> None:
    """Print the source of the simulated CIB status section, without contacting the cluster."""
    session.out(session.trial.origin if session.trial is not None else session.cib_name())


def _status_xml(cib: Element) -> str:
    status = cib.find("status")
    return pretty(status) if status is not None else ""


def show(session: Session, words: list[str]) -> None:
    trial = _simulated_status(session)
    if words == ["changed"]:
        if (quorum := trial.cib.get("have-quorum", "0")) != trial.original.get("have-quorum", "0"):
            session.out(f"quorum {str(is_true(quorum)).lower()}")
        before, after = (_status_xml(copy_redacted(cib)).splitlines() for cib in (trial.original, trial.cib))
        session.print_lines(list(difflib.unified_diff(before, after, lineterm=""))[2:])
        return
    session.out(_status_xml(copy_redacted(trial.cib)).rstrip("\n"))


def _inject(session: Session, **changes: object) -> None:
    from hashell.prediction.event_injection import copy_with_injections
    from hashell.prediction.injections import Injections

    trial = _simulated_status(session)
    wanted = replace(Injections(), **changes)  # type: ignore[arg-type]
    trial.cib, done = copy_with_injections(trial.cib, wanted, session.note)
    for line in done:
        session.note(line)
    if session.one_line:
        session.note(
            "the simulated status is discarded when this command ends; "
            "to use it for several commands, open the interactive shell: hashell cibstatus"
        )


def quorum(session: Session, words: list[str]) -> None:
    if boolean(words[0]) is None:
        raise failed(f"'{words[0]}' is not a boolean", "usage: quorum true|false", reason="invalid-value")
    _inject(session, quorum=str(is_true(words[0])).lower())


def node(session: Session, words: list[str]) -> None:
    kinds = {"online": "up", "offline": "down", "unclean": "fail"}
    if words[1] not in kinds:
        raise usage_error("cibstatus", "node NODE online|offline|unclean", f"invalid node state '{words[1]}'")
    known = [n.get("uname") for n in _simulated_status(session).cib.iterfind("configuration/nodes/node")]
    if words[0] not in known:
        raise failed(
            f"node {words[0]} does not exist", f"nodes: {' '.join(str(n) for n in known)}", reason="no-such-node"
        )
    _inject(session, **{kinds[words[1]]: (words[0],)})


def ticket(session: Session, words: list[str]) -> None:
    if words[1] not in ("grant", "revoke", "activate", "standby"):
        raise usage_error(
            "cibstatus", "ticket TICKET grant|revoke|activate|standby", f"invalid ticket state '{words[1]}'"
        )
    _inject(session, **{words[1]: (words[0],)})


def op(session: Session, words: list[str]) -> None:
    """Inject a resource operation result into the simulated cluster status.

    Usage: `op OPERATION[:INTERVAL] RESOURCE RESULT [STATUS] [NODE]`, the last three in any order.
    """
    from hashell.prediction.injections import parse_injection
    from hashell.shell.commands.resource.control import parse_interval_argument

    name, _, interval = words[0].partition(":")
    if name not in OPERATIONS:
        raise failed(f"unknown operation '{name}'", f"operations: {' '.join(OPERATIONS)}", reason="invalid-value")
    resource = words[1]
    cib = _simulated_status(session).cib
    element = next((e for e in cib.iter("primitive") if e.get("id") == resource), None)
    if element is None:
        raise failed(
            f"primitive {resource} does not exist", "`resource status` lists the resources", reason="no-such-resource"
        )
    rc, state, target = _parse_op_arguments(
        words[2:], [n.get("uname", "") for n in cib.iterfind("configuration/nodes/node")]
    )
    configured = next((o.get("interval") for o in CibQuery(cib).operations(element) if o.get("name") == name), "0")
    span = parse_interval_argument(interval) if interval else interval_ms(configured)
    if name == "probe":
        span = 0
    task = "monitor" if name == "probe" else name
    injection = parse_injection(f"{resource}_{task}_{span}@{target}={rc}")
    if injection is None:
        raise failed(
            f"invalid operation '{words[0]}'",
            "expected OPERATION[:INTERVAL], such as monitor:10s",
            reason="invalid-value",
        )
    _inject(session, operations=(injection,))
    if state is not None:
        _simulated_status(session).set_operation_status(target, resource, task, str(span), str(state))


def _parse_op_arguments(words: list[str], nodes: list[str]) -> tuple[int, int | None, str]:
    """Parse the arguments of `cibstatus op` into (return code, operation status, node). Raises HashellError."""
    rc = state = None
    target = ""
    for word in words:
        if word in nodes and not target:
            target = word
        elif rc is None and (word in RESULTS or (word.isascii() and word.isdigit())):
            rc = RESULTS[word] if word in RESULTS else int(word)
        elif state is None and (word in STATUSES or (word.isascii() and word.isdigit())):
            state = STATUSES[word] if word in STATUSES else int(word)
        elif rc is None:
            raise failed(
                f"'{word}' is not an operation result",
                f"results: {' '.join(RESULTS)}, or a number",
                reason="invalid-value",
            )
        else:
            raise failed(
                f"'{word}' is neither a node nor a status",
                f"nodes: {' '.join(nodes)}; status: {' '.join(STATUSES)}",
                reason="invalid-value",
            )
    if not target and len(nodes) == 1:
        target = nodes[0]
    if rc is None or not target:
        raise failed(
            "missing node name" if rc is not None else "missing operation result",
            f"nodes: {' '.join(nodes)}" if rc is not None else f"results: {' '.join(RESULTS)}",
            reason="missing-argument",
        )
    return rc, state, target


def run(session: Session, words: list[str]) -> None:
    """Print the actions of the next transition for the simulated status."""
    from hashell.prediction.plan import plan_of

    check_preview_words("cibstatus", "run", words)
    cib = _simulated_status(session).cib
    session.print_lines(plan_of(cib).lines())
    print_scores(session, cib, words)


def check_preview_words(level: str, command: str, words: list[str]) -> None:
    """Raise HashellError for a word that `configure ptest` and the commands like it do not have."""
    for word in words:
        if word not in PREVIEW_WORDS and word.strip("v"):
            raise usage_error(level, f"{command} [v…] [{'] ['.join(PREVIEW_WORDS)}]", f"'{word}' is not an option")


def print_scores(session: Session, cib: Element, words: list[str], silent: tuple[()] | None = ()) -> None:
    """Print the scores and the utilization, if the words ask for them. `silent` is as for `score_lines`."""
    from hashell.prediction.plan import score_lines

    if {"scores", "utilization"} & set(words):
        session.print_lines(score_lines(cib, silent, scores="scores" in words, utilization="utilization" in words))


def simulate(session: Session, words: list[str]) -> None:
    """Print every action of the next transition in order, and the resulting status."""
    from hashell.prediction.simulator import Request, Simulation
    from hashell.status.time_formats import host_now

    check_preview_words("cibstatus", "simulate", words)
    texts: list[str] = []
    request = Request(
        schedule=True, execute=True, show_scores="scores" in words, show_utilization="utilization" in words
    )
    work = Simulation(copy.deepcopy(_simulated_status(session).cib), request, host_now(), texts.append, texts.append)
    work.status()
    work.decide()
    work.show_summary()
    work.execute()
    session.out("".join(texts).strip("\n"))
