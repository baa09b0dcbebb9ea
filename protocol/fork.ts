/**
 * Decides with what a fork begins: the input, the seed and the journal of another run, up to one of its operations.
 *
 * It is a retry under another ID. With the same seed a replay gives the same random numbers and the same IDs of children. A
 * random round gives later steps new idempotency keys, and later children new IDs.
 */
import { factsOf, formatFor, readAs } from "./format.js";
import { resultOwner } from "./frozen/names.js";
import { isMessage, isPrivateTo, inboxChannel, ownerOf, typeOf } from "./names.js";
import { labelOf, labelOfBodies, namesChannel, parseLabel, type CaseShape } from "./operation.js";
import { present } from "./frozen/present.js";
import { noSuchPoint } from "./retry.js";
import { rollBack } from "./rollback.js";
import type { JournalEntry, RunningData } from "./run.js";
import type { Seen } from "./summary.js";
import { casesOf } from "./timeline.js";

export interface Fork {
  /** Without its namespace. */
  readonly id: string;
  readonly from: string | undefined;
  readonly version: string | undefined;
  readonly request: string;
  readonly nowMs: number;
  /** 32 hex digits. */
  readonly random: string;
}

/** @param old with its journal, or the outline of that. @returns the data of the new run, or why there can be none */
export function planFork(seen: Seen, old: RunningData, fork: Fork): RunningData | string {
  const { state, ownId, done } = seen;
  const { from, version = old.version, request, nowMs, random } = fork;
  const placeholders = new Set(placeholdersOf(seen, old));
  const all = [...old.journal, ...placeholders];
  if (isMessage(ownId) || all.some((entry) => names(entry, inboxChannel(ownId))))
    return `${state.ID} is part of an object, and cannot be forked.`;
  const error = done && "error" in done.result ? done.result.error : { message: "" };
  const point = from === undefined ? { journal: [], loops: {} } : rollBack({ ...old, journal: all }, error, from);
  if (point === undefined) return noSuchPoint(state.ID, { ...old, journal: all }, from ?? "");
  const kept = point.journal.filter((entry) => !placeholders.has(entry));
  const obstacle = obstacleIn(kept, all, ownId);
  if (obstacle !== undefined) return `${state.ID} cannot be forked at ${from}: ${obstacle}. Choose another step.`;
  const { seed, task, input, none, dates, raw, keepsDates, refusedValue, headers, timeoutMs } = old;
  const round = Number.parseInt(random.slice(0, 8), 16) + 1;
  const { isUnpinned = false, isApart = false } = factsOf(old);
  const format = formatFor({
    isExtended: true,
    isUnpinned: isUnpinned && fork.version === undefined,
    isApart: isApart && kept.length > 0,
  });
  const optional = {
    task,
    none,
    dates,
    raw,
    keepsDates: kept.length === 0 ? undefined : keepsDates,
    refusedValue,
    minRelease: kept.length === 0 ? undefined : old.minRelease,
    older: kept.length === 0 ? undefined : old.older,
    headers,
    timeoutMs,
  };
  const writtenBy = old.gaps?.version ?? old.version;
  const isMoved = kept.length > 0 && version !== writtenBy;
  const gaps = { at: kept.length, children: {}, ...(isMoved && { version: writtenBy }) };
  const hasLoops = Object.keys(point.loops).length > 0;
  return {
    ...format,
    process: old.process,
    version,
    request,
    seed: kept.length === 0 ? random : seed,
    input,
    turn: 0,
    ...present(optional),
    journal: kept.map((entry) => renamed(entry, ownId, fork.id)),
    retried: { round, keys: round, at: nowMs, forkOf: ownId },
    ...(hasLoops && { loops: point.loops }),
    // A worker drops the loops that the code does not reach, and finds the calls of `p.since` that the fork has passed.
    ...((hasLoops || isMoved || optional.older) && { gaps }),
  };
}

/** Makes placeholder entries for open steps and waits, so that `from` can name them. */
export function placeholdersOf(seen: Seen, { journal, retries = {}, begun = [], past }: RunningData): JournalEntry[] {
  const recorded = new Set(journal.map(({ op }) => op));
  const waits = seen.state.Selects.map((select) => ({ op: select.ID, is: labelOfBodies(casesOf(select, seen)) }));
  const steps = [...begun, ...Object.entries(retries).map(([op, { is }]) => ({ op, is }))];
  const left = seen.status === "terminated" ? (past?.entries ?? []).filter((entry) => readAs(entry, "left")) : [];
  const open = [...steps, ...waits, ...left].filter(({ op }) => /^[\d.@]+$/.test(op) && !recorded.has(op));
  return open.map(({ op, is }) => ({ op, is, did: true }));
}

export function names({ is }: JournalEntry, chan: string): boolean {
  const operation = parseLabel(is);
  return operation !== undefined && namesChannel(operation, chan);
}

/** What the fork would need of the original, and cannot share with it. */
function obstacleIn(kept: readonly JournalEntry[], all: readonly JournalEntry[], id: string): string | undefined {
  const awaited = (entries: readonly JournalEntry[]) =>
    new Set(entries.flatMap(({ is }) => casesIn(is).flatMap(({ Chan }) => resultOwner(Chan) ?? [])));
  const [ended, needed] = [new Set(kept.flatMap(childEndedBy)), awaited(all)];
  const started = kept.flatMap(({ is, child }) => {
    const operation = parseLabel(is);
    return operation?.kind === "spawn" ? [{ type: operation.name, child }] : [];
  });
  for (const { type, child } of started) {
    // Workers up to 0.2 do not record the ID, so only the numbers can be compared.
    const isOpen = child
      ? !ended.has(child) && needed.has(child)
      : started.filter((one) => one.type === type).length > [...ended].filter((one) => typeOf(one) === type).length;
    if (isOpen) return `its child ${child ?? type} has not ended there`;
  }
  for (const { is } of kept) {
    const operation = parseLabel(is);
    if (operation && "chan" in operation && isPrivateTo(id, operation.chan))
      return `it has changed its own channel ${operation.chan} before`;
  }
  return undefined;
}

function childEndedBy(entry: JournalEntry): string | never[] {
  const wait = readAs(entry, "wait");
  return (wait?.isClosed ? resultOwner(casesIn(entry.is)[wait.case]?.Chan) : undefined) ?? [];
}

function casesIn(label: string): readonly CaseShape[] {
  const operation = parseLabel(label);
  return operation?.kind === "select" ? operation.cases : [];
}

/** The code names its own channels after its ID. The input of a child may have the ID too, so it is no longer compared. */
export function renamed(entry: JournalEntry, oldId: string, newId: string): JournalEntry {
  const own = <T>(chan: T): T | string =>
    typeof chan === "string" && ownerOf(chan) === oldId ? newId + chan.slice(oldId.length) : chan;
  const operation = parseLabel(entry.is);
  if (operation?.kind === "select")
    return { ...entry, is: labelOfBodies(operation.cases.map(({ Op, Chan }) => ({ Op, Chan: own(Chan) }))) };
  if (operation && "chan" in operation) return { ...entry, is: labelOf({ ...operation, chan: own(operation.chan) }) };
  return Object.fromEntries(Object.entries(entry).filter(([member]) => member !== "given")) as unknown as JournalEntry;
}
