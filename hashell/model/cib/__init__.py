"""The CIB document: sections, versions, digests, patchsets, merging and access control."""
