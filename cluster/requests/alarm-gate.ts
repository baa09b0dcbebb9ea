/**
 * Which commands the leader accepts during an alarm (docs/operations.md).
 *
 * First it refuses new work, so that there is room to finish the work under way; then everything except what frees room. Commands of the
 * nodes themselves are always accepted: they are small and end things.
 */
import { unreachable } from "../../protocol/frozen/invariant.js";
import type { Command } from "../../select/command.js";
import { restrictions, type Restriction } from "../links.js";

/** Commands that nodes propose by themselves. */
export function isHousekeeping({ kind }: Pick<Command, "kind">): boolean {
  return kind === "configure" || kind === "convert" || kind === "withdraw" || kind === "forget" || kind === "expire";
}

/** No alarm bars one of them and admits the other. */
export function areAdmittedAlike(one: Command, other: Command): boolean {
  return restrictions.every((restriction) => admits(one, restriction) === admits(other, restriction));
}

export function admits(command: Command, restriction: Restriction): boolean {
  switch (command.kind) {
    case "configure":
    case "convert":
    case "withdraw":
    case "forget":
    case "expire":
      return true;
    case "delete":
    case "drop":
    case "unlock":
    case "pause":
    case "callbackFailed":
      return restriction !== "all";
    case "lock":
    case "resume":
    case "close":
    case "demand":
    case "claim":
    case "hold":
      return restriction === "growth";
    case "put":
    case "patch":
      return restriction === "growth" && command.lock !== undefined && (command.spawn ?? []).length === 0;
    case "select":
      return restriction === "growth" && command.cases.every(({ op }) => op !== "send");
    case "make":
      return false;
    case "group":
      return command.commands.every((one) => admits(one, restriction));
    default:
      return unreachable(command);
  }
}
