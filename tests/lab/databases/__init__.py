"""The recipes for replicated databases, under the write checker."""
