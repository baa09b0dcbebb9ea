/** All tests of workflows in Python, on the oldest Python that has them. */
import { test } from "vitest";
import { needs } from "../../needs.ts";
import { pytest, pytestOptions } from "./pytest.ts";

test.runIf(needs("python3.11", "openssl", "curl"))("Python 3.11", pytestOptions, () =>
  pytest(["python3.11", "-m", "pytest", "python", "-k", "workflow", "--ignore=python/tests/test_workflow_wheel.py"]),
);
