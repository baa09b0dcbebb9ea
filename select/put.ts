/**
 * PUT and PATCH of a state: create it, or put it back under its lock.
 */

import { clearDelay, checkLock, dropLease, lockRefusal, renewLease } from "./lock.js";
import { writeData } from "./data.js";
import { openState, touch, type Draft } from "./draft.js";
import { note } from "./history.js";
import { checkJournal, writeJournal } from "./journal.js";
import { applyExtras, createState, writeTraits, type Reports } from "./extras.js";
import { checkNew, planPatch, planPut, tooMany, type Held, type Plan } from "./plan.js";
import { withdrawSelects } from "./select.js";
import { handOutOf } from "./settle.js";
import type { PatchCommand, PutCommand } from "./command.js";
import type { Answer, Refusal } from "./outcome.js";
import type { PutAnswer } from "./types.js";
import type { Txn } from "./txn.js";
import { accept, refuse, type Handled } from "./outcome.js";

type PutBack = PutCommand | PatchCommand;

export function putState(txn: Txn, command: PutCommand): Handled {
  const draft = openState(txn, command.id);
  if (!draft) return command.lock === undefined ? create(txn, command) : missing(command);
  return repeat(txn, draft, command) ?? putBack(txn, draft, command);
}

export function patchState(txn: Txn, command: PatchCommand): Handled {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  if (txn.has("callbackCorrection") && isCorrection(draft, command)) return correct(txn, draft, command);
  return repeat(txn, draft, command) ?? putBack(txn, draft, command);
}

/** The callback of a paused state that nobody holds can be changed without a lock, and nothing else with it. */
function isCorrection({ now }: Draft, command: PatchCommand): boolean {
  if (command.callback === undefined || !now.paused || now.lock) return false;
  return Object.keys(command).every((member) => correctionMembers.has(member));
}

const correctionMembers = new Set(["kind", "id", "digest", "callback", "ifVersion", "requestId", "wait"]);

function correct(txn: Txn, draft: Draft, command: PatchCommand): Handled {
  const mismatch = checkVersion(draft.now.version, command.ifVersion);
  if (mismatch) return mismatch;
  draft.now.callback = command.callback ?? undefined;
  touch(draft, "state.changed");
  note(txn, draft, "changed");
  return finish(txn, draft, { command, reports: undefined, created: false });
}

export function missing({ id }: { readonly id: string }): Refusal {
  return refuse("not_found", `there is no state ${id}`);
}

/** `If-Match`, which every mutation of a state may carry. It never matches version 0: there is no state. */
export function checkVersion(version: number, ifVersion: number | undefined): Refusal | undefined {
  if (ifVersion === undefined || (ifVersion === version && version > 0)) return undefined;
  return refuse("version_mismatch", `the version is ${version}`, { Version: version });
}

function create(txn: Txn, command: PutCommand): Handled {
  const mismatch = checkVersion(0, command.ifVersion) ?? checkNew(command.selects, txn.settings.selectsMax);
  if (mismatch) return mismatch;
  const [unknown] = command.cancel ?? [];
  if (unknown !== undefined) return refuse("bad_request", `select ${unknown} is cancelled but unknown`);
  if (command.hold) return refuse("bad_request", "a state that is created has no lock to hold");
  const journal = txn.has("journal") ? command.journal : undefined;
  const refusal = journal && checkJournal(0, journal);
  if (refusal) return refusal;
  const draft = createState(txn, command);
  noteEnd(txn, draft, command);
  if (journal) writeJournal(txn, draft, journal);
  const reports = applyExtras(txn, draft, { extras: command, selects: command.selects });
  return finish(txn, draft, { command, reports, created: true });
}

function putBack(txn: Txn, draft: Draft, command: PutBack): Handled {
  const journal = txn.has("journal") ? command.journal : undefined;
  const refusal =
    checkVersion(draft.now.version, command.ifVersion) ??
    checkHolder(txn, draft, command) ??
    (journal && checkJournal(draft.now.journal?.length ?? 0, journal));
  if (refusal) return refusal;
  const held: Held = {
    selects: draft.now.selects,
    delivered: draft.now.lock?.delivered ?? [],
    hold: command.hold ?? false,
    cancel: command.cancel ?? [],
    nowMs: txn.nowMs,
  };
  const plan = command.kind === "put" ? planPut(command.selects, held) : planPatch(command.add ?? [], held);
  if (!plan.ok) return plan;
  const { selectsMax } = txn.settings;
  if (plan.added.length > 0 && plan.kept.length + plan.added.length > selectsMax) return tooMany(selectsMax);
  store(txn, draft, command);
  if (journal) writeJournal(txn, draft, journal);
  applyPlan(txn, draft, plan, held.hold);
  if (!held.hold) noteEnd(txn, draft, command);
  const reports = applyExtras(txn, draft, { extras: command, selects: plan.added });
  return finish(txn, draft, { command, reports, created: false });
}

