"""`python -m tools.pages`: regenerate outdated pages and print their names."""

from tools.pages import write

for name in write():
    print(f"updated {name}")
