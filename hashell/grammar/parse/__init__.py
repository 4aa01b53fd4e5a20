"""Parser for the crm configure language: statement text to XML elements."""
