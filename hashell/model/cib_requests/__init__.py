"""Execution of CIB requests on an XML tree, including ACL checks, versioning and validation."""
