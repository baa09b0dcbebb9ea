/**
 * `npm run test:released`: lets the tests of earlier releases judge today's package. See tools/released/README.md.
 */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { projectDir } from "../../src/cli/local/project.js";
import { corrections, openFaults } from "./corrections.js";
import { earlierChanges } from "./earlier-changes.js";
import { Product } from "./product.js";
import { Pruner } from "./pruning.js";
import { checkCommit, extract, releases, type Release } from "./releases.js";
import { notPublic } from "./rules.js";
import { runTests } from "./runners.js";
import { checkPython, repeat, selectPython, selectTypeScript, withoutRepeats, type TestFile } from "./selection.js";
import { listText, selectionText, verdictText } from "./text.js";
import { verdictOf, type Entry } from "./verdict.js";
import { replaceProduct } from "./workspace.js";
import { choiceFlag, parseFlags } from "../../scripts/flags.js";

const usage = `usage: npm run test:released -- [flags] [part of a path …]

  --release R    only the tests of this release: ${releases.join(", ")}
  --list         run nothing; print each file, and why it or some of its tests are left out
  --package DIR  judge the built package in this folder, not the one of this clone
  --keep         keep the temporary folder, with the logs and reports of vitest and pytest

With parts of paths, such as sdk/flow or python/, only the files that have one of them run.
`;
const { values: flags, positionals: parts } = parseFlags(usage, {
  allowPositionals: true,
  options: {
    release: { type: "string" },
    list: { type: "boolean" },
    package: { type: "string" },
    keep: { type: "boolean" },
  },
});
const chosen = flags.release === undefined ? releases : [choiceFlag("release", flags.release, releases)];
const isWanted = (path: string) => parts.length === 0 || parts.some((part) => path.includes(part));

const entries: readonly Entry[] = [
  ...corrections.map(({ kind, why, tests }): Entry => ({ list: "corrected", reason: `${kind}: ${why}`, tests })),
  ...earlierChanges.map(({ by, words, tests }): Entry => ({
    list: "changed earlier",
    reason: `${by}: ${words}`,
    tests,
  })),
  ...openFaults.map(({ fault, tests }): Entry => ({ list: "open fault", reason: fault, tests })),
  ...notPublic.map(({ asserts, tests }): Entry => ({ list: "not public", reason: `asserts ${asserts}`, tests })),
];

const stopping = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => stopping.abort(new Error(`stopped by ${signal}`)));

/** The files of the releases that were judged so far. The latest release comes first. */
const selected: TestFile[] = [];

interface Counts {
  readonly passed: number;
  readonly failed: number;
}

async function judge(release: Release, root: string): Promise<Counts> {
  const startMs = performance.now();
  const repository = realpathSync(projectDir);
  const places = { root, repository, today: realpathSync(flags.package ?? repository) };
  extract(repository, release, root);
  const product = new Product(root);
  const pruner = new Pruner(root, product);
  const all = [...(await selectTypeScript(root, pruner)), ...selectPython(places)];
  const wanted = withoutRepeats(
    all.filter(({ path }) => isWanted(path)),
    selected,
  );
  selected.push(...wanted);
  const files = wanted.filter(({ leftOut }) => leftOut === undefined);
  if (flags.list) console.log(listText(release, wanted));
  console.log(selectionText(release, wanted));
  if (flags.list) return { passed: 0, failed: 0 };
  const repeated = wanted.filter(({ leftOut }) => leftOut === repeat).map(({ path }) => path);
  if (files.length === 0 && repeated.length > 0) return { passed: 0, failed: 0 };
  if (files.length === 0) {
    console.log(`FAIL ${release}: no test is selected. --list says why, and --release chooses one release.`);
    return { passed: 0, failed: 1 };
  }
  await replaceProduct(places, product, pruner);
  const results = await runTests(places, files, stopping.signal);
  const verdict = verdictOf({ release, results, isDue: (path) => isWanted(path) && !repeated.includes(path) }, entries);
  console.log(verdictText(release, verdict, performance.now() - startMs));
  return { passed: verdict.passed, failed: verdict.failures.length };
}

const folder = realpathSync(mkdtempSync(join(tmpdir(), "slct-released-")));
try {
  for (const release of chosen) checkCommit(projectDir, release);
  checkPython();
  if (flags.keep) console.log(`The files are in ${folder}.`);
  let passed = 0;
  let failed = 0;
  for (const release of chosen.toReversed()) {
    const counts = await judge(release, join(folder, release));
    passed += counts.passed;
    failed += counts.failed;
  }
  if (!flags.list) console.log(`${passed} passed, ${failed} failed`);
  process.exitCode = failed === 0 ? 0 : 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
} finally {
  if (!flags.keep) rmSync(folder, { recursive: true, force: true });
}
