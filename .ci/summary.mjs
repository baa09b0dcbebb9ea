/**
 * `summary.mjs STEPS REPORT…` sums up `.ci/run`. STEPS has a line "CODE SECONDS COMMAND" for each step, which counts as one
 * test. The reports are those of vitest. The failures come last, because a viewer may keep only the end of the log.
 */
import { existsSync, readFileSync } from "node:fs";
import { relative } from "node:path";

const slowMs = 20_000;
const [stepsFile, ...reports] = process.argv.slice(2);
const steps = [...readFileSync(stepsFile, "utf8").matchAll(/^(\d+) (\d+) (.*?)(?: --.*)?$/gm)].map(
  ([, code, seconds, name]) => ({ code, seconds, name }),
);
const files = reports
  .filter((file) => existsSync(file))
  .flatMap((file) => JSON.parse(readFileSync(file, "utf8")).testResults)
  .map((file) => ({ ...file, name: relative(".", file.name), tookMs: file.endTime - file.startTime }));
const tests = files.flatMap(({ name, assertionResults }) => assertionResults.map((test) => ({ ...test, file: name })));

for (const { name, tookMs } of files.filter((file) => file.tookMs > slowMs).sort((a, b) => b.tookMs - a.tookMs))
  console.log(`slow: ${Math.round(tookMs / 1000)} s ${name}`);
for (const { name, seconds } of steps) console.log(`${name}: ${seconds} s`);

const failed = tests.filter(({ status }) => status === "failed");
const skipped = tests.filter(({ status }) => status !== "passed" && status !== "failed");
for (const { file, fullName } of skipped) console.log(`skipped: ${file} ${fullName}`);

const failures = failed.map(({ file, fullName, failureMessages }) => `${file} ${fullName}: ${failureMessages[0]}`);
// A file that fails to load has no tests of its own that could fail.
for (const { name, status, message } of files)
  if (status === "failed" && !failed.some(({ file }) => file === name)) failures.push(`${name} as a whole: ${message}`);
if (skipped.length > 0 && !process.env.SLCT_TEST_WITHOUT) failures.push(`${skipped.length} tests were skipped`);
// An error that no test has caught shows only in the exit code of its step.
for (const { name, code } of steps) if (code !== "0") failures.push(`${name} has ended with the exit code ${code}`);

const { SEED_OFFSET } = process.env;
if (SEED_OFFSET) console.log(`To repeat a test with these seeds: SEED_OFFSET=${SEED_OFFSET} npx vitest run FILE`);
for (const failure of failures) console.log(`failed: ${failure.split("\n")[0]}`);
const passed = tests.length - failed.length - skipped.length + steps.filter(({ code }) => code === "0").length;
console.log(`${passed} passed, ${failures.length} failed`);
process.exitCode = failures.length === 0 ? 0 : 1;
