"""Python values as JSON with forms, and the codecs that encode them."""
