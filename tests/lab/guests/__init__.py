"""The virtual machine recipe on real libvirt."""
