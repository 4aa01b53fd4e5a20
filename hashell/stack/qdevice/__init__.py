"""The quorum device daemon (model net), which obtains a vote from corosync-qnetd and casts it in votequorum."""
