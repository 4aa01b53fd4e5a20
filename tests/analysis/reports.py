"""The reports that `python -m tests.lab.reports` recorded, and functions that analyze or alter reports."""

from __future__ import annotations

import tarfile
import tempfile
from pathlib import Path

from hashell.analysis.document import Document, Request, analyze
from hashell.analysis.timeline import Timeline
from hashell.history.archives import unpack
from hashell.history.report_layout import open_report

RECORDED = Path(__file__).parent / "recorded"
RELEASES = ("2.1.5", "3.0.0")


def find_recording(name: str, release: str = "3.0.0") -> Path:
    return RECORDED / release / f"{name}.tar.xz"


def unpack_recording(name: str, folder: Path, release: str = "3.0.0") -> Path:
    """Extract a recorded report and return its top directory."""
    with tarfile.open(find_recording(name, release)) as tar:
        unpack(tar, folder / name)
    return next((folder / name).iterdir())


def analyze_paths(*paths: Path, replay: bool = False) -> Document:
    with tempfile.TemporaryDirectory() as scratch:
        timeline = Timeline(open_report(paths, Path(scratch)))
        return analyze(timeline, Path(scratch), Request(replay=replay), lambda step: None)


def analyze_log(folder: Path, *lines: str) -> Document:
    """Analyze a log of 6 May whose lines begin with `MM:SS`."""
    path = folder / "excerpt.txt"
    path.write_text("".join(f"May  6 10:{line}\n" for line in lines))
    return analyze_paths(path)


def list_causes(document: Document) -> list[tuple[str, str]]:
    """Return the certainty and kind of every cause."""
    return [(cause["certainty"], cause["kind"]) for each in document["incidents"] for cause in each["causes"]]


#: The first cause, and the other kinds that are true of the incident.
EXPECTED = {
    "power-loss": (("unknown", "node-loss"), ()),
    "partition": (("likely", "partition"), ()),
    "frozen-node": (("likely", "stall"), ()),
    "killed-corosync": (("likely", "corosync-exit"), ()),
    "failed-stop": (("confirmed", "failed-stop"), ("agent-error",)),
    "monitor-timeout": (("confirmed", "timeout"), ()),
    "missing-program": (("confirmed", "not-installed"), ()),
    "operator-fencing": (("confirmed", "requested-fencing"), ()),
    "failed-fencing": (("confirmed", "failed-fencing"), ()),
    "leftover-ban": (("confirmed", "ban"), ("agent-error",)),
    "standby": (("confirmed", "standby"), ("agent-error",)),
    "lost-quorum": (("confirmed", "quorum"), ()),
}


def check_incident(name: str, release: str, folder: Path) -> None:
    """Assert that a recording gives the injected cause first, and no wrong one without either node's files."""
    first, also_true = EXPECTED[name]
    top = unpack_recording(name, folder, release)
    whole = analyze_paths(top, replay=True)
    *earlier, incident = whole["incidents"]
    assert (incident["causes"][0]["certainty"], incident["causes"][0]["kind"]) == first
    # In this recording, db3 was slow to start, and the cluster tried to fence it.
    assert len(earlier) == ((name, release) == ("lost-quorum", "2.1.5"))
    assert whole["replay"] == {"agreed": whole["inputs"], "not_logged": 0, "differences": []}
    assert not whole["notes"]
    causes = list_causes(whole)
    for node in ("db1", "db2"):
        (top / node).rename(folder / "away")
        causes += list_causes(analyze_paths(top))
        (folder / "away").rename(top / node)
    assert {kind for certainty, kind in causes if certainty != "unknown"} <= {first[1], *also_true}


def check_healthy_run(release: str) -> None:
    """Assert that ten planned moves give no incident and no problem, and that the replay agrees."""
    document = analyze_paths(find_recording("healthy", release), replay=True)
    assert not document["incidents"] and not [each for each in document["risks"] if each["state"] != "note"]
    assert document["replay"]["agreed"] == document["inputs"] > 10
