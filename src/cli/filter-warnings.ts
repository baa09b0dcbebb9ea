/**
 * Warns of filter flags that select other runs than the user may think. They are not refused, because a script may rely
 * on them: a wrapper overrides its default with a second flag, and passes an empty variable for "no filter".
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { noteOf } from "./errors.js";
import { outputOf } from "./shell.js";

const singleFilters = ["type", "prefix", "status", "code-version", "chan"];

export function warnOfSurprisingFilters(command: CommandUnknownOpts): void {
  const warnings = new Set<string>();
  for (const name of [...singleFilters, "label"]) {
    const values = new Set<string>();
    command.on(`option:${name}`, (value: string) => {
      values.add(value);
      if (value === "" && name !== "prefix") warnings.add(`--${name} is empty, so it filters nothing out`);
      if (values.size > 1 && name !== "label") warnings.add(`--${name} is given twice, and only the last one counts`);
    });
  }
  command.hook("preAction", () => {
    for (const warning of warnings) outputOf(command).warn(noteOf(warning));
  });
}
