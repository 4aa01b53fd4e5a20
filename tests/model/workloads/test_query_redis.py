"""What the Redis query concludes from the output of redis-cli."""

from __future__ import annotations

import pytest

from hashell.model.replica_state import Answer, State
from hashell.model.workloads.redis import query_redis
from tests.model.workloads.queries import replay

INFO = {"role": "master", "master_replid": "ab", "master_repl_offset": "77", "loading": "0", "aof_enabled": "1"}
INFO |= {"aof_last_write_status": "ok", "rdb_last_bgsave_status": "ok"}


def ask(config: str = "ERR unknown command 'CONFIG'\n\n", **info: str) -> Answer:
    output = "".join(f"{name}:{value}\r\n" for name, value in (INFO | info).items()) + config
    answer, (_, client) = replay(query_redis, {}, "old\nsecret\n", output)
    assert client.env == {"REDISCLI_AUTH": "secret"}
    assert "secret" not in repr((answer, client.argv))
    return answer


@pytest.mark.parametrize(
    ("info", "state"),
    [
        ({}, State.CURRENT),
        ({"min_slaves_good_slaves": "0"}, State.BLOCKED),
        ({"aof_last_write_status": "err"}, State.BLOCKED),
        ({"role": "slave", "master_link_status": "up"}, State.CURRENT),
        ({"role": "slave", "master_link_status": "down"}, State.DISCONNECTED),
        ({"role": "slave", "master_link_status": "down", "master_sync_in_progress": "1"}, State.BEHIND),
    ],
)
def test_state_and_position_need_no_config_command(info: dict[str, str], state: State) -> None:
    answer = ask(**info)
    assert (answer.state, answer.position, answer.history, answer.defects) == (state, 77, "ab", ())


def test_drifted_settings_are_defects() -> None:
    assert ask("appendonly\nyes\nsave\n\nbind\n0.0.0.0\nrequirepass\nsecret\nmasterauth\nsecret\n").defects == ()
    assert len(ask("appendonly\nno\nsave\n\nbind\n127.0.0.1 -::1\nrequirepass\nsecret\nmasterauth\n\n").defects) == 3


def test_refused_password_gives_no_answer() -> None:
    with pytest.raises(ValueError, match="password"):
        replay(query_redis, {}, "", "NOAUTH Authentication required.\n")
