"""Clusters on guests with their own kernels, installed from Debian packages: `make lab-vm`."""
