/**
 * The checks of a command that have to ask the node, and what they change in it: the scope of its Request-Id, its takes, and its
 * limit of states.
 */
import type { Committed, Node } from "../../cluster/node.ts";
import type { Command, PutCommand } from "../../select/command.ts";
import { refuse, type EngineResponse } from "../../select/outcome.ts";
import { beyond, type Budget } from "./budget.ts";
import { checkedTakes, hasDoubtfulTakes } from "./definitions.ts";
import { createdBy, hasCallback, isStart } from "./rights.ts";
import type { Token } from "./tokens.ts";

/** Fields that replace those of the command. */
export interface Admission extends Partial<Pick<PutCommand, "selects" | "spawn">> {
  readonly route?: string;
  /**
   * Set if the token has no room for the new states. No state has version 0, so the engine refuses the command. But if
   * the command repeats one that took effect, it still gets the first response.
   */
  readonly ifVersion?: 0;
}

export function needsAdmission(token: Token, command: Command): boolean {
  if (command.kind === "select") return command.requestId !== undefined;
  return (
    (token.rights.states !== undefined && createdBy(command) > 0) ||
    hasCallback(command) ||
    hasDoubtfulTakes(token, command)
  );
}

/** @throws SlctError */
export async function admit(token: Token, command: Command, node: Node, budget: Budget): Promise<Admission> {
  if (command.kind === "select") {
    const { route: sharedRoute, requestId = "" } = command;
    const ownRoute = `${token.name} ${sharedRoute}`;
    const cases = command.cases.map((one) => ({ op: one.op, chan: "chan" in one ? one.chan : null }));
    return (await node.sharesId({ requestId, sharedRoute, ownRoute, cases })) ? {} : { route: ownRoute };
  }
  const takes = await checkedTakes(token, command, node);
  const count = createdBy(command) - Number(await usesExistingId(command, node));
  return (await budget.create(token, { count, isStart: isStart(command) }, node)) ? takes : { ifVersion: 0 };
}

/** Whether the PUT sends a value to an existing state or replaces it. Such a PUT needs no room for a new state. */
async function usesExistingId(command: Command, node: Node): Promise<boolean> {
  if (command.kind !== "put" || (command.send ?? command.ifEnded) === undefined) return false;
  return (await node.state(command.id, { stale: false, minIndex: 0 })).record !== undefined;
}

/**
 * The outcome of a command for whose states the token had no room.
 * @param command as the client sent it
 * @throws HttpRefusal 429
 */
export function withoutRoom<A extends EngineResponse>(
  token: Token,
  command: Command,
  committed: Committed<A>,
): Committed<A> {
  const { index, outcome } = committed;
  if (outcome.ok || outcome.code !== "version_mismatch") return committed;
  const isCreate = command.kind === "put" && command.lock === undefined && command.ifVersion === undefined;
  if (!isCreate || outcome.details?.["Version"] === 0) throw beyond(token, "states");
  return { index, outcome: refuse("lock_error", "the state exists", { reason: "exists", ...outcome.details }) };
}
