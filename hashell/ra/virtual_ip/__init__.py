"""In-process fast path for `IPaddr2`: adds and announces virtual IPs without spawning processes."""
