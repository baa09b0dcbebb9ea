/**
 * The output side of the transcript language: records, outcomes and effects → lines with stable names.
 */
import { readRuleId } from "../../protocol/frozen/limits.ts";
import type { EngineResponse, Effect, StateDelivery, Outcome, Refusal } from "../../select/outcome.ts";
import type { Case, Chan, Need, Owner, PutResponse, Raw, Ref, Result, State } from "../../select/types.ts";

/** How the transcript calls what has no readable name of its own. */
export interface Namer {
  readonly baseMs: number;
  lockName(token: string): string;
  refName(ref: Ref): string;
}

export const fromRaw = (raw: Raw | undefined): string => (raw === undefined ? "null" : Buffer.from(raw).toString());

/** `+1.5s` after the first entry. */
export function printTime(timeMs: number, namer: Namer): string {
  const since = timeMs - namer.baseMs;
  return `${since < 0 ? "-" : "+"}${Math.abs(since) / 1000}s`;
}

/** A limit of a definition has only its name. */
function printPool({ limit, key }: Pick<Need, "limit" | "key">): string {
  const name = readRuleId(limit)?.name ?? limit;
  return key ? `${name}@${key}` : name;
}

const printChan = (chan: string | null | undefined): string => chan ?? "nil";

/** `0 recv jobs "x"`; the select's ID comes first unless it is "1". */
export function printResult(result: Result): string {
  const head = `${result.select === "1" ? "" : `${result.select}:`}${result.case} ${result.op}`;
  if (result.op === "take") return result.ok ? head : `${head} ${fromRaw(result.data)}`;
  const chan = result.op === "recv" || result.op === "send" ? ` ${printChan(result.chan)}` : "";
  const data = result.op === "recv" && (result.ok || result.data !== undefined) ? ` ${fromRaw(result.data)}` : "";
  const flags = [
    result.from ? ` from ${result.from}` : "",
    result.closed ? " closed" : "",
    result.error ? ` error ${result.error}` : "",
  ].join("");
  const strange = result.ok === (result.closed === true || result.error !== undefined) ? ` ok=${result.ok}` : "";
  return `${head}${chan}${data}${flags}${strange}`;
}

/** Of a plain request, whose select has no name. */
const printPlain = (result: Result): string => printResult({ ...result, select: "1" });

/** In order of resolution. */
export function printResults(state: State): string {
  const results = state.selects.flatMap((select) => (select.result ? [select.result] : []));
  if (results.length === 0) return "";
  return `  ${results
    .sort((a, b) => a.order - b.order)
    .map(printResult)
    .join(", ")}`;
}

export function printState(state: State, namer: Namer): string {
  const places = state.places?.map((place) => `${printPool(place)}${place.isStale ? " (stale)" : ""}`);
  const holds = places ? `  holds ${places.join(",")}` : "";
  const lock = state.lock ? ` ${namer.lockName(state.lock.token)}` : "";
  const paused = state.paused ? ` (${state.paused.reason})` : "";
  const delayed = state.delayed ? ` not before ${printTime(state.delayed.untilMs, namer)}` : "";
  return `${state.id} ${state.status}${paused}${lock}${delayed}${printResults(state)}${holds}`;
}

function printCase(one: Case, namer: Namer): string {
  switch (one.op) {
    case "recv":
    case "send": {
      const data = one.op === "send" ? ` ${fromRaw(one.data)}` : "";
      const from = one.notBeforeMs === undefined ? "" : ` from ${printTime(one.notBeforeMs, namer)}`;
      return `${one.op} ${printChan(one.chan)}${data}${from}`;
    }
    case "time":
      return `at ${printTime(one.deadlineMs, namer)}`;
    case "take":
      return `take ${one.needs.map(printPool).join(",")}`;
    case "default":
      return one.op;
  }
}

/** Everything the API shows of a state, a line per part. */
export function printWhole(state: State, data: Raw | undefined, entries: readonly Raw[], namer: Namer): string {
  const lines = [`${printState(state, namer)}`, `version ${state.version} attempt ${state.attempt}`];
  if (data) lines.push(`data ${fromRaw(data)}`);
  if (entries.length > 0) lines.push(`journal ${entries.map(fromRaw).join(" ")}`);
  if (state.vars) lines.push(`vars ${fromRaw(state.vars)}`);
  if (state.callback) lines.push(`callback ${state.callback.uri}`);
  if (state.attemptsMax !== undefined) lines.push(`attempts at most ${state.attemptsMax}`);
  if (state.atEnd) lines.push(`at its end ${state.atEnd.map(({ chan }) => chan).join(" ")}`);
  if (state.lock) lines.push(`lock until ${printTime(state.lock.untilMs, namer)}`);
  if (state.lock?.details) lines.push(`details ${fromRaw(state.lock.details)}`);
  if (state.lastDetails) lines.push(`last details ${fromRaw(state.lastDetails)}`);
  if (state.lastError !== undefined) lines.push(`last error ${state.lastError}`);
  for (const result of state.unread ?? []) lines.push(`unread ${printResult(result)}`);
  for (const select of state.selects) {
    const cases = select.cases.map((one) => printCase(one, namer)).join(" | ");
    const order = select.choice === "order" ? "order " : "";
    lines.push(`select ${select.id}  ${order}${cases === "" ? "nothing" : cases}${select.result ? "  resolved" : ""}`);
  }
  return lines.join("\n");
}

