/**
 * `If`, `IfEnded`, `Inherit`, `Reopen` and `Send` in the naive model.
 */
import type { ErrorCode } from "../../../protocol/errors.ts";
import type { PatchCommand, PutCommand, SendSpec } from "../../../select/command.ts";
import { hasEnded } from "./ends.ts";
import { demand } from "./model-error.ts";
import type { ModelSelect, ModelState } from "./records.ts";
import type { World } from "./world.ts";

/** `If-Match` and `If`. */
export function meetsConditions(
  world: World,
  command: PutCommand | PatchCommand,
  state: ModelState | undefined,
): boolean {
  if (state === undefined) return command.ifVersion === undefined && command.if === undefined;
  const { ifVersion = state.version, if: { life = state.life ?? 0, is } = {} } = command;
  const ended = hasEnded(world, state);
  const facts = { open: !ended, ended, failed: ended && state.failed === true };
  return ifVersion === state.version && life === (state.life ?? 0) && (is === undefined || facts[is]);
}

export function inheritanceOf(old: ModelState, { inherit: prefix }: PutCommand): ModelState["inherits"] {
  if (prefix === undefined || !old.failed) return undefined;
  return { prefix, from: [old, ...(old.inherits?.prefix === prefix ? old.inherits.from : [])] };
}

export function reopen(world: World, { id: state, reopen: chans = [] }: PutCommand | PatchCommand): void {
  for (const id of chans) {
    const { closed, owners = [], references = [] } = world.chan(id);
    if (!closed) continue;
    const others = [...owners].filter(([one]) => one.id !== state && world.ownersOf(id).includes(one));
    world.chans.delete(id);
    const kept = new Map([...references].filter(([one]) => others.some(([owner]) => owner === one)));
    if (others.length > 0) world.chans.set(id, { ...world.chan(id), owners: new Map(others), references: kept });
  }
}

/**
 * Whether `Send` can be the reason for this refusal. The selects of a new state run first and choose at random, and a refusal
 * does not show their choices. So the model allows each refusal that some choice explains.
 */
export function explainsRefusal(world: World, command: PutCommand, code: ErrorCode | undefined): boolean {
  const { send, close = [], make = [], spawn = [] } = command;
  if (send === undefined) return false;
  const { closed, explicit, buffer, values } = world.chan(send.chan);
  if (code === "closed") return closed !== undefined || close.some(({ chan }) => chan === send.chan);
  const cases = [command, ...spawn].flatMap(({ selects }) => selects).flatMap((select) => select.cases);
  const senders = [...world.parked, ...cases.flatMap((one) => (one.op === "send" ? { ...one, side: one.op } : []))];
  const load = values.length + senders.filter(({ chan, side }) => chan === send.chan && side === "send").length;
  const buffers = [send, ...make.filter(({ chan }) => chan === send.chan), ...(explicit ? [{ buffer }] : [])];
  return code === "too_many" && buffers.some((one) => load >= one.buffer);
}

export function deliver(world: World, state: ModelState, { chan, data, buffer }: SendSpec): void {
  if (!world.chan(chan).explicit) {
    world.make(chan, buffer);
    world.own(state, chan);
  }
  const cases = [{ op: "send", chan, ...(data && { data }) }, { op: "default" }] as const;
  const sender: ModelState = { ...state };
  const select: ModelSelect = { id: "send", choice: "order", cases };
  world.register(sender, select);
  world.touched.delete(sender);
  demand(select.result?.op === "send" && select.result.ok, `${chan} cannot take the value of Send`);
}
