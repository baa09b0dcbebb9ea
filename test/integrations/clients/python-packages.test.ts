/**
 * The wheel of the Python package, as its users install it.
 */
import { test } from "vitest";
import { needs } from "../../needs.ts";
import { pytest, pytestOptions } from "./pytest.ts";

test.runIf(needs("python3.11", "curl"))("the wheel runs activities and workflows", pytestOptions, () =>
  pytest(["python3.11", "-m", "pytest", "python/tests/test_wheel.py", "python/tests/test_workflow_wheel.py"]),
);
