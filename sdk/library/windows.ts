/**
 * Debounce and batches: collects the events of a key in windows, and starts a run for each window.
 *
 * A key is a run that senders start and tell. The commit that ends a window starts its run. The key's run ends on `p.idle`,
 * so only with an empty inbox. Why that loses nothing: docs/decisions/040-start-and-tell.md.
 */
import { partOf } from "../../protocol/names.js";
import type { ProcessHeaders } from "../../protocol/run.js";
import type { Client, StartAndTellOptions } from "../client.js";
import type { LoopContext, LoopDone, ProcessContext } from "../process/context.js";
import { process, type ProcessDefinition } from "../process/definition.js";
import type { OwnContext } from "../process/instance.js";
import { durationMs, isLimit, type Duration } from "../values/duration.js";
import { SlctError } from "../values/errors.js";
import { kind, problemsOf, required, timeLimit, type Kinds, type KindsOf } from "../values/options.js";
import type { ProcessRef } from "../values/reference.js";

/** When the window of a {@link debounce} ends. */
export interface DebounceOptions {
  /** The time without a new event. */
  readonly quiet: Duration;
  /** The time since its first event, although events keep coming. Default: no limit. */
  readonly maxWait?: Duration;
}

/** When the window of a {@link batch} ends: at the first of these limits. */
export interface BatchOptions {
  /** The number of its events, at most 10,000. */
  readonly maxSize: number;
  /** The time since its first event. */
  readonly maxWait: Duration;
  /** The time without a new event. With it, a batch is a debounce that keeps all events. Default: no limit. */
  readonly quiet?: Duration;
  /** The size of its events as JSON: default 256 KiB, at most 1 MiB. A larger event gets a window of its own. */
  readonly maxBytes?: number;
}

/** The `headers` of the last event of a window go to its run. */
export type AddOptions = Pick<StartAndTellOptions, "requestId" | "headers" | "callback" | "signal">;

/** Made by {@link debounce} or {@link batch}. A worker needs it among its `processes`. */
export interface Windows<Event> extends ProcessDefinition<null, void> {
  /**
   * Stores an event for the window of `key`. It waits for no worker.
   * @throws SlctError `too_many` if 10,000 events of this key wait for a worker
   */
  add(client: Pick<Client, "startAndTell">, key: string, event: Event, options?: AddOptions): Promise<void>;
}

/** The limits of a window. It keeps them, because a replay under those of a later deployment would not fit its journal. */
interface Rule {
  readonly quietMs: number | null;
  readonly waitMs: number | null;
  /** Null: it keeps only its last event. */
  readonly most: { readonly events: number; readonly bytes: number } | null;
}

interface Arrival {
  readonly value: unknown;
  readonly headers: ProcessHeaders;
  /** Log time at which the key's run has received it. */
  readonly atMs: number;
}

/** The carry of the loop. Further events of a batch are in the journal, so that each is written once. */
interface Window {
  readonly rule: Rule;
  readonly held?: Arrival;
  /** Log time of its first event, if that is not `held`. */
  readonly sinceMs?: number;
}

interface Size {
  readonly bytes: number;
  readonly values: number;
}

const inbox = "event";
const sizeMax = 10_000;
const bytesDefault = 256 * 1024;
const bytesMax = 1024 * 1024;
/** JSON values of a batch. The service takes 50,000 in a request, and a run may store its input and a copy together. */
const valuesMax = 20_000;
const encoder = new TextEncoder();

const upTo = (max: number) =>
  kind(`a whole number from 1 to ${max}`, (one) => Number.isInteger(one) && Number(one) >= 1 && Number(one) <= max);
const finiteTime = required({ ...timeLimit, fits: (one) => one !== Infinity && timeLimit.fits(one) });
const debounceKinds: KindsOf<DebounceOptions> = { quiet: finiteTime, maxWait: timeLimit };
const batchKinds: KindsOf<BatchOptions> = {
  maxSize: required(upTo(sizeMax)),
  maxWait: finiteTime,
  quiet: timeLimit,
  maxBytes: upTo(bytesMax),
};

/**
 * Starts `target`, a workflow or an activity, with the last event of a key when no further one has come for a while.
 * ```ts
 * const edits = debounce("edits", reindex, { quiet: "5s", maxWait: "1m" });
 * worker({ processes: [edits, reindex], client });
 * await edits.add(client, "doc-17", { id: "doc-17", text });
 * ```
 * @throws SlctError `bad_request` for wrong options; `bad_id` unless `name` is fit for a process
 */
export function debounce<Event>(
  name: string,
  target: ProcessRef<Event, unknown>,
  options: DebounceOptions,
): Windows<Event> {
  check(`debounce ${name}`, options, debounceKinds);
  return windows(name, target, { ...timesOf(options), most: null });
}

/**
 * Starts `target`, a workflow or an activity, with a list of the events of a key, in their order.
 * ```ts
 * const rows = batch("rows", insert, { maxSize: 100, maxWait: "5s" });
 * worker({ processes: [rows, insert], client });
 * await rows.add(client, "acme", row);
 * ```
 * @throws SlctError `bad_request` for wrong options; `bad_id` unless `name` is fit for a process
 */
