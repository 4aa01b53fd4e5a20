"""Data model of the CIB: the document, versions, patchsets, rules, dates and scores. It performs no I/O."""
