"""Text handling: decoding, XML parsing and serialization, input limits and spelling suggestions."""
