import { readFileSync } from "node:fs";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { expect, test } from "vitest";
import { buildProgram } from "../../src/cli/program.js";

const manual = readFileSync(new URL("../../docs/cli.md", import.meta.url), "utf8");

function commandsOf(parent: CommandUnknownOpts, path: string): [string, CommandUnknownOpts][] {
  if (parent.commands.length === 0) return [[path, parent]];
  return parent
    .createHelp()
    .visibleCommands(parent)
    .flatMap((one) => (one.name() === "help" ? [] : commandsOf(one, `${path} ${one.name()}`)));
}

test("the help is short, and lists no old name", () => {
  const help = buildProgram().helpInformation();
  expect(help.split("\n").length).toBeLessThan(35);
  expect(help).not.toMatch(/\b(why|vars|history|tell|result|cancel|terminate|retry)\b/);
});

test.each(commandsOf(buildProgram(), "slct"))("%s has an example, and is in the manual", (path, command) => {
  let help = "";
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  expect(help.split("\nExample")[1]).toContain(path);
  expect(manual).toContain(path);
});
