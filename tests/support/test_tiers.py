"""The tiers lose no test."""

import subprocess
import sys
from fnmatch import fnmatch

from tests.support.tiers import ROOT, Tiers


def collect(*arguments):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", *arguments]
    output = subprocess.run(command, cwd=ROOT.parent, capture_output=True, text=True, check=False).stdout
    return [line for line in output.splitlines() if "::" in line]


def test_every_pattern_matches_a_file():
    files = [str(path.relative_to(ROOT)) for path in ROOT.rglob("test_*.py")]
    patterns = [pattern for listed in Tiers().patterns.values() for pattern in listed]
    assert [pattern for pattern in patterns if not any(fnmatch(file, pattern) for file in files)] == []


def test_fast_tier_has_no_tests_for_the_full_run():
    """No stage would run them on the default Python."""
    tiers = Tiers()
    for path in ROOT.rglob("test_*.py"):
        if path.is_relative_to(ROOT / "lab"):
            continue
        if tiers.is_listed(path, "full") or tiers.is_listed(path, "sampled") or "mark.full" in path.read_text():
            assert tiers.find_tier(path) != "fast", path


def test_sample_has_one_variant_of_each_test_and_the_full_run_has_the_rest():
    sample = collect("tests/compat", "--tier=live", "-m", "not full")
    rest = collect("tests/compat", "--tier=live", "-m", "full")
    every = collect("tests/compat")
    assert rest and sorted(sample + rest) == sorted(every)
    assert sorted(test.partition("[")[0] for test in sample) == sorted({test.partition("[")[0] for test in every})
    assert collect("tests/compat", "--tier=fast", "--tier=offline") == []
