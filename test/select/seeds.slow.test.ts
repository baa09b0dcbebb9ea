/**
 * The seeds that property.test.ts leaves. `SELECT_SEED` sets the first seed of the model's test, `SELECT_SEQUENCES` how
 * many it runs, and `SELECT_FUZZ` the last seed of the fuzzer. After a change of the engine, run more:
 * `SELECT_SEQUENCES=940 SELECT_FUZZ=400`.
 */
import { testProperties } from "./properties.ts";

const first = Number(process.env["SELECT_SEED"] ?? 7);
const sequences = Number(process.env["SELECT_SEQUENCES"] ?? 94);
const lastFuzzed = Number(process.env["SELECT_FUZZ"] ?? 80);

testProperties({ model: [first, first + sequences - 1], fuzz: [5, lastFuzzed], groups: [2, 24] });
