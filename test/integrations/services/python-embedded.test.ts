/** `slct.embed` in Python. */
import { test } from "vitest";
import { needs } from "../../needs.ts";
import { pytest, pytestOptions } from "../clients/pytest.ts";

test.runIf(needs("python3.11"))("Python 3.11", pytestOptions, () =>
  pytest(["python3.11", "-m", "pytest", "python/tests/embedding.py"]),
);
