"""The membership layer as seen from one node: links, stalls, votes, advice and token tuning."""
