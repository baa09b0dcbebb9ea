/**
 * Which commands the leader accepts during an alarm (docs/operations.md).
 *
 * First the leader refuses new work, so that there is room to finish the work under way. Then it refuses everything
 * except what frees room. It always accepts the commands of the nodes themselves, because they are small and end
 * things.
 */
import { unreachable } from "../../protocol/frozen/invariant.ts";
import type { Command } from "../../select/command.ts";
import { restrictions, type Restriction } from "../links.ts";

/** Commands that nodes propose by themselves. */
export function isHousekeeping({ kind }: Pick<Command, "kind">): boolean {
  return kind === "configure" || kind === "convert" || kind === "withdraw" || kind === "forget" || kind === "expire";
}

/** Whether every alarm treats both commands alike, so that they may share an entry. */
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
    case "beginHold":
    case "endHold":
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
