/**
 * Holds the results of a release's tests against the lists. Pure.
 */
import type { Release } from "./releases.js";
import type { Result } from "./reporter.js";

/** The tests of a file whose titles begin with `title`. The titles of suites come first, each followed by " > ". */
export interface Tests {
  readonly release: Release;
  readonly file: string;
  readonly title: string;
}

/** @param titles the beginnings of the titles, by the path of their file in the release */
export function testsOf(
  releases: Release | readonly Release[],
  titles: Readonly<Record<string, readonly string[]>>,
): Tests[] {
  const named = Object.entries(titles).flatMap(([file, list]) => list.map((title) => ({ file, title })));
  return [releases].flat().flatMap((release) => named.map((one) => ({ release, ...one })));
}

/** A line of one of the lists: the reason why its tests may fail. */
export interface Entry {
  readonly list: "corrected" | "changed earlier" | "open fault" | "not public";
  readonly reason: string;
  readonly tests: readonly Tests[];
}

export interface Verdict {
  readonly passed: number;
  readonly skipped: readonly Result[];
  /** The failures that a list expects. */
  readonly listed: readonly { readonly result: Result; readonly entry: Entry }[];
  /** The failures that no list expects, and the entries whose tests do not fail. */
  readonly failures: readonly Pick<Result, "file" | "title" | "message">[];
}

export interface Judged {
  readonly release: Release;
  readonly results: readonly Result[];
  /** Whether the file had to run. The filters of the command leave some out. */
  readonly isDue: (file: string) => boolean;
}

export function verdictOf({ release, results, isDue }: Judged, entries: readonly Entry[]): Verdict {
  const expected = entries.flatMap((entry) =>
    entry.tests.filter((tests) => tests.release === release && isDue(tests.file)).map((tests) => ({ entry, tests })),
  );
  const listed = [];
  const failures = [];
  let passed = 0;
  for (const result of results) {
    const entry = expected.find(({ tests }) => isAmong(result, tests))?.entry;
    if (result.status === "skipped") continue;
    if (entry === undefined && result.status === "passed") passed += 1;
    else if (entry === undefined) failures.push(result);
    else if (result.status === "failed") listed.push({ result, entry });
    else failures.push({ ...result, message: `The test passes, but is listed as "${entry.list}". Remove it there.` });
  }
  for (const { entry, tests } of expected) {
    if (results.some((result) => result.status !== "skipped" && isAmong(result, tests))) continue;
    failures.push({ ...tests, message: `The test is listed as "${entry.list}", but no such test ran.` });
  }
  return { passed, skipped: results.filter(({ status }) => status === "skipped"), listed, failures };
}

/** A failure of a whole file has no title, so no list can excuse it. */
function isAmong(result: Result, { file, title }: Tests): boolean {
  return result.file === file && result.title !== "" && result.title.startsWith(title);
}
