"""Which models the runner searches, and which it records as passed."""

import pytest

from tests.spin import __main__ as runner


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Provide a function that returns the exit status and the searched models. A model fails if it says so."""
    models = {name: tmp_path / name for name in ("one", "two")}
    for path in (*models.values(), tmp_path / "record"):
        path.write_text("{}")
    monkeypatch.setattr(runner, "MODELS", models)
    monkeypatch.setattr(runner, "RECORD", tmp_path / "record")
    monkeypatch.setattr(runner.shutil, "which", str)

    def run(*words):
        searched = []

        def check(model, switches, *, must_hold):
            searched.append(model)
            return models[model].read_text() != "fails"

        monkeypatch.setattr(runner, "check", check)
        monkeypatch.setattr("sys.argv", ["spin", *words])
        return runner.main(), searched

    return run


def test_only_a_recorded_and_unchanged_model_is_left_out(run, tmp_path):
    assert run("--changed") == run("--changed", "--record") == run() == (0, ["one", "two"])
    assert run("--changed") == (0, [])
    (tmp_path / "two").write_text("other")
    assert run("--changed") == (0, ["two"])


def test_failed_model_is_not_recorded(run, tmp_path):
    (tmp_path / "one").write_text("fails")
    assert run("--record") == (1, ["one", "two"])
    assert run("--changed") == (1, ["one"])
