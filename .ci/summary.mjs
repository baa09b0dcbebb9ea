/**
 * Summary of a JSON report of vitest, for `.ci/run`: skipped and failed tests, slow files, and the time of the unit tests
 * and of the tests with real processes. The last line is `passed failed`.
 */
import { readFileSync } from "node:fs";
import { relative } from "node:path";

const slowMs = 10_000;
const { numPassedTests, numFailedTests, testResults: files } = JSON.parse(readFileSync(process.argv[2], "utf8"));
const seconds = (ms) => `${Math.round(ms / 1000)} s`;

for (const { status, fullName } of files.flatMap(({ assertionResults }) => assertionResults))
  if (status !== "passed" && status !== "failed") console.log("skipped:", fullName);

const took = ({ startTime, endTime }) => endTime - startTime;
for (const file of files.filter((one) => took(one) > slowMs).sort((a, b) => took(b) - took(a)))
  console.log("slow:", seconds(took(file)), relative(".", file.name));

const isReal = ({ name }) => /^test\/(e2e|deploy)\//.test(relative(".", name));
for (const [kind, group] of [
  ["unit and scenario tests", files.filter((file) => !isReal(file))],
  ["tests with real processes", files.filter(isReal)],
]) {
  const from = Math.min(...group.map(({ startTime }) => startTime));
  console.log(`${kind}: ${seconds(Math.max(...group.map(({ endTime }) => endTime)) - from)}`);
}

// A file that fails to load has no tests of its own that could fail.
const broken = files.filter(
  ({ status, assertionResults }) => status === "failed" && !assertionResults.some((test) => test.status === "failed"),
);
const report = (file, name, message = "") =>
  console.log("failed:", relative(".", file.name), name, message.split("\n")[0]);
for (const file of broken) report(file, "as a whole:", file.message);
for (const file of files)
  for (const { status, fullName, failureMessages } of file.assertionResults)
    if (status === "failed") report(file, `${fullName}:`, failureMessages[0]);
console.log(numPassedTests, numFailedTests + broken.length);
