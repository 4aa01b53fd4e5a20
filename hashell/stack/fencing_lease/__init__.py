"""The fencing lease: a kernel filter lets a node send from its virtual IPs only while its membership is confirmed."""
