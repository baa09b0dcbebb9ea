/** The seeds that random.test.ts leaves. */
import { test } from "vitest";
import { seedsFrom } from "../seeds.ts";
import { checkStorms } from "./storms.ts";

test("E9 E10 more seeds break no invariant, and all nodes agree afterwards", () => checkStorms(seedsFrom(11, 60)));
