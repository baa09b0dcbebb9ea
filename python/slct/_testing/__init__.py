"""The parts of `slct.testing`. The other side is `slct dev --test`: docs/api/testing.md."""
