/**
 * The output of `npm run test:released`.
 */
import type { Release } from "./releases.js";
import type { Result } from "./reporter.js";
import type { TestFile } from "./selection.js";
import type { Verdict } from "./verdict.js";

const messageLinesMax = 40;

/** A line for each file, and one for each test that is cut from a file that runs. */
export function listText(release: Release, files: readonly TestFile[]): string {
  const lines = files.flatMap(({ path, leftOut, cutTests }) => {
    if (leftOut === undefined) {
      return [
        `${release} ${path}: runs`,
        ...cutTests.map(({ title, needs }) => `  without "${title}": needs ${needs}`),
      ];
    }
    const { reason, detail } = leftOut;
    return [`${release} ${path}: left out, ${reason}${detail === undefined ? "" : ` (${detail})`}`];
  });
  return lines.join("\n");
}

export function selectionText(release: Release, files: readonly TestFile[]): string {
  const reasons = files.flatMap(({ leftOut }) => leftOut?.reason ?? []);
  const cut = files.flatMap(({ cutTests }) => cutTests).length;
  const running = files.length - reasons.length;
  return [
    `${release}: ${running} of ${files.length} files run, with ${cut} tests cut from them`,
    ...[...new Set(reasons)]
      .sort()
      .map((reason) => `  ${reasons.filter((one) => one === reason).length} left out: ${reason}`),
  ].join("\n");
}

export function verdictText(release: Release, { passed, skipped, listed, failures }: Verdict, ms: number): string {
  const nameOf = ({ file, title }: Pick<Result, "file" | "title">) => (title === "" ? file : `${file} > ${title}`);
  const lines = [];
  for (const entry of new Set(listed.map((one) => one.entry))) {
    lines.push(`${entry.list}: ${entry.reason}`);
    for (const { result } of listed.filter((one) => one.entry === entry)) lines.push(`  ${nameOf(result)}`);
  }
  for (const result of skipped) lines.push(`skipped: ${nameOf(result)}`);
  for (const failure of failures) {
    const message = failure.message.split("\n").filter((line) => !line.includes("/node_modules/"));
    lines.push(`FAIL ${release} ${nameOf(failure)}`, ...message.slice(0, messageLinesMax).map((line) => `  ${line}`));
  }
  const counts = `${passed} passed, ${listed.length} listed, ${skipped.length} skipped, ${failures.length} failed`;
  return [...lines, `${release}: ${counts}, in ${Math.round(ms / 1000)} s\n`].join("\n");
}
