/**
 * Generates docs/reference/commands.md from the help of the command `slct`. test/cli/help.test.ts compares it.
 */
import { Help, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { examplesOf } from "../../src/cli/examples.js";
import { notes } from "../../src/cli/notes.js";
import { buildProgram } from "../../src/cli/program.js";
import { code } from "./markdown.js";
import { markdownOf, tableOf } from "./plain-text.js";

export interface Listed {
  /** The words of the command, such as `slct run start`. */
  readonly words: string;
  readonly command: CommandUnknownOpts;
}

const help = new Help();

export function commandsPage(): string {
  const program = buildProgram();
  const commands = commandsOf(program);
  const links = (group: CommandUnknownOpts) =>
    commandsOf(group, `slct ${group.name()}`).map(({ words }) => linkOf(words));
  return [
    "# Commands",
    "",
    "This page lists every command of `slct` with its arguments, flags and examples. It is generated from the texts of `slct COMMAND --help`.",
    "[The command](../cli.md) explains connections, output formats and exit codes. The flags of a node are in [configuration](../configuration.md).",
    "",
    ...tableOf(
      ["commands", "purpose"],
      subcommandsOf(program).map((group) => [links(group).join(", "), markdownOf(group.description())]),
    ),
    "## Flags of all commands",
    "",
    ...tableOf(["flag", "meaning"], flagsOf(program)),
    ...commands.flatMap(sectionOf),
  ].join("\n");
}

/** The commands that do something and that the help lists, without groups such as `slct run`. */
export function commandsOf(command: CommandUnknownOpts, words = command.name()): Listed[] {
  if (command.commands.length === 0) return [{ words, command }];
  return subcommandsOf(command).flatMap((one) => commandsOf(one, `${words} ${one.name()}`));
}

function subcommandsOf(parent: CommandUnknownOpts): CommandUnknownOpts[] {
  return help.visibleCommands(parent).filter((one) => one.name() !== "help");
}

function linkOf(words: string): string {
  return `[${words.replace("slct ", "")}](#${words.replaceAll(" ", "-")})`;
}

function sectionOf({ words, command }: Listed): string[] {
  const description = command.description().replace(/^./, (first) => first.toUpperCase());
  const described = command.registeredArguments.filter((one) => one.description !== "");
  const rows = described.map((one) => [code(`<${one.name()}>`), markdownOf(help.argumentDescription(one))]);
  return [
    `## ${words}`,
    "",
    code(`${words} ${command.usage()}`),
    "",
    `${markdownOf(description)}.`,
    "",
    ...["```sh", ...examplesOf(words), "```", ""],
    ...tableOf(["argument or flag", "meaning"], [...rows, ...flagsOf(command)]),
    ...(notes[words] ?? []).flatMap((note) => [markdownOf(note), ""]),
  ];
}

function flagsOf(command: CommandUnknownOpts): string[][] {
  return command.options
    .filter((option) => !option.hidden)
    .map((option) => [
      code(option.flags),
      markdownOf(help.optionDescription(option)) + (option.mandatory ? " (required)" : ""),
    ]);
}
