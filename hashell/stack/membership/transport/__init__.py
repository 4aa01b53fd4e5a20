"""The network transports for Totem packets: knet and udpu."""
