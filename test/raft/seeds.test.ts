/** The seeds that random.test.ts leaves. */
import { test } from "vitest";
import { checkStorms } from "./storms.js";

test("E9 E10 200 more seeds break no invariant, and all nodes agree afterwards", () => checkStorms(51, 250));
