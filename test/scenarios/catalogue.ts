/**
 * Reads catalogues, which are Markdown tables of numbered rows, and finds the tests of each row: their titles begin with
 * the IDs of rows.
 */
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

export interface Catalogue {
  /** Path of the Markdown file, from the root of the repository. */
  readonly page: string;
  /** The letters of the groups, in the form of a character class: `A-N`. */
  readonly letters: string;
  /** Whether this ID in a title of this test file belongs to this catalogue. */
  readonly covers: (file: string, id: string) => boolean;
}

export interface Row {
  /** The letter of the group and a number from 1: `B5`. */
  readonly id: string;
  readonly title: string;
  /** Why no test is possible. */
  readonly notApplicable?: string;
}

export interface Group {
  readonly letter: string;
  readonly title: string;
  readonly rows: readonly Row[];
}

export interface Title {
  readonly id: string;
  /** Path from the root of the repository. */
  readonly file: string;
  readonly line: number;
  /** The text in the source, with unfilled placeholders. */
  readonly title: string;
}

export const scenarios: Catalogue = {
  page: "test/scenarios/scenarios.md",
  letters: "A-N",
  // IDs in the titles of these tests belong to other lists.
  covers: (file) => !/^test\/(api\/|select\/|sdk\/|faults\/sdk\/workflow\/|check\/scenarios)/.test(file),
};

export const sdkRows: Catalogue = {
  page: "test/scenarios/sdk-rows.md",
  letters: "RTPFW",
  covers: (file, id) => id.startsWith("W") || file.includes("/sdk/"),
};

/** @param root folder of the project */
export function readCatalogue(root: string, { page, letters }: Catalogue): readonly Group[] {
  const [, ...chapters] = readFileSync(join(root, page), "utf8").split(/^## /m);
  return chapters.map((chapter) => {
    const [, letter = "", title = ""] = new RegExp(`^([${letters}]): (.+)$`, "m").exec(chapter) ?? [];
    const rows = chapter.matchAll(new RegExp(`^\\| ([${letters}]\\d+) \\| (.+) \\|$`, "gm"));
    return { letter, title, rows: [...rows].map(toRow) };
  });
}

function toRow([, id = "", cell = ""]: readonly string[]): Row {
  const [title = "", reason] = cell.split(" · not applicable: ");
  return { id, title, ...(reason !== undefined && { notApplicable: reason }) };
}

/** @returns the IDs at the beginning of a title; none if no text follows them */
export function idsOf(title: string): readonly string[] {
  const match = /^((?:[A-Z][1-9]\d? )+)\S/.exec(title);
  return match?.[1]?.trimEnd().split(" ") ?? [];
}

/** Finds the titles in all test files, also in tables and templates, in the order of files and lines. */
export function findTitles(root: string, { letters, covers }: Catalogue): readonly Title[] {
  const isOwn = new RegExp(`^[${letters}]`);
  const files = readdirSync(join(root, "test"), { recursive: true, encoding: "utf8" })
    .map((path) => join("test", path))
    .filter((path) => path.endsWith(".test.ts"))
    .sort();
  return files.flatMap((file) => {
    const lines = readFileSync(join(root, file), "utf8").split("\n");
    return lines.flatMap((text, at) =>
      [...text.matchAll(/(["`])([A-Z][1-9]\d? .*?)(?:\1|$)/g)].flatMap(([, , title = ""]) =>
        idsOf(title)
          .filter((id) => isOwn.test(id) && covers(file, id))
          .map((id) => ({ id, file, line: at + 1, title })),
      ),
    );
  });
}
