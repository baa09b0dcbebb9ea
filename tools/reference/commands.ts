/**
 * Generates docs/reference/commands.md from the help of the command `slct`. test/cli/help.test.ts compares it.
 */
import { Help, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { exits } from "../../src/cli/errors.js";
import { examplesOf } from "../../src/cli/help/examples.js";
import { generalNotes, notes } from "../../src/cli/help/notes.js";
import { buildProgram } from "../../src/cli/program.js";
import { code } from "./markdown.js";
import { markdownOf, tableOf } from "./plain-text.js";

export interface Listed {
  /** The words of the command, such as `slct run start`. */
  readonly words: string;
  readonly command: CommandUnknownOpts;
}

const help = new Help();

const meanings: Readonly<Record<keyof typeof exits, string>> = {
  usage: "The command line or the input is wrong.",
  data: "The service refuses the content, a backup is damaged, or an archive has a gap.",
  notFound: "The run, schedule, state, channel, limit, node or bucket does not exist.",
  unreachable: "The command cannot reach any node, or the object store.",
  failed: "Another error has occurred.",
  conflict: "There is a conflict: the thing exists, is locked, is closed, or has changed.",
  io: "An object store is full, or refuses for another reason.",
  later: "Try again: the time is over, there is no leader, or the cluster is overloaded.",
  denied: "The token or the credentials of an object store are missing, or lack a right.",
  config: "The settings of a node are wrong, also those that `restore` gets for the new node.",
  interrupted: "SIGINT or SIGTERM has ended the command.",
  brokenPipe: "The reader of its output has ended.",
};

const negativeOutcomes = [
  ["`status`, `check`, `run check`", "it has found a problem"],
  ["`run result`", "the run has ended with an error"],
  [
    "`run cancel`, `run terminate`, `run resume`, `run retry`",
    "a run stays unchanged, because it had ended, was not paused, or had not failed",
  ],
  ["`run ask`", "the workflow has refused the request"],
  ["`schedule trigger`", "the run was skipped"],
  ["`recv`", "the channel is closed"],
];

export function commandsPage(): string {
  const program = buildProgram();
  const commands = commandsOf(program);
  const links = (group: CommandUnknownOpts) =>
    commandsOf(group, `slct ${group.name()}`).map(({ words }) => linkOf(words));
  return [
    "# Commands",
    "",
    "This page lists every command of `slct` with its arguments, flags and examples. It is generated from the texts of `slct COMMAND --help`.",
    "[The command](../cli.md) is the introduction, and the [exit codes](#exit-codes) are below. The flags of a node are in [configuration](../configuration.md).",
    "",
    ...tableOf(
      ["commands", "purpose"],
      subcommandsOf(program).map((group) => [links(group).join(", "), markdownOf(group.description())]),
    ),
    "## Flags of all commands",
    "",
    ...tableOf(["flag", "meaning"], flagsOf(program)),
    ...generalNotes.flatMap((note) => [markdownOf(note), ""]),
    ...exitCodes(),
    ...commands.flatMap(sectionOf),
  ].join("\n");
}

function exitCodes(): string[] {
  const errors = Object.entries(meanings).map(([name, meaning]) => [`${exits[name as keyof typeof exits]}`, meaning]);
  return [
    "## Exit codes",
    "",
    ...tableOf(
      ["code", "meaning"],
      [
        ["0 to 63", "For `select`, this is the number of the case."],
        ["1", "The command has worked, but the outcome is negative: see the next table."],
        ...errors,
      ],
    ),
    ...tableOf(["command", "exits with 1 if"], negativeOutcomes),
  ];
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
