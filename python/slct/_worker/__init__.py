"""The worker, and what its workflows and activities share."""
