"""`python -m tests.promises`: record the interfaces added since the last release, and keep the earlier ones."""

from tests.promises.records import RECORDED, promised
from tests.promises.today import TODAY

for name, look in TODAY.items():
    before = promised(name)
    now = before | look()
    (RECORDED / f"{name}.txt").write_text("".join(f"{line}\n" for line in sorted(now)), encoding="utf-8")
    print(f"{name}: {len(now)}, {len(now - before)} of them new")
