"""Check that each model holds, and that it fails without any one of its rules."""

from __future__ import annotations

import argparse
import hashlib
import json
import re
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

from tests.spin.verifier import VerifierError, search

MODELS = {path.stem: path for path in sorted(Path(__file__).parent.glob("*.pml"))}
#: The digest of each model when it last passed. A model does not read the product's code, so the result stays valid.
RECORD = Path(__file__).with_name("checked.json")


def compute_digest(model: str) -> str:
    """Return a digest of a model and of the code that searches it."""
    sources = [MODELS[model], Path(__file__).with_name("verifier.py")]
    return hashlib.sha256(b"".join(path.read_bytes() for path in sources)).hexdigest()


def list_switches(model: str) -> list[str]:
    """Return the preprocessor switches that the model tests."""
    return sorted(set(re.findall(r"(?:#ifn?def |defined\()(\w+)", MODELS[model].read_text())))


def list_variants(model: str) -> Iterator[tuple[list[str], bool]]:
    """Yield the switches of each variant, and whether the properties must hold in it."""
    yield [], True
    yield from (([switch], False) for switch in list_switches(model) if switch.startswith("WITHOUT_"))


def check(model: str, switches: list[str], *, must_hold: bool) -> bool:
    """Search one variant, print the result, and return whether it is the expected one."""
    name = " ".join([model, *switches])
    bounds = [] if must_hold else ["SHORT"]
    try:
        # Only complete searches of the largest models take longer than optimizing does.
        result = search(MODELS[model], [*switches, *bounds], optimize=must_hold and model in ("merge", "witness"))
    except VerifierError as error:
        print(f"FAILED {name}: {error}", flush=True)
        return False
    is_expected = must_hold != bool(result.trace)
    if not is_expected:
        print(result.trace, end="")
    outcome = "counterexample" if result.trace else "holds"
    print(f"{'ok' if is_expected else 'FAILED':6} {name:40} {outcome:14} {result.states:9,} states", flush=True)
    return is_expected


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m tests.spin", description=__doc__)
    parser.add_argument("model", nargs="?", choices=MODELS, help="check only this model")
    parser.add_argument("switches", nargs="*", help="search only this variant, and print its counterexample")
    parser.add_argument("--changed", action="store_true", help=f"leave out the models that match {RECORD.name}")
    parser.add_argument("--record", action="store_true", help=f"note the models that pass in {RECORD.name}")
    args = parser.parse_args()
    if missing := [program for program in ("spin", "gcc") if not shutil.which(program)]:
        parser.exit(5, f"not found in PATH: {', '.join(missing)}; install with: apt-get install spin gcc libc6-dev\n")
    if args.switches:
        known = list_switches(args.model)
        if unknown := [switch for switch in args.switches if switch not in known]:
            parser.error(f"unknown switch {unknown[0]}: expected one of {', '.join(known)}")
        return 0 if check(args.model, args.switches, must_hold=True) else 1
    recorded = json.loads(RECORD.read_text())
    status = 0
    for model in [args.model] if args.model else MODELS:
        digest = compute_digest(model)
        if args.changed and recorded.get(model) == digest:
            print(f"{'ok':6} {model:40} unchanged since it passed", flush=True)
            continue
        results = [check(model, switches, must_hold=must_hold) for switches, must_hold in list_variants(model)]
        if not all(results):
            status = 1
        elif args.record:
            recorded[model] = digest
            RECORD.write_text(json.dumps(recorded, indent=2, sort_keys=True) + "\n")
    return status


if __name__ == "__main__":
    sys.exit(main())
