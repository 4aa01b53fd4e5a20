"""The find box, which searches objects and actions by name and accepts hashell commands."""
