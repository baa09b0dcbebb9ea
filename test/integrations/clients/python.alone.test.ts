/**
 * The Python package on the oldest Python that it supports, where the tests of workflows are skipped.
 */
import { test } from "vitest";
import { needs } from "../../needs.ts";
import { pytest, pytestOptions } from "./pytest.ts";

test.runIf(needs("pytest", "openssl", "curl"))("pytest", pytestOptions, () => pytest(["pytest", "python"]));
