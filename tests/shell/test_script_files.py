"""Scripts and plain configurations with -f, `check`, --strict, --keep-going and --dry-run."""

from __future__ import annotations

import difflib
import json
import random
from pathlib import Path

import pytest

from hashell.deploy.progress_events import mark_changed
from hashell.grammar.tokenizer import logical_lines
from hashell.shell import dispatch, interactive
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Command, iter_unique_levels
from hashell.shell.commands.configure import load_command, working_copy
from hashell.shell.commands.script import wizards
from hashell.shell.script_files import parse_script
from hashell.shell.session import Session
from tests.support.hashellcommand import CIB, Hashell

DUMMY = "ocf:pacemaker:Dummy"
TYPO = f"configure\nprimitive fs {DUMMY}\nprimitive pg {DUMMY}\ncolocation c inf pg fs\ncommit\n"
#: Errors at the top level and in `configure`, each with whether `check` can find it.
ERRORS = (
    [("stauts", True), ("resource stop", True), ("resource stop nosuch", False), ("configure delete r0 nosuch", False)],
    [("colocation c inf a b", True), ("show 'open", True), ("delete nosuch", False), ("group g nosuch", False)],
)


def generate_script(rng: random.Random) -> list[str]:
    lines, names = [f"configure primitive r0 {DUMMY}"], ["r0"]
    for _ in range(rng.randint(1, 3)):
        lines.append("configure")
        for _ in range(rng.randint(1, 3)):
            old, new = rng.choice(names), f"r{len(names)}"
            names.append(new)
            edits = [f"order o-{new} {old} {new}", f"location l-{new} {old} 5: node2", f"property cluster-name={new}"]
            lines += [f"primitive {new} {DUMMY}", rng.choice([*edits, "commit", "# comment"])]
        name = rng.choice(names)
        actions = [f"resource stop {name}", f"resource ban {name} node1", "node standby node3", "maintenance on"]
        lines += ["up", rng.choice(actions)]
    return lines[: len(lines) - rng.randint(0, 2)]


def read_files() -> dict[Path, bytes]:
    """Return all files in the test's home directory, except for cached agent metadata."""
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file() and ".cache" not in path.parts}


def dry_run(hashell: Hashell, script: str, *options: str) -> dict:
    before = read_files()
    result = hashell("--dry-run", "--output-as=json", *options, stdin=script)
    assert read_files() == before
    return json.loads(result.out)


@pytest.mark.parametrize("seed", range(12))
def test_dry_run_of_a_random_script_predicts_its_difference(hashell: Hashell, seed: int) -> None:
    script = "\n".join(generate_script(random.Random(seed)))
    before = hashell("configure", "show").out.splitlines()
    predicted = dry_run(hashell, script)
    assert hashell("--strict", stdin=script).code == predicted["code"] == 0
    after = hashell("configure", "show").out.splitlines()
    assert predicted["diff"] == list(difflib.unified_diff(before, after, lineterm=""))[2:] != []


@pytest.mark.parametrize("seed", range(24))
def test_error_at_a_random_line_ends_a_strict_run(hashell: Hashell, cib_file: Path, seed: int) -> None:
    rng = random.Random(seed)
    lines = generate_script(rng)
    head = lines[: rng.randint(1, len(lines))]
    is_in_configure = head.count("configure") > head.count("up")
    error, is_static = ERRORS[is_in_configure][seed % 4]
    script, place = "\n".join([*head, error, *lines[len(head) :]]), f":{len(head) + 1}:"

    before = read_files()
    checked = hashell("check", "-", stdin=script)
    assert read_files() == before and bool(checked.code) == (place in checked.err) == is_static
    assert dry_run(hashell, script)["code"] != 0

    strict = hashell("--strict", stdin=script)
    assert strict.code != 0 and place in strict.err
    actual = hashell("configure", "show").out
    cib_file.write_text(CIB)
    if not is_static:
        assert hashell(stdin="\n".join(head + ["refresh"] * is_in_configure)).code == 0
    assert actual == hashell("configure", "show").out


