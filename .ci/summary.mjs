/**
 * `summary.mjs LIST REPORT…` sums up the JSON reports of vitest for `.ci/run`: skipped and failed tests, and slow files.
 * A file of LIST, which `vitest list` has written, counts as a failed test unless it has run exactly once.
 * The last line is `passed failed skipped`.
 */
import { readFileSync } from "node:fs";
import { relative } from "node:path";

const slowMs = 20_000;
const [list, ...reports] = process.argv.slice(2).map((file) => JSON.parse(readFileSync(file, "utf8")));
const files = reports
  .flatMap(({ testResults }) => testResults)
  .map((file) => ({ ...file, name: relative(".", file.name), tookMs: file.endTime - file.startTime }));
const tests = files.flatMap(({ name, assertionResults }) => assertionResults.map((test) => ({ ...test, file: name })));

for (const { name, tookMs } of files.filter((file) => file.tookMs > slowMs).sort((a, b) => b.tookMs - a.tookMs))
  console.log(`slow: ${Math.round(tookMs / 1000)} s ${name}`);

const passed = tests.filter(({ status }) => status === "passed");
const failed = tests.filter(({ status }) => status === "failed");
const skipped = tests.filter(({ status }) => status !== "passed" && status !== "failed");
for (const { file, fullName } of skipped) console.log(`skipped: ${file} ${fullName}`);

const failures = failed.map(({ file, fullName, failureMessages }) => `${file} ${fullName}: ${failureMessages[0]}`);
// A file that fails to load has no tests of its own that could fail.
for (const { name, status, message } of files)
  if (status === "failed" && !failed.some(({ file }) => file === name)) failures.push(`${name} as a whole: ${message}`);
for (const path of list.map(({ file }) => relative(".", file))) {
  const times = files.filter(({ name }) => name === path).length;
  if (times !== 1) failures.push(`${path} ran ${times} times`);
}
if (skipped.length > 0 && !process.env.SLCT_TEST_WITHOUT) failures.push(`${skipped.length} tests were skipped`);

for (const failure of failures) console.log(`failed: ${failure.split("\n")[0]}`);
console.log(passed.length, failures.length, skipped.length);
