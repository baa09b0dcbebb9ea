"""Workflows in Python. docs/api/sessions.md has the protocol, and the README of the package the job of each module."""
