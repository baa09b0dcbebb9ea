/**
 * `npm run scenarios`: runs the tests behind the rows of test/scenarios/scenarios.md and prints which rows are green, red
 * or missing.
 *
 * Exit code 1 if a row is red or missing.
 */
import { scenarios } from "../../test/scenarios/catalogue.ts";
import { judge, tableOf } from "../../test/scenarios/verdict.ts";
import { proveRows } from "./test-run.ts";

const proof = await proveRows(scenarios, "scenarios", "A,B5");
if (proof !== undefined) {
  const { groups, rows, ran } = proof;
  process.stdout.write(`${tableOf(groups, ran)}\n`);
  for (const verdict of ["red", "missing"] as const) {
    const found = rows.filter((row) => judge(row, ran) === verdict);
    for (const { id, title } of found) process.stdout.write(`${verdict}: ${id} ${title}\n`);
    if (found.length > 0) process.exitCode = 1;
  }
}
