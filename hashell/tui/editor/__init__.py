"""The configuration editor (studio): edits a draft through forms, sentences and text, then reviews and commits it."""
