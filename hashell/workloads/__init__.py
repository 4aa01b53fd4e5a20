"""The code that inspects or repairs a workload on a host. Other layers reach it through `checks`."""
