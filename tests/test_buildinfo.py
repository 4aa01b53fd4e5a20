import subprocess

from hashell.buildinfo import read_revision, stamp_revision


def test_the_revision_follows_the_checkout_and_survives_a_build(tmp_path):
    def git(*words):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        return subprocess.check_output(["git", *identity, *words], cwd=tmp_path, text=True)

    package, installed = tmp_path / "hashell", tmp_path / "venv/hashell"
    package.mkdir()
    installed.mkdir(parents=True)
    assert read_revision(package) == ""

    git("init", "-q")
    git("commit", "-q", "--allow-empty", "-m", "first")
    revision = f"g{git('rev-parse', 'HEAD')[:8]}"
    assert (read_revision(package), read_revision(installed)) == (revision, "")

    stamp_revision(package, installed)
    (package / "new.py").touch()
    assert (read_revision(package), read_revision(installed)) == (f"{revision}.dirty", revision)
