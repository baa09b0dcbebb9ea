/**
 * Every relative link of the Markdown pages and of llms.txt leads to a file, and to a heading of it if it names one. That
 * also holds in the installed package, which has fewer files. The indexes and llms.txt name every page.
 */
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, test } from "vitest";
import { listFiles, root } from "../tidy/sources.ts";

const read = (path: string) => readFileSync(join(root, path), "utf8");

const pages = [...listFiles("*.md"), "llms.txt"];
const manual = pages.filter((page) => page.startsWith("docs/"));
const internals = manual.filter((page) =>
  /^docs\/(internals\/|decisions\/|architecture|api\/(sessions|testing))/.test(page),
);
const forUsers = manual.filter((page) => !internals.includes(page));
const { files: shipped } = JSON.parse(read("package.json")) as { files: readonly string[] };

/** The relative links of a page, each with the file that it leads to, from the root. */
function linksOf(page: string, text: string) {
  return [...withoutCode(text).matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target = ""]) => target)
    .filter((target) => !/^[a-z]+:/.test(target))
    .map((target) => {
      const [path = "", anchor] = target.split("#");
      const file = path === "" ? page : posix.join(posix.dirname(page), decodeURIComponent(path));
      return { target, file, anchor };
    });
}

/** The links of a page that lead nowhere, as `page: target`. */
function brokenLinks(page: string, text: string): string[] {
  return linksOf(page, text)
    .filter(({ file, anchor }) => {
      if (file !== page && !existsSync(join(root, file))) return true;
      return anchor !== undefined && !anchorsOf(file === page ? text : read(file)).has(anchor);
    })
    .map(({ target }) => `${page}: ${target}`);
}

/** The links of a page to files that the package lacks, as `page: target`. */
function unshippedLinks(page: string, text: string): string[] {
  return linksOf(page, text)
    .filter(({ file }) => !isShipped(file))
    .map(({ target }) => `${page}: ${target}`);
}

/** Patterns in `files` are not expanded: they concern only build output, to which no page links. */
function isShipped(file: string): boolean {
  return ["package.json", ...shipped].some((entry) => `${file}/`.startsWith(`${entry}/`));
}

/** The pages to which this page has no link. */
function missingIn(page: string, wanted: readonly string[]): string[] {
  const linked = new Set([page, ...linksOf(page, read(page)).map(({ file }) => file)]);
  return wanted.filter((one) => !linked.has(one));
}

/** Anchors as GitHub makes them of headings: a heading that occurs again gets a number. */
function anchorsOf(text: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading = ""] of text.replace(/```[^]*?```/g, "").matchAll(/^#+ (.+)$/gm)) {
    const words = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").toLowerCase();
    const anchor = words
      .replace(/[^\p{L}\p{N}\s_-]/gu, "")
      .trim()
      .replace(/\s/g, "-");
    let one = anchor;
    for (let n = 1; anchors.has(one); n++) one = `${anchor}-${n}`;
    anchors.add(one);
  }
  return anchors;
}

function withoutCode(text: string): string {
  return text.replace(/```[^]*?```/g, "").replace(/`[^`\n]*`/g, "");
}

test("a link to a page or heading that is not there is found", () => {
  const page =
    "# A `b`: c\n[1](#a-b-c) [2](#d) [3](README.md) [4](none.md) [5](README.md#none) [6](https://example.org)";
  expect(brokenLinks("x.md", page)).toEqual(["x.md: #d", "x.md: none.md", "x.md: README.md#none"]);
});

test("every relative link leads somewhere", () => {
  expect(pages.length).toBeGreaterThan(10);
  expect(pages.flatMap((page) => brokenLinks(page, read(page)))).toEqual([]);
});

test("a link to a file that the package lacks is found", () => {
  const page = "[1](cli.md#pipes) [2](../deploy) [3](../src/options.ts) [4](../CONTRIBUTING.md) [5](#a)";
  expect(unshippedLinks("docs/x.md", page)).toEqual(["docs/x.md: ../src/options.ts", "docs/x.md: ../CONTRIBUTING.md"]);
});

test("the pages of the package link only to files of the package", () => {
  expect(isShipped("llms.txt")).toBe(true);
  expect(pages.filter(isShipped).flatMap((page) => unshippedLinks(page, read(page)))).toEqual([]);
});

test("the source files that the manual names without a link exist", () => {
  const named = /`((?:api|cli|cluster|console|raft|scripts|sdk|src|test)\/[\w./-]+\.(?:ts|mjs|md))`/g;
  const paths = manual.flatMap((page) => [...read(page).matchAll(named)].map(([, path = ""]) => path));
  expect(paths.length).toBeGreaterThan(10);
  expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

test("the index links to every page for users, and that of contributors to all others", () => {
  expect(missingIn("docs/README.md", forUsers)).toEqual([]);
  expect(missingIn("docs/internals/README.md", internals)).toEqual([]);
});

test("llms.txt links to every page for users", () => {
  expect(missingIn("llms.txt", forUsers)).toEqual([]);
});
