/**
 * A permit: the small state that watches one run for a gate, so that the gate needs only a sum.
 *
 *     wait ⇄ look        the gate asks whether the run still exists
 *       ↓     ↓
 *        tell            the gate has the notice, and the permit is deleted
 *
 * The run does nothing for it. So a permit ends however the run ends, and whoever ends it.
 */
import type { ResultOut } from "../../protocol/answers.js";
import { longFingerprint } from "../../protocol/fingerprint.js";
import { gateChannel, permitPrefix, replacedReason, type Notice, type Ticket } from "../../protocol/limits.js";
import { cancelChannel, resultChannel } from "../../protocol/names.js";
import type { PatchBody, SelectBody, SpawnBody } from "../../protocol/requests.js";

/** `Data` of a permit. `permit` and `pass` are the channels of the ticket. */
export interface Permit extends Pick<Ticket, "id" | "permit" | "weight"> {
  readonly gate: string;
  readonly pass: string;
  /** At a rate: the run counts as started then, unless it has said more. */
  readonly until?: number;
  /** The gate has given the place to a new run. */
  readonly replace?: "due" | "done";
}

export function newPermit(permit: Permit): SpawnBody {
  return { ID: permitPrefix + longFingerprint(permit.pass), Data: permit, Selects: [waitOf(permit)], AttemptsMax: 0 };
}

/** A state that only brings a notice to a gate. */
export function newNotice(gate: string, notice: Notice, unique: string): SpawnBody {
  return { ID: permitPrefix + longFingerprint(unique), Selects: [tell(gate, notice)], AttemptsMax: 0 };
}

/** Undefined: the gate has its notice. */
export function permitTurn(permit: Permit, { Select, Op, Chan, Data, At }: ResultOut): PatchBody | undefined {
  if (Select === "tell") return undefined;
  const { gate, weight = 1, until, replace } = permit;
  // Only a run that gives its permit back has certainly not started.
  const end = (isReturned = false) => {
    const more = {
      ...(until !== undefined && !isReturned && { startedAt: Math.ceil(At) }),
      ...(replace && { wasReplaced: true as const }),
    };
    return { Add: [tell(gate, { freed: weight, ...more })] };
  };
  const look: SelectBody = { ID: "look", Cases: [{ Op: 1, Chan: permit.permit }, { Op: 4 }] };
  const cancelled = { ...permit, replace: "done" as const };
  if (Select === "look") return Op === 4 ? end() : { Add: [waitOf(permit)] };
  if (Op === 2) return { Data: cancelled, Add: [waitOf(cancelled)] };
  if (Chan === gateChannel(gate, "check")) return { Add: [look] };
  // If the run was deleted, its ID may be that of another one by now.
  if (Chan === gateChannel(gate, "replace")) return { Data: { ...permit, replace: "due" }, Add: [look] };
  return end(Chan === permit.pass && Data !== true);
}

/** It cancels by a send, because the service would refuse to close a channel twice. */
function waitOf({ id, gate, pass, until, replace }: Permit): SelectBody {
  return {
    ID: "wait",
    Choice: "order",
    Cases: [
      { Op: 1, Chan: pass },
      { Op: 1, Chan: resultChannel(id) },
      ...(until === undefined ? [] : [{ Op: 3, At: until } as const]),
      ...(replace === "due" ? [{ Op: 2, Chan: cancelChannel(id), Data: replacedReason } as const] : []),
      ...((replace ?? until) === undefined ? [{ Op: 1, Chan: gateChannel(gate, "replace") } as const] : []),
      { Op: 1, Chan: gateChannel(gate, "check") },
    ],
  };
}

function tell(gate: string, notice: Notice): SelectBody {
  return { ID: "tell", Cases: [{ Op: 2, Chan: gateChannel(gate, "in"), Data: notice }] };
}
