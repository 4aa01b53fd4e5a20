"""Pure functions that compute the target CIB from configuration text and the current CIB."""
