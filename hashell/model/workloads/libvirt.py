"""The profile of libvirt's guests."""

from hashell.model.workloads.profile import Profile

_UTILIZATION = ("cpu", "host_memory", "hv_memory")
PROFILES = {"VirtualDomain": Profile("libvirt", guest_parameter="config", utilization=_UTILIZATION)}
