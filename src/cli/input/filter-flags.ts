/**
 * Refuses filter flags that would select other runs than the user may think, such as the empty value of a variable that
 * is not set.
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { UsageError } from "../errors.ts";

const singleFilters = ["type", "prefix", "status", "code-version", "chan", "where"];

export function refuseUnclearFilters(command: CommandUnknownOpts): void {
  for (const name of [...singleFilters, "label"]) {
    const values = new Set<string>();
    command.on(`option:${name}`, (value: string) => {
      values.add(value);
      if (value === "" && name !== "prefix")
        throw new UsageError(`--${name} must not be empty`, "To select everything, leave the flag out");
      if (values.size > 1 && name !== "label") throw new UsageError(`--${name} is given twice`, "Give it once");
    });
  }
}
