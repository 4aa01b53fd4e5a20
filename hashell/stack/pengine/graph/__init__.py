"""Output of the transition graph as XML and Graphviz DOT (docs/reference/scheduler-actions.md 16, 18.4)."""
