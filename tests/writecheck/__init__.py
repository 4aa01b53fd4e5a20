"""The write checker: verifies that a failover loses no acknowledged write and never has two writers.

A `client.Client` outside the nodes writes to a `store.Store` through every node and records the answers on its own
clock. `verdict.find_violations` compares that history with the faults and the store's final contents. To check
another service, implement `Store`; `ext4.Ext4Store` is an example.
"""
