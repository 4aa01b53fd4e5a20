"""Output of the transition graph as XML and Graphviz DOT (docs/protocols/scheduler-actions.md 16, 18.4)."""
