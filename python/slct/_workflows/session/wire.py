"""The JSON that a worker and its host exchange."""

from typing import Any, TypeAlias

Wire: TypeAlias = dict[str, Any]
"""A message, an event, a command or an error, as JSON."""
