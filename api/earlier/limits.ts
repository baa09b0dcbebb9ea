/**
 * Translates the requests of 0.2.0 and 0.3.0 about limits before they enter the log (select/earlier/gates/translation.ts). So a quota
 * or an alarm does not refuse a request for a gate that is never created.
 *
 * Call this before the rights of the token are checked. The names that it adds have the same prefix as those that it
 * replaces.
 */
import { has } from "../../protocol/frozen/features.js";
import type { Command } from "../../select/command.js";
import { withoutGates } from "../../select/earlier/gates/translation.js";

export function translated<C extends Command>(command: C, clusterVersion: number): C {
  if ((command.kind !== "put" && command.kind !== "patch") || !has(clusterVersion, "takes")) return command;
  return withoutGates(command) as C;
}