function printOwner({ state, untilMs, isUnread, isEarlier }: Owner): string {
  const name = [state, isUnread && "unread", isEarlier && "earlier"].filter(Boolean).join(":");
  return untilMs === undefined ? name : `(${name})`;
}

export function printChannel(chan: Chan, values: readonly string[], waiters: readonly string[]): string {
  const closed = chan.closed ? ` closed${chan.closed.value ? ` with ${fromRaw(chan.closed.value)}` : ""}` : "";
  const held = values.length > 0 ? ` values ${values.join(" ")}` : "";
  const owners = chan.owners ? ` of ${chan.owners.map(printOwner).join(" ")}` : "";
  return [`${chan.id} buffer ${chan.buffer}${held}${closed}${owners}`, ...waiters].join("\n");
}

export function printDelivery(delivery: StateDelivery, namer: Namer): string {
  const { state } = delivery;
  const until = state.lock ? ` until ${printTime(state.lock.untilMs, namer)}` : " WITHOUT LOCK";
  const lock = state.lock ? namer.lockName(state.lock.token) : "";
  return `${state.id} ${lock}${until} attempt ${state.attempt}`;
}

function printDetails(refusal: Refusal, namer: Namer): string {
  const words = Object.entries(refusal.details ?? {}).map(([key, value]) => {
    if (key === "reason") return String(value);
    if (key === "Life") return `life ${String(value)}`;
    if (key === "Version") return `version ${String(value)}`;
    if (key === "LockUntil") return `until ${printTime(Number(value), namer)}`;
    if (key === "Selects") return (value as readonly string[]).join(" ");
    return "";
  });
  if (refusal.result) words.push(`(${printResult(refusal.result)})`);
  return words.map((word) => (word === "" ? "" : ` ${word}`)).join("");
}

function printPut(put: PutResponse, now: State | undefined, namer: Namer): readonly string[] {
  const lines: string[] = [];
  const same = now?.status === put.status && now.version === put.version;
  if (!same) lines.push(`answer ${put.id} ${put.status} version ${put.version}`);
  if (put.lease) {
    const { token, untilMs, attempt } = put.lease;
    lines.push(`held ${namer.lockName(token)} until ${printTime(untilMs, namer)} attempt ${attempt}`);
  }
  for (const item of put.spawned ?? []) {
    lines.push("code" in item ? `spawned ${item.id} ${item.code}` : `spawned ${item.id} version ${item.version}`);
  }
  return lines;
}

/** @param look reads a state as it is after the entry */
function printResponse(
  response: EngineResponse,
  look: (id: string) => State | undefined,
  namer: Namer,
): readonly string[] {
  switch (response.kind) {
    case "group":
      throw new Error("transcripts have no groups");
    case "put":
      return printPut(response, look(response.id), namer);
    case "handOuts": {
      const put = response.put ? printPut(response.put, look(response.put.id), namer) : [];
      const handed = response.handOuts.map((delivery) => `handed ${printDelivery(delivery, namer)}`);
      return [...put, ...(handed.length === 0 ? ["handed nothing"] : handed)];
    }
    case "parked":
      return [...(response.put ? printPut(response.put, look(response.put.id), namer) : []), "parked"];
    case "result":
      return [`result ${printPlain(response.result)}`];
    case "lease":
      return [`lease ${namer.lockName(response.token)} until ${printTime(response.untilMs, namer)}`];
    case "state": {
      const now = look(response.id);
      const same = now?.status === response.status && now.version === response.version;
      return same ? [] : [`answer ${response.id} ${response.status} version ${response.version}`];
    }
    case "chan":
      return [];
    case "done":
      return [];
  }
}

export function printOutcome(
  outcome: Outcome,
  look: (id: string) => State | undefined,
  namer: Namer,
): readonly string[] {
  if (!outcome.ok) return [`refused ${outcome.code}${printDetails(outcome, namer)}`];
  const lines = printResponse(outcome.answer, look, namer);
  return outcome.repeated ? ["repeated", ...lines] : lines;
}

/** Deliveries and responses first, then every state and channel that changed, once, as it is now. */
export function printEffects(
  effects: readonly Effect[],
  look: (id: string) => State | undefined,
  namer: Namer,
): readonly string[] {
  const lines: string[] = [];
  const changed = new Set<string>();
  for (const effect of effects) {
    if (effect.kind === "granted") {
      const who = effect.demand.holders.map((ref) => namer.refName(ref)).join(" ");
      if (effect.deliveries.length === 0) lines.push(`granted ${who}  nothing`);
      for (const delivery of effect.deliveries) lines.push(`granted ${who}  ${printDelivery(delivery, namer)}`);
    } else if (effect.kind === "answered") {
      const who = effect.holders.map((ref) => namer.refName(ref)).join(" ");
      lines.push(`answered ${who}  ${printPlain(effect.result)}`);
    } else if (effect.kind === "withdrawn") {
      lines.push(`withdrawn ${effect.holders.map((ref) => namer.refName(ref)).join(" ")}`);
    } else if (effect.kind === "state") changed.add(effect.id);
  }
  for (const id of changed) {
    const state = look(id);
    lines.push(state ? printState(state, namer) : `${id} gone`);
  }
  for (const effect of effects) {
    if (effect.kind === "chan") lines.push(`${effect.id} ${effect.type.slice("chan.".length)}`);
  }
  return lines;
}
