"""Cluster setup: creating, joining and changing clusters.

Each operation builds a plan, which `plan.execute_plan` executes.
"""
