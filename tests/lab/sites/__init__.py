"""The site scripts of examples/, from bare hosts to a proven service."""
