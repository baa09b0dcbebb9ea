/**
 * Polls of clients: takes the oldest pending states, or parks a demand for them. Also takes the states with a callback that
 * a node has chosen itself.
 *
 * A poll is never refused, so it may change the index of pending states at once.
 */

import { dataOf } from "../states/data.ts";
import { openState, touch, type Draft } from "../states/draft.ts";
import { noteFailure } from "./commands.ts";
import { pollBytesMax } from "./demand.ts";
import { takeLease } from "./lock.ts";
import { parkDemand, withdrawRef } from "./park.ts";
import { deliveryOf } from "../states/settle.ts";
import type { CommandOf } from "../command.ts";
import type { Demand, StateId } from "../types.ts";
import type { Txn } from "../txn.ts";
import { accept, done, type Handled } from "../outcome.ts";

type PollCommand = CommandOf<"demand">;

export function pollStates(txn: Txn, command: PollCommand): Handled {
  // If the same entry came twice, the second poll replaces the first.
  withdrawRef(txn, command.ref);
  const max = command.max >= 1 ? command.max : 1;
  return command.for === "poll" ? pollForClient(txn, command, max) : park(txn, command, max);
}

/** The poll of a client ends with the first entry that gives it any state. */
function pollForClient(txn: Txn, command: PollCommand, max: number): Handled {
  const share = command.among ? Math.ceil(txn.pending.count(command.prefix) / command.among) : max;
  const drafts = takeOldest(txn, command, Math.min(max, share));
  for (const draft of drafts) takeLease(txn, draft, command.leaseMs, txn.worker);
  if (drafts.length > 0 || !command.park) {
    return accept(() => ({ kind: "handOuts", handOuts: drafts.map((draft) => deliveryOf(txn, draft)) }));
  }
  return park(txn, command, max);
}

function park(txn: Txn, command: PollCommand, max: number): Handled {
  parkDemand(txn, demandOf(command, txn.nextSeq(), max));
  return accept(() => ({ kind: "parked" }));
}

/**
 * Takes the states with a callback that a node has chosen. Another node may have taken some of them in the meantime.
 */
export function claimStates(txn: Txn, { ids, leaseMs }: CommandOf<"claim">): Handled {
  const drafts: Draft[] = [];
  for (let at = 0, bytes = 0; at < ids.length && bytes < pollBytesMax; at++) {
    const draft = openPending(txn, ids[at] ?? "");
    if (!draft) continue;
    takeLease(txn, draft, leaseMs, txn.worker);
    drafts.push(draft);
    bytes += dataOf(txn, draft.now)?.length ?? 0;
  }
  return accept(() => ({ kind: "handOuts", handOuts: drafts.map((draft) => deliveryOf(txn, draft)) }));
}

/** Notes on pending states that their receiver cannot be reached, so that users can see why they wait. */
export function holdStates(txn: Txn, { ids, error }: CommandOf<"hold">): Handled {
  for (const id of ids) {
    const draft = openPending(txn, id);
    if (!draft || draft.now.lastError === error) continue;
    noteFailure(txn, draft, error);
    touch(draft, "state.changed");
  }
  return done;
}

/** Opens the state if it has a callback and can be delivered. */
function openPending(txn: Txn, id: StateId): Draft | undefined {
  const draft = txn.pending.isHeld(id) ? undefined : openState(txn, id);
  return draft?.now.callback && !draft.now.lock && draft.now.pendingSeq !== undefined ? draft : undefined;
}

function takeOldest(txn: Txn, command: PollCommand, max: number): Draft[] {
  const drafts: Draft[] = [];
  for (let bytes = 0; drafts.length < max && bytes < pollBytesMax;) {
    const id = txn.pending.take(command.prefix);
    const draft = id === undefined ? undefined : openState(txn, id);
    if (!draft) break;
    drafts.push(draft);
    bytes += dataOf(txn, draft.now)?.length ?? 0;
  }
  return drafts;
}

function demandOf(command: PollCommand, seq: number, slots: number): Demand {
  const match = command.for === "poll" ? command.prefix : "";
  return { seq, kind: command.for, match, slots, leaseMs: command.leaseMs, holders: [command.ref] };
}
