/**
 * `npm run guarantees`: runs the tests that docs/guarantees.md names, and prints a result for each promise.
 *
 * Exit code 1 if a promise has no test, or one of its tests failed or was skipped.
 */
import { readFileSync } from "node:fs";
import type { Report } from "../chaos/checks/figures.ts";
import { parseFlags } from "../../scripts/flags.ts";
import { runTests } from "./test-run.ts";

const usage = `usage: npm run guarantees -- [--add REPORT…]

  --add REPORT…  also check that these reports of \`npm run chaos -- --json REPORT\` have no violations
`;
const { positionals } = parseFlags(usage, { options: { add: { type: "boolean" } }, allowPositionals: true });

const rows = readFileSync("docs/guarantees.md", "utf8").matchAll(/^\| (.+\.) \| (.*) \|$/gm);
const promises = [...rows].map(([, promise = "", tests = ""]) => ({
  promise,
  files: [...tests.matchAll(/`([^`]+\.test\.ts)`/g)].map(([, file = ""]) => file),
}));
const ran = await runTests([...new Set(promises.flatMap(({ files }) => files))]);

for (const { promise, files } of promises) {
  const isProved = (file: string) => {
    const own = ran.filter((one) => one.file === file);
    return own.length > 0 && own.every(({ passed }) => passed);
  };
  const open = files.filter((file) => !isProved(file));
  const verdict = files.length === 0 ? "no test" : open.length === 0 ? "passed" : `failed: ${open.join(", ")}`;
  process.stdout.write(`${promise} ${verdict}\n`);
  if (verdict !== "passed") process.exitCode = 1;
}
for (const file of positionals) {
  const { legs } = JSON.parse(readFileSync(file, "utf8")) as Report;
  const count = legs.flatMap(({ details }) => details).length;
  process.stdout.write(`${file}: ${count} violations\n`);
  if (count > 0) process.exitCode = 1;
}