/** A PUT without a lock creates a state, so it is refused if the state exists. */
function checkHolder(txn: Txn, draft: Draft, { kind, lock }: PutBack): Refusal | undefined {
  if (kind === "put" && lock === undefined) return lockRefusal(draft.now, "exists", "the state exists");
  return checkLock(txn, draft, lock);
}

/** PUT replaces everything but the traits. PATCH replaces what it names; `null` removes it. */
function store(txn: Txn, draft: Draft, command: PutBack): void {
  const { now } = draft;
  const whole = command.kind === "put";
  if (whole || command.data !== undefined) writeData(txn, draft, command.data ?? undefined);
  if (whole || command.vars !== undefined) now.vars = command.vars ?? undefined;
  if (whole || command.callback !== undefined) now.callback = command.callback ?? undefined;
  writeTraits(txn, draft, command);
}

function applyPlan(txn: Txn, draft: Draft, plan: Plan, hold: boolean): void {
  const { now } = draft;
  now.selects = [...plan.kept];
  withdrawSelects(txn, plan.cancelled);
  touch(draft, hold ? "state.changed" : "state.put_back");
  note(txn, draft, hold ? "changed" : "put_back");
  if (hold && now.lock) return renewLease(txn, draft);
  dropLease(txn, draft);
  clearDelay(txn, draft);
  now.attempt = 0;
  now.lastDetails = undefined;
  now.lastError = undefined;
  now.lastErrorAtMs = undefined;
  now.failingSinceMs = undefined;
}

/** Each put-back decides again how the state ends, if it has no selects then. */
function noteEnd(txn: Txn, { now }: Draft, { failed }: PutBack): void {
  now.failed = txn.has("failed") && failed === true ? true : undefined;
}

interface Finish {
  readonly command: PutBack;
  readonly reports: Reports | undefined;
  readonly created: boolean;
}

function finish(txn: Txn, draft: Draft, { command, reports, created }: Finish): Handled {
  startWait(txn, draft, command);
  return accept(() => {
    const { now } = draft;
    const put: { -readonly [K in keyof PutAnswer]: PutAnswer[K] } = {
      kind: "put",
      created,
      id: draft.id,
      status: now.status,
      version: now.version,
      createdAtMs: now.createdAtMs,
      updatedAtMs: now.updatedAtMs,
    };
    if (command.hold && now.lock) {
      put.lease = { token: now.lock.token, untilMs: now.lock.untilMs, attempt: now.attempt };
    }
    if (now.journal) put.journalLength = now.journal.length;
    if (reports) put.spawned = reports();
    if (command.lock !== undefined) now.lastPut = { lock: command.lock, digest: digestOf(command), answer: put };
    return waited(txn, put);
  });
}

/**
 * A repetition of the last accepted put-back gets the same answer, even if the state has changed since. With `?wait` it
 * waits again. If the sender still has the lock, because it was a checkpoint, the lease is extended.
 */
function repeat(txn: Txn, draft: Draft, command: PutBack): Handled | undefined {
  const { lastPut } = draft.now;
  if (lastPut === undefined || lastPut.lock !== command.lock || lastPut.digest !== digestOf(command)) return undefined;
  if (checkLock(txn, draft, command.lock) === undefined) {
    renewLease(txn, draft);
    draft.quiet = true;
  }
  startWait(txn, draft, command);
  return { ok: true, answer: () => waited(txn, lastPut.answer), repeated: true };
}

/** PUT and PATCH with the same body are different requests. */
function digestOf({ kind, digest }: PutBack): string {
  return `${kind} ${digest}`;
}

/** A state with a callback is handed out to the callback only, so nobody can wait for it. */
function startWait(txn: Txn, draft: Draft, command: PutBack): void {
  const again = command.kind === "put" && txn.has("claims") ? command.again : undefined;
  const wait = draft.now.callback ? again : command.wait;
  if (wait) txn.ownWait = { draft, wait, handedOut: false };
}

function waited(txn: Txn, put: PutAnswer): Answer {
  if (!txn.ownWait) return put;
  if (!txn.ownWait.handedOut) return { kind: "parked", put };
  return { kind: "handOuts", handOuts: [handOutOf(txn, txn.ownWait.draft)], put };
}
