/**
 * The table of options, for `--help` and for docs/configuration.md.
 */
import { join } from "node:path";
import type { Option } from "./option-kinds.js";
import { flagOf, options, variableOf, type OptionName } from "./options.js";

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
    "",
    ...lines,
    "",
  ].join("\n");
}

/** The text of docs/configuration.md. */
export function configurationPage(): string {
  const rows = names.map((name) => {
    const option: Option<unknown> = options[name];
    const value = isRequired(option) ? "required" : option.default === "" ? "none" : `\`${option.default}\``;
    return `| \`--${flagOf(name)}\` | \`${variableOf(name)}\` | ${value} | ${option.unit} | ${option.about} |`;
  });
  return [
    "# Configuration",
    "",
    "A node reads flags and environment variables once, at its start; flags win. If something is wrong, it lists all",
    "problems and exits with code 78. Separate the items of a list by commas or white space. Variables that Kubernetes",
    "makes for a service named `slct` or `slct-…`, such as `SLCT_PORT=tcp://…`, are ignored.",
    "`slct serve --help` prints the same table, and `slct check` tests your settings. This page is made from `src/options.ts`.",
    "",
    "`--settings FILE` reads variables from a file, and they win over the environment. Each line is `NAME=value`, with the quotes",
    "and remarks of a shell; nothing is expanded. A line that is not understood is refused. Variables of Node.js itself, such as",
    "`NODE_OPTIONS`, must be in the environment. `slct check --settings` warns if a shell or systemd would read a line differently.",
    "",
    "These apply to the whole cluster, which uses the leader's values, so set them alike on all nodes: `--retention-ms`,",
    "`--attempts-max`, `--request-memory-ms`, `--selects-max`, `--callback-lease-ms`, `--callback-retry-ms`.",
    "",
    "With the defaults, a leader that stops for 500 ms stays leader. If its process ends, the followers see refused",
    "connections and start an election early ([figures](performance.md#failover)). If it is silent for another reason,",
    "a follower starts an election after 600–1200 ms without a heartbeat, and a new leader takes up to 1.5 s.",
    "",
    "| flag | variable | default | unit | meaning |",
    "|---|---|---|---|---|",
    ...rows,
    "",
  ].join("\n");
}

/** The file that {@link configurationPage} is written to, below the root of the repository. */
export const configurationFile = join("docs", "configuration.md");
