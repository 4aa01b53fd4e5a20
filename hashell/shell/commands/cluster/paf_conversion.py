"""The commits of the wizard postgresql-ha, and the stop of a cluster of PAF that it converts."""

from __future__ import annotations

import re
import secrets
import shlex

from hashell.authoring.record_keeping import check_adoptions
from hashell.client.diagnostics import failed
from hashell.deploy.preparation.postgresql.ha import PostgresqlHa
from hashell.deploy.preparation.site import Facts
from hashell.grammar.edit.nvpairs import set_parameter
from hashell.grammar.edit.objects import rename
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.syntax_tree import detach
from hashell.model import election
from hashell.model.data_records import RecordReader, find_holders
from hashell.model.hazards import Hazard
from hashell.model.workloads.holds import find_last_primary
from hashell.operations.commit import commit_edit, commit_workspace, list_risks
from hashell.operations.goals import Goal, State
from hashell.operations.server_checks import check_servers
from hashell.operations.wait import take_baseline, wait_for_goals
from hashell.shell.session import Session


def stop_paf(session: Session, preparation: PostgresqlHa) -> str:
    """Stop PAF's clone, and return the node of its last primary. Raises HashellError if that is in doubt."""
    clone, baseline = preparation.values["id"], take_baseline(session)
    session.note(f"stopping {clone}; if this command is interrupted, repeat it")
    commit_edit(session, lambda cib: set_parameter(cib, clone, "target-role", "Stopped", tag="meta_attributes"))
    wait_for_goals(session, baseline, None, [Goal(clone, State.STOPPED)], step=f"stopping {clone}")
    cib = session.cib().root
    primary = find_last_primary(cib, preparation.paf) or " ".join(find_holders(cib, preparation.paf))
    bindir, datadir = (shlex.quote(preparation.derive_values()[name]) for name in ("bindir", "datadir"))
    script = f"{bindir}/pg_controldata {datadir} | sed 's/: */=/; s/ /_/g; s/=/ /'"
    controls = preparation.site.map_nodes(lambda node: Facts.read(node.host, script))
    is_clean = primary in controls and controls[primary].get("Database_cluster_state").startswith("shut_down")
    if not is_clean or _read_position(controls[primary]) < max(map(_read_position, controls.values())):
        message = f"cannot convert {clone}: no node is known to have stopped cleanly as its last primary"
        hint = f"run `resource start {clone}`, and repeat the command when `cluster health` passes"
        raise failed(message, hint, reason="cluster-unhealthy")
    return primary


def _read_position(control: Facts) -> tuple[int, ...]:
    """Return the timeline and the last checkpoint of a stopped instance."""
    names = "Latest_checkpoint's_TimeLineID", "Min_recovery_ending_loc's_timeline"
    checkpoint = re.findall(r"\w+", control.get("Latest_checkpoint_location"))
    return max(int(control.get(name) or 0) for name in names), *(int(part, 16) for part in checkpoint)


def check_database(session: Session, preparation: PostgresqlHa, text: str) -> None:
    """Raise HashellError if the commit would refuse the new resource, which must be known before the old one stops."""
    try:
        _stage_database(session, preparation, text, preparation.primary)
        check_servers(session.workspace.present(), session.workspace.outcome())
    finally:
        session.drop_workspace()


def commit_database(session: Session, preparation: PostgresqlHa, text: str, primary: str) -> None:
    """Commit the resource with its first record, in place of any stopped clone of PAF. Raises HashellError."""
    space = session.workspace
    _stage_database(session, preparation, text, primary)
    # The wizard has compared the nodes' data, so the user is not warned of the new record.
    risks = list_risks(session, space.present(), space.outcome())
    session.announced.update(each.text() for each in check_adoptions(space.present(), space.outcome()))
    session.announced.update(risk.message for risk in risks if risk.hazard is Hazard.OUTDATED_REPLICA)
    with session.accepting([Hazard.OUTDATED_REPLICA]):
        commit_workspace(session, space, last=True)


def _stage_database(session: Session, preparation: PostgresqlHa, text: str, primary: str) -> None:
    space, server = session.workspace, preparation.server
    record = election.override_record(None, primary, secrets.token_hex(4)).format()
    text += f'property {election.SET_ID}: {election.PREFIX}{server}="{record}"\n'
    with space.change(is_explicit=True) as before:
        for each in RecordReader(before).read(space.config.root).values():
            if each.resource == preparation.paf:
                block = next(each.element.iterancestors())
                detach(block if [*block] == [each.element] and each.key.kind != "ban" else each.element)
        if preparation.paf not in ("", server):
            rename(space.config, preparation.paf, server)
        apply_statements(space.config, space.parser.parse_text(text, "(postgresql-ha)").check(), Mode.UPDATE)
