"""Finds the workflow code that a replay could not repeat."""
