"""The stable interfaces of docs/reference/compatibility.md: `recorded/` lists them, and none may be removed.

After additions `python -m tests.promises` records them, before a release.
"""
