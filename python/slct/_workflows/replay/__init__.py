"""Executes workflow code in turns, on an event loop without I/O."""
