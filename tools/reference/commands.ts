/**
 * Generates docs/reference/commands.md from the help of the command `slct`. test/cli/help.test.ts compares it.
 */
import { Help, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { exits } from "../../src/cli/errors.ts";
import { examplesOf } from "../../src/cli/help/examples.ts";
import { generalNotes, notes, sharedNotes } from "../../src/cli/help/notes.ts";
import { buildProgram } from "../../src/cli/program.ts";
import { code } from "./markdown.ts";
import { markdownOf, tableOf, withLinks } from "./plain-text.ts";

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

export function commandsPage(): string {
  const program = buildProgram();
  const commands = commandsOf(program);
  const uses = commands.flatMap(({ command }) => flagsOf(command));
  const lines = uses.map(({ line }) => line);
  const repeated = uses.filter(({ line }) => lines.indexOf(line) !== lines.lastIndexOf(line));
  // A command lists a shared flag only by its name, so of several flags with one name only the first is shared.
  const shared = repeated
    .filter((one) => repeated.find(({ name }) => name === one.name) === one)
    .map(({ line }) => line);
  const page = [
    "# Commands",
    "",
    "This page lists every command of `slct`, and is generated from `slct COMMAND --help`. [The command](../cli.md) is the introduction. The flags of a node are in [configuration](../configuration.md).",
    "",
    commands.map(({ words }) => linkOf(words)).join(", "),
    "",
    "## Flags of all commands",
    "",
    ...listOf(flagsOf(program).map(({ line }) => line)),
    ...generalNotes.flatMap((note) => [markdownOf(note), ""]),
    "## Shared flags",
    "",
    "Several commands have these flags, and list them only by name.",
    "",
    ...listOf(shared.sort()),
    ...Object.entries(sharedNotes).flatMap(([title, note]) => [`### ${title}`, "", markdownOf(note), ""]),
    ...exitCodes(),
    ...commands.flatMap((one) => sectionOf(one, shared)),
  ];
  return withLinks(page.join("\n"));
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
        [
          "1",
          "The command has worked, but the outcome is negative: for example, a run has failed. The section of the command says when.",
        ],
        ...errors,
      ],
    ),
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

/** @param shared the lines of the flags that the page explains once */
function sectionOf({ words, command }: Listed, shared: readonly string[]): string[] {
  const description = command.description().replace(/^./, (first) => first.toUpperCase());
  const usage = command.usage().replace("[options]", "").trim();
  const described = command.registeredArguments.filter((one) => one.description !== "");
  const flags = flagsOf(command);
  const named = flags.filter(({ line }) => shared.includes(line)).map(({ name }) => code(name));
  // A line with several commands stands only at its first one.
  const examples = examplesOf(words).filter((line) => line.startsWith(words, line.indexOf("slct ")));
  return [
    `## ${words}`,
    "",
    `${markdownOf(description)}.${usage && ` Arguments: ${code(usage)}`}`,
    "",
    ...(examples.length === 0 ? [] : ["```sh", ...examples, "```", ""]),
    ...listOf([
      ...described.map((one) => `${code(`<${one.name()}>`)}: ${markdownOf(help.argumentDescription(one))}`),
      ...flags.map(({ line }) => line).filter((line) => !shared.includes(line)),
      ...(named.length === 0 ? [] : [`[Shared](#shared-flags): ${named.join(", ")}`]),
    ]),
    ...(notes[words] ?? []).flatMap((note) => [noteOf(note), ""]),
  ];
}

function noteOf(note: string): string {
  const [title] = Object.entries(sharedNotes).find(([, text]) => text === note) ?? [];
  return title === undefined ? markdownOf(note) : `See [${title}](#${title.toLowerCase().replaceAll(" ", "-")}).`;
}

function flagsOf(command: CommandUnknownOpts): { readonly name: string; readonly line: string }[] {
  return command.options
    .filter((option) => !option.hidden)
    .map((option) => ({
      name: option.long ?? option.flags,
      line: `${code(option.flags)}: ${markdownOf(help.optionDescription(option))}${option.mandatory ? " (required)" : ""}`,
    }));
}

function listOf(items: readonly string[]): string[] {
  return items.length === 0 ? [] : [...items.map((item) => `- ${item}`), ""];
}
