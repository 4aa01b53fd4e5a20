"""Cluster setup: creating, joining and changing clusters.

Each operation first builds a list of the steps to perform on the hosts. `plan.execute_plan` then runs the steps.
"""
