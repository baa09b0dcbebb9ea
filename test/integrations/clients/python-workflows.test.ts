/** The tests of workflows in Python, on the oldest Python that has them. Half of them run in a second process. */
import { test } from "vitest";
import { needs } from "../../needs.ts";
import { pytest, pytestOptions, secondHalf } from "./pytest.ts";

test.runIf(needs("python3.11", "openssl", "curl"))("Python 3.11", pytestOptions, () =>
  pytest(["python3.11", "-m", "pytest", "python", "-k", "workflow", `--ignore-glob=${secondHalf}`]),
);
