/**
 * Runs the tests behind the rows of a catalogue.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import {
  findTitles,
  readCatalogue,
  type Catalogue,
  type Group,
  type Row,
  type Title,
} from "../../test/scenarios/catalogue.ts";
import type { Ran } from "../../test/scenarios/verdict.ts";
import { parseFlags } from "../../scripts/flags.ts";

/** The part of vitest's JSON report that is used here. */
interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly title: string;
      readonly ancestorTitles: readonly string[];
      readonly status: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

export interface Proof {
  readonly groups: readonly Group[];
  readonly rows: readonly Row[];
  readonly ran: readonly Ran[];
}

/**
 * Runs the tests of the rows that the command line selects.
 * @param example groups and rows for the help text
 * @returns undefined after `--list`
 */
export async function proveRows(catalogue: Catalogue, command: string, example: string): Promise<Proof | undefined> {
  const usage = `usage: npm run ${command} -- [--list] [--only ${example}]

  --list       print the rows and their tests without running them
  --only ${example}  select groups or rows
`;
  const { values: flags } = parseFlags(usage, {
    options: { list: { type: "boolean", default: false }, only: { type: "string" } },
  });
  const groups = chosen(readCatalogue(".", catalogue), flags.only);
  const rows = groups.flatMap((group) => group.rows);
  const titles = findTitles(".", catalogue).filter(({ id }) => rows.some((row) => row.id === id));
  if (flags.list) {
    for (const row of rows) process.stdout.write(`${listed(row, titles)}\n`);
    return undefined;
  }
  return { groups, rows, ran: await runTests([...new Set(titles.map(({ file }) => file))]) };
}

/** @param only groups and rows, separated by commas; undefined for all */
function chosen(groups: readonly Group[], only: string | undefined): readonly Group[] {
  const names = only?.split(",");
  if (names === undefined) return groups;
  return groups
    .map((group) => ({
      ...group,
      rows: group.rows.filter(({ id }) => names.includes(id) || names.includes(group.letter)),
    }))
    .filter(({ rows }) => rows.length > 0);
}

/** Describes a row and its tests, with the titles in the sources. */
function listed({ id, title, notApplicable }: Row, titles: readonly Title[]): string {
  const own = titles.filter((one) => one.id === id).map(({ file, line, title }) => `    ${file}:${line} ${title}`);
  if (notApplicable !== undefined) own.push(`    not applicable: ${notApplicable}`);
  else if (own.length === 0) own.push("    missing");
  return [`${id} ${title}`, ...own].join("\n");
}

/** Runs all tests of the files. The errors of failed tests go to stderr. */
export async function runTests(files: readonly string[]): Promise<readonly Ran[]> {
  return files.length === 0 ? [] : resultsOf(await run(files));
}

async function run(files: readonly string[]): Promise<Report> {
  const dir = mkdtempSync(join(tmpdir(), "slct-rows-"));
  const report = join(dir, "report.json");
  try {
    const vitest = ["node_modules/vitest/vitest.mjs", "run", "--reporter=json", `--outputFile=${report}`, ...files];
    const runner = spawn(process.execPath, vitest, { stdio: ["ignore", "ignore", "inherit"] });
    await new Promise((resolve, reject) => runner.once("exit", resolve).once("error", reject));
    return JSON.parse(readFileSync(report, "utf8")) as Report;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** A file that fails to load has no results, so its rows are missing. */
function resultsOf({ testResults }: Report): readonly Ran[] {
  return testResults.flatMap(({ name, message, assertionResults }) => {
    const file = relative(".", name);
    if (assertionResults.length === 0) process.stderr.write(`${file}: ${message}\n`);
    return assertionResults.map(({ title, ancestorTitles, status, failureMessages }) => {
      if (status === "failed") process.stderr.write(`${file}: ${title}\n${failureMessages.join("\n")}\n`);
      return { file, titles: [title, ...ancestorTitles], passed: status === "passed" };
    });
  });
}
