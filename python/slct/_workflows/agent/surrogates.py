"""Makes the text of a model storable. Its JSON can have half of a UTF-16 surrogate pair, which UTF-8 cannot encode."""

from typing import Any


def well_formed(value: Any) -> Any:
    """Joins the pairs in all strings of a value, and replaces a lone half with U+FFFD."""
    if isinstance(value, str):
        return value.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    if isinstance(value, dict):
        return {well_formed(key): well_formed(one) for key, one in value.items()}
    return [well_formed(one) for one in value] if isinstance(value, list | tuple) else value


def split_open_pair(text: str) -> tuple[str, str]:
    """Returns the text that is complete, and the first half of a pair that the next delta may finish."""
    end = len(text) - ("\ud800" <= text[-1:] <= "\udbff")
    return well_formed(text[:end]), text[end:]
