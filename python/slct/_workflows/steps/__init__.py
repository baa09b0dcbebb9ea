"""Steps: their definitions, their arguments and their attempts."""
