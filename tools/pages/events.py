"""The event reference, generated from the event catalogue."""

from __future__ import annotations

from hashell.model.events import EventId
from tools.pages.markdown import GENERATED, code_list, table

_HEAD = f"""# Events

{GENERATED}

Daemons report changes as events with an id and named fields. Ids and field names are stable; a release may add more.
Messages can change, so match on the id.

## Reading events

`hashell --output-as=json history events all` merges the logs of all nodes. Each item of `events` has `id`, `time`
(epoch seconds), `text` and `fields`. With `log` instead of `all`, each node's reports are listed separately.

In `/var/log/hashell/hashell.log` the event follows the message. A value with spaces or special characters is a JSON
string.

```text
2026-12-29 10:15:02,113 node1 crmd[812] NOTICE: node1 is now the DC | event=dc.elected node=node1
```

Under systemd, events and warnings also go to the journal, with the identifier `hashelld`. `HASHELL_EVENT` holds the id,
`HASHELL_SOURCE` the daemon, and `HASHELL_NAME` the field `name`. Each id has a constant `MESSAGE_ID`. Entries are
dropped while journald does not accept them.

```sh
journalctl HASHELL_EVENT=operation.failed HASHELL_RESOURCE=web --output=verbose
```

Logs of Pacemaker, Corosync and hashell 1.0 have no ids. `history` recognizes their messages and reports the same events
with fewer fields.

## Fields

All values are strings, and empty fields are omitted. Lists are separated by spaces.

| Field | Value |
| --- | --- |
| `node` | The node concerned, such as the fencing target. Another node may have logged the event |
| `joined`, `left`, `node_ids` | Corosync node ids |
| `outcome` | `ok`, `failed` or `cancelled` |
| `rc`, `status`, `result` | The agent's exit code, Pacemaker's execution status, and both in words |
| `reason`, `output` | The exit reason, and the [redacted output](diagnosis.md#evidence-of-failures) |
| `executor`, `client` | The node that used the fence device, and the requester |
| `input`, `actions` | The saved scheduler input, and the number of actions |
"""


def page() -> str:
    """Return the page with the id, fields and meaning of every event."""
    rows = [(f"`{event}`", code_list(event.field_names), event.description) for event in EventId]
    first_derived = list(EventId).index(EventId.NODE_STARTED)
    heads = ("Id", "Fields", "Meaning")
    return (
        f"{_HEAD}\n## Logged events\n\n{table(heads, rows[:first_derived])}\n## Derived events\n\n"
        "These appear in no log. `history` derives them from logged events, and the monitor from CIB changes.\n\n"
        f"{table(heads, rows[first_derived:])}"
    )
