"""The timeouts of DRBD's fence-peer handler are read as the handler reads them."""

from __future__ import annotations

import pytest

from hashell.model.diagnostics import HashellError
from hashell.workloads.drbd import parse_timeouts

DUMP = """# /etc/drbd.conf
common {
    net {
        fencing          resource-and-stonith;
    }
    handlers {
        fence-peer       /usr/lib/drbd/crm-fence-peer.9.sh;
    }
}

# resource inherits on node1: not ignored, not stacked
resource inherits {
}

resource own {
    handlers {
        fence-peer       "/usr/lib/drbd/crm-fence-peer.sh -d 200 --timeout=100 --flock-timeout 5";
    }
}

resource unsuspended {
    disk {
        fencing          resource-only;
    }
}

resource quorate {
    options {
        quorum           majority;
    }
}

resource custom {
    handlers {
        fence-peer       /usr/local/bin/other;
    }
}
"""


def parse_arguments(arguments):
    (timeout,) = parse_timeouts(DUMP.replace("-d 200 --timeout=100", arguments), "own")
    return timeout.seconds


@pytest.mark.parametrize(
    ("resource", "seconds"), [("inherits", [20]), ("own", [100]), ("unsuspended", [0]), ("quorate", [])]
)
def test_resource_options_override_the_common_ones(resource, seconds):
    assert [timeout.seconds for timeout in parse_timeouts(DUMP, resource)] == seconds


@pytest.mark.parametrize(
    ("arguments", "seconds"),
    [
        ("--dc-timeout=200", 90),
        ("--timeout 200", 20),
        ("-t 200 -d 200 -t 30", 30),
        ("-t=200 -d 200", 90),
        (r"--timeout '150'  --dc-timeout=\"160\"", 150),
        ("-t 200 -d 200; logger -t 5", 200),
    ],
)
def test_handler_gives_up_after_its_shorter_timeout(arguments, seconds):
    assert parse_arguments(arguments) == seconds


@pytest.mark.parametrize("value", ["200s", "0100", "$WAIT"])
def test_value_that_is_not_a_plain_number_is_an_error(value):
    with pytest.raises(HashellError):
        parse_arguments(f"-d 200 -t {value}")


def test_custom_handler_has_no_known_timeout():
    assert parse_timeouts(DUMP, "custom") is None


def test_missing_resource_is_an_error():
    with pytest.raises(HashellError):
        parse_timeouts(DUMP, "other")
