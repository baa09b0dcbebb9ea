"""The session of a worker with its host."""
