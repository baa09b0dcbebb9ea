/**
 * The table of options, for `--help` and for docs/configuration.md.
 */
import { join } from "node:path";
import { settingKeys, settingRows } from "../../../protocol/http/config.ts";
import { notes } from "./notes.ts";
import type { Option } from "./option-kinds.ts";
import { flagOf, options, variableOf, type OptionName } from "./options.ts";

const names = Object.keys(options) as OptionName[];

function isRequired(option: Option<unknown>): boolean {
  return option.default === undefined || option.isNeeded === true;
}

// ------------------------------------------------------------------------------------------------------------ pages

/** The text of `--help`. */
export function helpText(): string {
  const rows = names.map((name) => {
    const option: Option<unknown> = options[name];
    return [
      `--${flagOf(name)}`,
      isRequired(option) ? "(required)" : option.default || "(none)",
      option.unit,
      // Links are for the page only.
      option.about.replace(/\[(.+?)\]\(.+?\)/g, "$1"),
    ];
  });
  const widths = [0, 1, 2].map((column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join("  "));
  return [
    "With flags, slct runs one node. Each is also an environment variable (--tick-ms: SLCT_TICK_MS); flags win.",
    "--settings FILE reads the variables from a file such as slct.env. All commands: slct --help",
    "A flag with `yes · no` stands alone, or takes its value as in --join=yes.",
    "",
    ...lines,
    "",
  ].join("\n");
}

/** The text of docs/configuration.md. */
export function configurationPage(): string {
  const rows = names.map((name) => {
    const option: Option<unknown> = options[name];
    const defaultText = option.default === "" ? "none" : `\`${option.default}\``;
    const value = isRequired(option) ? "required" : defaultText;
    return `| \`--${flagOf(name)}\` | \`${variableOf(name)}\` | ${value} | ${option.unit.replaceAll("<", "\\<")} | ${option.about} |`;
  });
  return [
    "# Configuration",
    "",
    "This page lists the options of a node. It is generated from `src/node/config/options.ts`, and `slct serve --help` prints the same table.",
    "",
    "A node reads its options once, at its start. A flag overrides the file of `--settings`, which overrides the environment.",
    "If an option is wrong, the node lists all problems and exits with 78. `slct check` tests the options without starting a node.",
    "",
    "- Separate the items of a list by commas or white space.",
    "- An option with the unit `yes · no` is a switch. Write `--join`, `--join=yes` or `SLCT_JOIN=yes`, but not `--join yes`.",
    "- In the file of `--settings`, each line is `NAME=value`, with the quotes and comments of a shell. Nothing is expanded.",
    "  Variables of Node.js itself, such as `NODE_OPTIONS`, must be in the environment.",
    "- Some options only give a new cluster its [settings](#settings-of-the-cluster). `slct config` changes those.",
    "- A node ignores the variables that Kubernetes makes for a service named `slct` or `slct-…`, such as `SLCT_PORT=tcp://…`.",
    "- Before you change the times of elections, read [leaders, stalls and clocks](operations.md#leaders-stalls-and-clocks).",
    "",
    "| flag | variable | default | unit | meaning |",
    "|---|---|---|---|---|",
    ...rows,
    "",
    ...settingsLines,
    "## Details of options",
    "",
    ...names.flatMap(notesOf),
  ].join("\n");
}

const settingsLines = [
  "## Settings of the cluster",
  "",
  "These settings are records of the cluster, so all members, each backup and each restored cluster have them. `slct config` shows them, and `slct config set` changes one without a restart.",
  "",
  "```sh",
  "slct config",
  "slct config set retention 30d --dry-run    # says what a shorter time would delete",
  "slct config set retention 30d",
  "```",
  "",
  `The settings are ${settingKeys.map((key) => `\`${settingRows[key].name}\``).join(", ")}. The flag of each has the same name, or ends with \`-ms\`.`,
  "",
  "A node needs none of these flags. Its flag counts only in these cases:",
  "",
  "- **The node founds the cluster.** The first leader's flags count. If the founders differ in how long they keep runs, responses, backups or values, the longest time counts.",
  "- **The cluster has never had that store, or a key for its backup.** The flag then switches it on.",
  "- **The cluster starts for the first time after a [restore](backup.md#restore).** The flags of the stores and the key then replace those of the backup.",
  "- **The node is [embedded](embedded.md#in-production).** The options of its program count at each start.",
  "",
  "Any other flag that differs has no effect, even if its node becomes the leader. The node raises the alarm `settings_differ`.",
  "If the flag has a value that `slct config set` has replaced, `slct status` only notes it, and the cluster stays healthy.",
  "",
];

function notesOf(name: OptionName): string[] {
  const paragraphs = notes[name];
  return paragraphs ? [`### \`--${flagOf(name)}\``, ...paragraphs].flatMap((text) => [text, ""]) : [];
}

/** The file that {@link configurationPage} is written to, below the root of the repository. */
export const configurationFile = join("docs", "configuration.md");
