"""The commands that inspect and change a running cluster."""
