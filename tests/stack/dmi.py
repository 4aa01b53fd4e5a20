"""The DMI data of cloud instances."""

from __future__ import annotations

from pathlib import Path

NITRO = {"sys_vendor": "Amazon EC2", "product_name": "m5.large"}


def write_dmi(directory: Path, fields: dict[str, str]) -> None:
    for name, value in fields.items():
        (directory / name).write_text(f"{value}\n")
