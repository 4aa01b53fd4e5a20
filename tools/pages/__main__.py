"""`python -m tools.pages`: writes the pages that are out of date, and names them."""

from tools.pages import write

for name in write():
    print(f"updated {name}")
