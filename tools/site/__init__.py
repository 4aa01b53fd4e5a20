"""The documentation site: static, searchable HTML that loads nothing from other hosts.

`make site` builds it into build/site with Sphinx, MyST and the Furo theme. docs/README.md is the table of contents,
and `staging` prepares the Markdown sources.
"""
