/** The tests of the event loop of workflows, on the newest Python. */
import { test } from "vitest";
import { needs } from "../../needs.ts";
import { pytest, pytestOptions } from "./pytest.ts";

test.runIf(needs("python3.14"))("Python 3.14", pytestOptions, () =>
  pytest(["python3.14", "-m", "pytest", "python/tests/test_workflow_turns.py", "python/tests/test_workflows.py"]),
);
