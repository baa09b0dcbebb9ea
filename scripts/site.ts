/**
 * `npm run site`: builds the manual as a site with search, in dist/site. The build fails on a broken link.
 *
 * The site has the README, and everything that can be reached from it by links. A linked source file becomes a page too.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { projectDir } from "../src/cli/local/project.ts";
import { parseFlags } from "./flags.ts";

const usage = `usage: npm run site -- [--serve]

  --serve  serves the site after the build, until Ctrl-C

The variable SITE_BASE has the path below which you will publish the site, such as /slct/.
`;
const { values: flags } = parseFlags(usage, { options: { serve: { type: "boolean" } } });

const siteDir = join(projectDir, "tools/site");
const pagesDir = join(siteDir, "pages");
const read = (path: string) => readFileSync(join(projectDir, path), "utf8");

/** Matches code, in which nothing is a link, or else the target of a link. */
const codeOrLink = /```[^]*?```|`[^`\n]*`|(?<=\]\()([^)\s]+)(?=\))/g;
/** The languages that the generator highlights, by the extension of a file. */
const languages: Readonly<Record<string, string>> = { ts: "ts", tsx: "tsx", py: "python", sh: "sh", yaml: "yaml" };

const isImage = (path: string) => path.endsWith(".png");
const isFolder = (path: string) => statSync(join(projectDir, path)).isDirectory();

/** The path of the page that shows a file or a folder of the project. */
function pageOf(path: string): string {
  if (isImage(path)) return path;
  if (path.endsWith(".md")) return path.replace(/README\.md$/, "index.md");
  return `${path.replaceAll(".", "-")}.md`;
}

function markdownOf(path: string): string {
  if (path.endsWith(".md")) return read(path);
  if (isFolder(path)) {
    const names = readdirSync(join(projectDir, path)).filter((name) => !/^[._]/.test(name));
    const items = names.map((name) => `- [${name}](${posix.basename(path)}/${name})`);
    return [`# ${path}`, "", ...items, ""].join("\n");
  }
  const language = languages[posix.extname(path).slice(1)] ?? "text";
  return [`# ${path}`, "", `~~~~${language}`, read(path).trimEnd(), "~~~~", ""].join("\n");
}

/** Writes the page of `path`, and the pages of all that it links to. */
function writePage(path: string, written: Set<string>): void {
  if (written.has(path)) return;
  written.add(path);
  const file = join(pagesDir, pageOf(path));
  mkdirSync(join(file, ".."), { recursive: true });
  if (isImage(path)) return cpSync(join(projectDir, path), file);

  const folder = posix.dirname(path);
  const linkToPage = (match: string, target: string | undefined) => {
    if (target === undefined || /^([a-z]+:|#)/.test(target)) return match;
    const [relative = "", anchor] = target.split("#");
    const linked = posix.join(folder, relative).replace(/\/$/, "");
    if (!existsSync(join(projectDir, linked))) throw new Error(`${path} links to ${target}, which does not exist`);
    writePage(linked, written);
    const link = `./${posix.relative(folder, pageOf(linked))}`;
    return anchor === undefined ? link : `${link}#${anchor}`;
  };
  const hasLinks = path.endsWith(".md") || isFolder(path);
  const markdown = hasLinks ? markdownOf(path).replace(codeOrLink, linkToPage) : markdownOf(path);
  // A search should find the manual, and not its sources or the notes for contributors.
  const isSearched = path === "README.md" || indexed.has(path);
  writeFileSync(file, isSearched ? markdown : `---\nsearch: false\n---\n\n${markdown}`);
}

/** The sections of the manual's index, each with the page of each of its rows. */
function readIndex() {
  const sections = read("docs/README.md").split(/^## /m).slice(1);
  return sections.map((section) => ({
    title: section.slice(0, section.indexOf("\n")),
    pages: [...section.matchAll(/^\| \[(.+?)\]\((.+?)\)/gm)].map(([, text = "", path]) => ({
      text: text.replaceAll("`", ""),
      path: `docs/${path}`,
    })),
  }));
}

function runInSite(...command: readonly string[]): void {
  execFileSync("npm", command, { cwd: siteDir, stdio: "inherit" });
}

const index = readIndex();
const indexed = new Set(index.flatMap(({ pages }) => pages.map(({ path }) => path)));
const sidebar = index.map(({ title, pages }) => ({
  text: title,
  items: pages.map(({ text, path }) => ({ text, link: `/${path.replace(/\.md$/, "")}` })),
}));

rmSync(pagesDir, { recursive: true, force: true });
const written = new Set<string>();
const manual = readdirSync(join(projectDir, "docs"), { recursive: true, encoding: "utf8" });
const pages = manual.filter((name) => name.endsWith(".md")).map((name) => posix.join("docs", name));
for (const path of ["README.md", "CHANGELOG.md", ...pages]) writePage(path, written);
writeFileSync(join(siteDir, "sidebar.json"), JSON.stringify(sidebar));

runInSite("install", "--no-audit", "--no-fund");
runInSite("exec", "rspress", "build");
if (flags.serve) runInSite("exec", "rspress", "preview");
