"""Bundles on podman and docker."""
