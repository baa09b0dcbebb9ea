/**
 * `npm run rows`: runs the tests behind the rows of test/scenarios/sdk-rows.md and prints each row with its tests and results.
 *
 * Exit code 1 if a row has no test, or one of its tests failed or was skipped.
 */
import { sdkRows } from "../../test/scenarios/catalogue.ts";
import { judge, proofsOf, tableOf } from "../../test/scenarios/verdict.ts";
import { proveRows } from "./test-run.ts";

const proof = await proveRows(sdkRows, "rows", "R,P5");
if (proof !== undefined) {
  const { groups, rows, ran } = proof;
  for (const row of rows) {
    const proofs = proofsOf(row, ran).map((line) => `    ${line}\n`);
    process.stdout.write(`${row.id} ${row.title}\n${proofs.join("")}`);
  }
  process.stdout.write(`\n${tableOf(groups, ran)}\n`);
  if (rows.some((row) => ["red", "missing"].includes(judge(row, ran)))) process.exitCode = 1;
}
