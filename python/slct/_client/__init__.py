"""The clients, and their calls without I/O."""
