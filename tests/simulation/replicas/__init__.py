"""Replicas that hold data under three kinds of agent, and the client that writes to them."""
