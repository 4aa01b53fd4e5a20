"""The same input given to hashell and to Pacemaker or crmsh, with the results compared."""
