import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { commandsOf, commandsPage } from "../../tools/reference/commands.ts";
import { notes } from "../../src/cli/help/notes.ts";
import { buildProgram } from "../../src/cli/program.ts";

const commands = commandsOf(buildProgram());

test("the help is short, and lists no old name", () => {
  const help = buildProgram().helpInformation();
  expect(help.split("\n").length).toBeLessThan(35);
  expect(help).not.toMatch(/\b(why|vars|history|tell|result|cancel|terminate|retry)\b/);
});

test.each(commands)("$words has an example", ({ words, command }) => {
  let help = "";
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  expect(help.split("\nExample")[1]).toContain(words);
  for (const note of notes[words] ?? []) expect(help.replaceAll("\n", " ")).toContain(note);
});

test.each(commands)("the help of $words names its page of the manual", ({ command }) => {
  let help = "";
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  const [, page = ""] = /^Manual: (\S+)/m.exec(help) ?? [];
  expect(page).not.toBe("docs/README.md");
  expect(readFileSync(new URL(`../../${page}`, import.meta.url), "utf8")).not.toContain("This page has moved");
});

test("each note belongs to a command", () => {
  expect(commands.map(({ words }) => words)).toEqual(expect.arrayContaining(Object.keys(notes)));
});

test("docs/reference/commands.md is up to date (REWRITE=1 rewrites it)", () => {
  const file = new URL("../../docs/reference/commands.md", import.meta.url);
  if (process.env["REWRITE"] === "1") writeFileSync(file, commandsPage());
  expect(readFileSync(file, "utf8")).toBe(commandsPage());
});
