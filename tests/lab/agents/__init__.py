"""Resource agents, alert agents and the executor."""
