"""One-shot status reports in crm_mon's format, as text, HTML, XML or JSON."""
