/**
 * Workflows in Python: all their tests on the oldest Python, and those of the event loop on the newest one.
 */
import { test } from "vitest";
import { needs } from "../../needs.js";
import { pytest, pytestOptions } from "./pytest.js";

test.runIf(needs("python3.11", "openssl", "curl"))("Python 3.11", pytestOptions, () =>
  pytest(["python3.11", "-m", "pytest", "python", "-k", "workflow", "--ignore=python/tests/test_workflow_wheel.py"]),
);

test.runIf(needs("python3.14"))("Python 3.14", pytestOptions, () =>
  pytest(["python3.14", "-m", "pytest", "python/tests/test_workflow_turns.py", "python/tests/test_workflows.py"]),
);