export function batch<Event>(
  name: string,
  target: ProcessRef<Event[], unknown>,
  options: BatchOptions,
): Windows<Event> {
  check(`batch ${name}`, options, batchKinds);
  const { maxSize: events, maxBytes: bytes = bytesDefault } = options;
  return windows(name, target, { ...timesOf(options), most: { events, bytes } });
}

function check(where: string, options: unknown, kinds: Kinds): void {
  const problems = problemsOf(options ?? {}, kinds).map(({ text }) => text);
  if (problems.length > 0) throw new SlctError("bad_request", `${where}: ${problems.join("; ")}`);
}

function timesOf({ quiet, maxWait }: Partial<DebounceOptions>): Omit<Rule, "most"> {
  const msOf = (time: Duration | undefined) => (isLimit(time) ? durationMs(time) : null);
  return { quietMs: msOf(quiet), waitMs: msOf(maxWait) };
}

function windows<Event>(name: string, target: ProcessRef<never, unknown>, rule: Rule): Windows<Event> {
  if (target.name === name) throw new SlctError("bad_request", `${name}: the windows and their target need two names`);
  // A cancellation would drop events. The run ends by itself after its window.
  const run = (p: ProcessContext) =>
    p.scope((p) => p.loop<Window>({ rule }, (window, p) => collect(p, window, target, rule)), { cancel: "ignore" });
  const definition = process<null, void>(name, { version: 1, keep: "result" }, run);
  return {
    ...definition,
    add: async (client, key, event, options) => {
      if (typeof key !== "string") throw new SlctError("bad_request", `${name}.add: the key must be a text`);
      await client.startAndTell(definition, null, inbox, event, { ...options, id: key, ifEnded: "restart" });
    },
  };
}

/** Collects one window, or one more event of a debounce. @param next the rule for the window after it */
async function collect(
  p: LoopContext,
  { rule, held, sinceMs }: Window,
  target: ProcessRef<never, unknown>,
  next: Rule,
): Promise<Window | LoopDone<void>> {
  let last = held ?? arrivalOf(p, await p.select({ event: p.inbox(inbox), idle: p.idle(0) }));
  if (last === undefined) return p.done();
  const { most } = rule;
  const firstMs = sinceMs ?? last.atMs;
  if (most === null) {
    const later = await nextEvent(p, rule, firstMs, last.atMs);
    if (later) return { rule, held: later, sinceMs: firstMs };
    begin(p, target, last.value, last.headers);
    return { rule: next };
  }
  const events = [last.value];
  const fits = ({ bytes, values }: Size) => bytes <= most.bytes && values <= valuesMax;
  let size = sizeWith(last.value);
  let later: Arrival | undefined;
  while (events.length < most.events && fits(size)) {
    later = await nextEvent(p, rule, firstMs, last.atMs);
    if (later === undefined) break;
    size = sizeWith(later.value, size);
    if (!fits(size)) break;
    events.push(later.value);
    [last, later] = [later, undefined];
  }
  // An event that is too large for any window may fill a request, so it shares no commit with this window.
  const isHuge = later !== undefined && !fits(sizeWith(later.value));
  if (isHuge) await p.sleep(0);
  begin(p, target, events, last.headers);
  if (isHuge) await p.sleep(0);
  // An event that did not fit opens the next window.
  return { rule: next, ...(later && { held: later }) };
}

/** Undefined if the time of the window is over. */
async function nextEvent(p: ProcessContext, { quietMs, waitMs, most }: Rule, firstMs: number, lastMs: number) {
  const event = p.inbox(inbox);
  const late = waitMs === null ? {} : { late: p.at(firstMs + waitMs) };
  const quiet = quietMs === null ? {} : { quiet: p.at(lastMs + quietMs) };
  // Events that wait fill a batch, whose size ends it. Only its time ends a debounce that is never quiet.
  const cases = most === null ? { ...late, event, ...quiet } : { event, ...late, ...quiet };
  return arrivalOf(p, await p.select(cases, { choice: "order" }));
}

function arrivalOf(p: ProcessContext, selected: { readonly tag: string }): Arrival | undefined {
  if (selected.tag !== "event") return undefined;
  const { value, headers } = selected as unknown as Arrival;
  return { value, headers, atMs: p.now() };
}

function sizeWith(event: unknown, { bytes, values }: Size = { bytes: 0, values: 0 }): Size {
  const text = JSON.stringify(event, (_, value: unknown) => (values++, value));
  return { bytes: bytes + encoder.encode(text).length, values };
}

/** Starts the run of a window. Its ID begins with the key, so that lists find it. */
function begin(p: ProcessContext, target: ProcessRef<never, unknown>, input: unknown, headers: ProcessHeaders): void {
  const { instance } = p as OwnContext;
  // Those of the sender who has started the key's run must not reach later windows.
  instance.setHeaders(headers);
  const { id } = p.spawn(target, input as never, { id: `${partOf(p.info.key)}/${p.uuid()}` });
  // The scope would remember it, to cancel it after an error.
  instance.release(id);
}
