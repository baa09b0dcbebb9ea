/**
 * A PUT without a lock: it creates a state, replaces one that has ended, or sends a value to one that is open.
 */

import { resultChannel } from "../../protocol/frozen/names.ts";
import { sendAtOnce } from "./anonymous.ts";
import { openChan } from "../channels/chan.ts";
import { applyMake } from "../channels/commands.ts";
import { checkDebt } from "./debt.ts";
import { isEnded, type Draft } from "./draft.ts";
import { applyExtras, createState, type Reports } from "./extras.ts";
import { withKeys } from "./generations.ts";
import { inheritUnread } from "../handover/values.ts";
import { checkJournal, writeJournal } from "./journal.ts";
import { lockRefusal } from "../leases/lock.ts";
import { checkNew } from "./plan.ts";
import { releaseReceivers } from "../select.ts";
import { sealState } from "./settle.ts";
import { removeState } from "./state.ts";
import type { PutCommand, SendSpec } from "../command.ts";
import type { Txn } from "../txn.ts";
import type { Inheritance } from "../types.ts";
import { refuse, type Refusal } from "../outcome.ts";

export interface Started {
  readonly ok: true;
  readonly draft: Draft;
  readonly reports: Reports | undefined;
  readonly created: boolean;
}

/** @param found the state that has the ID now */
export function startState(txn: Txn, command: PutCommand, found: Draft | undefined): Started | Refusal {
  const { send } = command;
  const started = found === undefined ? create(txn, command) : useId(txn, command, found);
  if (started.ok && send) txn.parts.push(() => deliver(txn, started.draft, send));
  return started;
}

function useId(txn: Txn, command: PutCommand, found: Draft): Started | Refusal {
  const { status, version } = found.now;
  if (isEnded(status) && command.ifEnded === "replace") return replace(txn, command, found);
  if (command.send === undefined) return lockRefusal(found.now, "exists", "the state exists");
  if (isEnded(status)) return refuse("ended", `the state is ${status}`, { Version: version });
  // A state can announce its end while a lease, a pause or a last result keeps it open. It would never read the value.
  const notice = command.atEnd?.[0]?.chan;
  if (notice !== undefined && openChan(txn, notice).closed)
    return refuse("ended", `channel ${notice} is closed`, { Version: version });
  return { ok: true, draft: found, reports: undefined, created: false };
}

function create(txn: Txn, given: PutCommand): Started | Refusal {
  const { command, generation } = withKeys(txn, given);
  const malformed = checkNew(command.selects, txn.settings.selectsMax);
  if (malformed) return malformed;
  const [unknown] = command.cancel ?? [];
  if (unknown !== undefined) return refuse("bad_request", `select ${unknown} is cancelled but unknown`);
  if (command.hold) return refuse("bad_request", "a state that is created has no lock to hold");
  const { journal } = command;
  const refusal = journal && checkJournal(0, journal);
  if (refusal) return refusal;
  const draft = createState(txn, command);
  draft.now.startId = command.requestId;
  draft.now.generation = generation;
  if (command.failed === true) draft.now.failed = true;
  if (journal) writeJournal(txn, draft, journal);
  const reports = applyExtras(txn, draft, { extras: command, selects: command.selects });
  return { ok: true, draft, reports, created: true };
}

/**
 * Replaces a state that has ended. Such a state is in no queue and no index, so its record can be removed at once,
 * which frees the ID within the entry.
 */
function replace(txn: Txn, command: PutCommand, old: Draft): Started | Refusal {
  const debt = checkDebt(old);
  if (debt) return debt;
  // Receivers that still wait for the old result must be woken now, or they would get the result of the new run.
  releaseReceivers(txn, openChan(txn, resultChannel(old.id)));
  removeState(txn, old);
  sealState(txn, old);
  const started = create(txn, command);
  if (!started.ok) return started;
  started.draft.isForced = true;
  started.draft.now.inherits = inheritanceOf(old, command.inherit);
  inheritUnread(old, started.draft);
  return started;
}

/** The channels that a new state inherits from a failed one, including those that the failed one had inherited. */
function inheritanceOf({ now }: Draft, prefix: string | undefined): Inheritance | undefined {
  if (prefix === undefined || now.status !== "failed" || now.life === undefined) return undefined;
  return now.inherits?.prefix === prefix ? now.inherits : { prefix, sinceLife: now.life };
}

/** Sends the value of a PUT. A channel that nobody has made gets its buffer first, and belongs to the state. */
function deliver(txn: Txn, { id }: Draft, { chan, data, buffer }: SendSpec): Refusal | undefined {
  const { closed, explicit } = openChan(txn, chan);
  if (closed) return refuse("closed", `channel ${chan} is closed`, { Chan: chan });
  const refusal = explicit ? undefined : applyMake(txn, { chan, buffer, keepWaiters: true, owner: id });
  if (refusal || sendAtOnce(txn, chan, data)) return refusal;
  return refuse("too_many", `channel ${chan} has no room for a value`, { Chan: chan });
}
