"""The crmsh-compatible shell: command table, dispatch, prompt and output."""
