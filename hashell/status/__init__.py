"""Cluster inspection: current status, history, explanations and simulations."""