def test_configuration_is_loaded_in_any_order_and_repeatably(hashell: Hashell) -> None:
    Path("web.crm").write_text(f"node 1: node1\ngroup g p\nprimitive p {DUMMY}\n")
    results = [json.loads(hashell("--output-as=json", "-f", "web.crm").out) for _ in range(2)]
    assert [(each["code"], each["changed"]) for each in results] == [(0, True), (0, False)]
    assert "group g p" in hashell("configure", "show").out


def test_statements_with_commit_run_in_configure(hashell: Hashell, cib_file: Path) -> None:
    script = f"primitive p {DUMMY}\nverify\ncommit\n"
    assert hashell("check", "-", stdin=script).code == hashell("--strict", stdin=script).code == 0
    assert 'id="p"' in cib_file.read_text()


@pytest.mark.parametrize(
    "text",
    [
        "node shwo",
        "erase nodes",
        f"configrue\nprimitive p {DUMMY}\ncommit",
        f"primitive p {DUMMY}\n  op monitor interval=10s",
    ],
)
def test_mistyped_input_is_not_taken_for_a_configuration(hashell: Hashell, cib_file: Path, text: str) -> None:
    assert hashell(stdin=text).code != 0 and cib_file.read_text() == CIB


def test_configuration_may_name_a_node_like_a_command(hashell: Hashell) -> None:
    assert hashell("check", "-", stdin=f"node server\nprimitive p {DUMMY}").code == 0


@pytest.mark.parametrize("command", ["configure load update", "apply"])
def test_loading_a_script_names_the_right_command(hashell: Hashell, cib_file: Path, command: str) -> None:
    Path("s.crm").write_text(TYPO)
    result = hashell(*command.split(), "s.crm")
    assert result.code and result.err.count("error:") == 1 and "`hashell -f s.crm`" in result.err
    assert cib_file.read_text() == CIB


def test_every_example_passes_the_check(cib_file: Path) -> None:
    root = root_level()
    for path, level in iter_unique_levels(root):
        for command in level.commands:
            assert not parse_script("\n".join([*path, command.example]), "example", [root])[1]


@pytest.mark.parametrize(
    "ending",
    [
        "colocation c inf pg fs\ncommit",
        "delete nosuch",
        "delete nosuch\nup\nresource stop first",
        "delete nosuch\nquit",
        f"primitive bad {DUMMY} nosuch=1\ncommit\ndelete bad\ncommit",
        f'primitive cut {DUMMY} params fake="a',
        f"primitive cut {DUMMY} \\",
        f"primitive cut {DUMMY} \\\n",
        f"primitive cut {DUMMY} \\\r\n",
    ],
)
def test_script_stops_at_its_first_error_and_keeps_only_earlier_commits(hashell: Hashell, ending: str) -> None:
    assert hashell("configure", "primitive", "first", DUMMY).code == 0
    expected = hashell("configure", "show").out
    assert hashell("configure", "delete", "first").code == 0
    script = f"configure\nprimitive first {DUMMY}\ncommit\nprimitive fs {DUMMY}\nprimitive pg {DUMMY}\n{ending}"
    assert hashell(stdin=script).code == 1
    assert hashell("configure", "show").out == expected


@pytest.mark.parametrize("command", ["-f", "configure load replace", "apply", "check"])
def test_configuration_that_ends_after_a_backslash_is_refused(hashell: Hashell, cib_file: Path, command: str) -> None:
    Path("cut.crm").write_text(f"primitive a {DUMMY}\nprimitive b {DUMMY} \\\n")
    result = hashell(*command.split(), "cut.crm")
    assert result.code and "cut.crm:2" in result.err and cib_file.read_text() == CIB


