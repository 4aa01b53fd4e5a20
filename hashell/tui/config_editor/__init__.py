"""The interactive configuration editor: edits a draft of the configuration, then reviews and commits it."""
