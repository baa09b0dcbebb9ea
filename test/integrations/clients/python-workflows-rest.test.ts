/** The tests of workflows in Python that python-workflows.test.ts leaves. python-packages.test.ts has the wheel. */
import { globSync } from "node:fs";
import { test } from "vitest";
import { needs } from "../../needs.ts";
import { root } from "../../tidy/sources.ts";
import { pytest, pytestOptions, secondHalf } from "./pytest.ts";

const files = globSync(secondHalf, { cwd: root, exclude: ["**/test_workflow_wheel.py"] }).sort();

test.runIf(needs("python3.11", "openssl", "curl"))("Python 3.11", pytestOptions, () =>
  pytest(["python3.11", "-m", "pytest", ...files]),
);