def test_script_without_errors_commits_at_its_end(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("configure", stdin=f"primitive p {DUMMY} \\\n\n").code == 0 and 'id="p"' in cib_file.read_text()


@pytest.mark.parametrize("options", [(), ("--keep-going",)])
def test_failed_command_commits_its_other_part_only_with_keep_going(hashell: Hashell, options: tuple[str, ...]) -> None:
    hashell("configure", "primitive", "p", DUMMY)
    assert hashell(*options, "configure", "delete", "p", "nosuch").code == 1
    assert bool(hashell("configure", "show", "p").code) == bool(options)


def test_keep_going_accepts_no_risk(hashell: Hashell, cib_file: Path) -> None:
    data = "primitive fs Filesystem device=/dev/sdb1 directory=/srv fstype=ext4"
    script = f"configure\nproperty stonith-enabled=false\n{data}\ncommit\nprimitive p {DUMMY}\ncommit"
    result = hashell("--keep-going", "-F", stdin=script)
    assert result.code and "--accept-risk" in result.err and cib_file.read_text() == CIB


def test_keep_going_overrides_the_preference_but_not_the_option(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("--keep-going", "--strict", stdin=TYPO).code == 64
    assert hashell("--keep-going", "-o", "core.strict=yes", stdin=TYPO).code == 1 and 'id="pg"' in cib_file.read_text()


def test_interrupted_script_commits_nothing_pending(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    interrupt_after(monkeypatch, working_copy, "show")
    assert hashell("--keep-going", stdin=f"configure\nprimitive p {DUMMY}\nshow\ncommit").code == 130
    assert cib_file.read_text() == CIB


def test_keep_going_ends_with_its_failures_and_commits(hashell: Hashell) -> None:
    summary = hashell("--keep-going", stdin=f"{TYPO}up\nresource stop pg").err.splitlines()[-1]
    assert "failed at line 4;" in summary and "line 5 (fs, pg), line 7 (resource stop pg)" in summary


def test_refused_commit_points_at_the_definition(hashell: Hashell) -> None:
    script = f"configure\nprimitive a {DUMMY}\nprimitive b {DUMMY}\nprimitive c {DUMMY} nosuch=1\nshow\ncommit"
    found = map(json.loads, hashell("--output-as=json", stdin=script).err.splitlines())
    assert [each["place"]["line"] for each in found if each["severity"] == "error"] == [4, 6]


def test_preference_selects_strict_mode(hashell: Hashell, cib_file: Path) -> None:
    assert hashell(stdin=f"options set strict yes\n{TYPO}").code == 65
    hashell("options", "set", "strict", "yes")
    assert hashell(stdin=TYPO).code == 65 and cib_file.read_text() == CIB


def test_paste_stops_at_its_first_error(cib_file: Path) -> None:
    session = Session(interactive=True)
    interactive._run(session, logical_lines(TYPO))
    assert session.pending and cib_file.read_text() == CIB
    session.close()


def test_dry_run_lists_what_it_does_not_run(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    called: list[str] = []
    monkeypatch.setattr(Command, "load", lambda command: lambda *_: called.append(command.name))
    lines = [
        " ".join([*path, command.name, *["x"] * command.min_arguments()])
        for path, level in iter_unique_levels(root_level())
        for command in level.commands
        if level.name not in ("configure", "resource", "node", "options")
        and not (command.edits or command.switches_cib)
    ]
    lines += ["options save"]
    lines += ["configure save x", "configure filter true", "configure edit", "configure rollback", "node fence node1"]
    lines += ["configure load update http://127.0.0.1:1/x", "resource secret p set a b", "resource cleanup"]
    skipped = dry_run(hashell, "\n".join(lines))["not_simulated"]
    assert not called and [each["line"] for each in skipped] == list(range(1, len(lines) + 1))


@pytest.mark.parametrize(("options", "lines"), [((), [1, 2, 3]), (("-c", "old"), [1, 2, 3, 4])])
def test_dry_run_skips_commands_for_another_cib(hashell: Hashell, options: tuple[str, ...], lines: list[int]) -> None:
    Path("shadow.old").write_text(CIB)
    found = dry_run(hashell, "cib new trial\nnode standby node1\ncib use live\nmaintenance on", *options)
    assert [each["line"] for each in found["not_simulated"]] == lines
    assert "standby" not in str(found["diff"]) and bool(found["diff"]) == (not options)


@pytest.mark.parametrize("words", ["node standby node1", "simulate -LX -u node1", "options wait yes", "configure"])
def test_dry_run_of_arguments_changes_nothing(hashell: Hashell, words: str) -> None:
    found = dry_run(hashell, "property cluster-name=x\ncommit replace", *words.split())
    assert found["diff"] or found["not_simulated"]


def test_dry_run_hides_passwords(hashell: Hashell) -> None:
    found = str(dry_run(hashell, f"primitive p {DUMMY} params passwd=hunter2"))
    assert "passwd" in found and "hunter2" not in found


@pytest.mark.parametrize(
    "words",
    [
        "configure delete p --dry-run",
        "resource stop --dry-run p",
        "cib use --dry-run",
        "-F configure delete p --dryrun",
    ],
)
def test_dry_run_after_the_command_is_refused(hashell: Hashell, words: str) -> None:
    hashell("configure", "primitive", "p", DUMMY)
    before = read_files()
    result = hashell(*words.split())
    assert result.code and "hashell --dry-run" in result.err and read_files() == before


@pytest.mark.parametrize(
    "command", ["configure delete", "configure default-timeouts", "resource stop", "resource delete"]
)
@pytest.mark.parametrize("option", ["-n", "--plan"])
def test_an_unknown_option_changes_nothing(hashell, command, option):
    hashell("configure", "primitive", "p", DUMMY)
    before = read_files()
    assert hashell(*command.split(), "p", option).code and read_files() == before


def test_dry_run_is_still_valid_as_a_value(hashell: Hashell, cib_file: Path) -> None:
    script = f"configure primitive p {DUMMY}\nresource param p set fake --dry-run"
    assert hashell(stdin=script).code == 0 and 'value="--dry-run"' in cib_file.read_text()


@pytest.mark.parametrize("preference", ["set strict yes", "set force yes", "wait yes"])
def test_dry_run_follows_the_preferences_of_the_script(hashell: Hashell, preference: str) -> None:
    script = f"options {preference}\nconfigure primitive p {DUMMY} nosuch=1\nmaintenance on"
    before = hashell("configure", "show").out.splitlines()
    predicted = dry_run(hashell, script)
    assert hashell(stdin=script).code == predicted["code"]
    after = hashell("configure", "show").out.splitlines()
    assert predicted["diff"] == list(difflib.unified_diff(before, after, lineterm=""))[2:]


def test_dry_run_does_not_claim_a_commit(hashell: Hashell) -> None:
    assert "would be committed at line 5" in hashell("--dry-run", "--keep-going", stdin=TYPO).err


def interrupt_after(monkeypatch: pytest.MonkeyPatch, owner: object, name: str) -> None:
    """Make a function raise KeyboardInterrupt once it has done its work."""
    real = getattr(owner, name)

    def interrupted(*arguments: object, **options: object) -> None:
        real(*arguments, **options)
        raise KeyboardInterrupt

    monkeypatch.setattr(owner, name, interrupted)


def test_interrupted_line_reports_its_commit(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    interrupt_after(monkeypatch, dispatch, "run_and_wait")
    result = hashell(stdin="node standby node1\nnode standby node2")
    assert result.code == 130 and "committed at line 1 (node standby node1)" in result.err


def test_changed_host_is_not_reported_as_a_commit(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    def prepare(session: Session, *arguments: object, **options: object) -> None:
        mark_changed(session.tell)
        raise KeyboardInterrupt

    monkeypatch.setattr(wizards, "_run", prepare)
    summary = hashell(stdin="node standby node1\nscript run nginx").err
    assert "committed at line 1 (node standby node1); only hosts were changed at line 2" in summary


@pytest.mark.parametrize("words", ["-f p.crm", "configure load update p.crm"])
def test_interrupt_before_the_commit_commits_nothing(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, words: str
) -> None:
    Path("p.crm").write_text(f"primitive p {DUMMY}")
    interrupt_after(monkeypatch, load_command, "load_text")
    assert hashell(*words.split()).code == 130 and cib_file.read_text() == CIB


def test_check_recognizes_abbreviated_and_mistyped_node_commands(hashell: Hashell) -> None:
    assert hashell("check", "-", stdin="node stand node1").code == 0
    assert "'standby'" in hashell("check", "-", stdin="node stanby node1").err


def test_configuration_of_only_nodes_is_loaded(hashell: Hashell, cib_file: Path) -> None:
    assert hashell(stdin="node 9: ninth").code == 0 and 'uname="ninth"' in cib_file.read_text()
