/**
 * Debounce and batches: collects the events of a key in windows, and starts a run for each window.
 *
 * A key is a run that senders start and tell. The commit that ends a window starts its run. The key's run ends on `p.idle`,
 * so only with an empty inbox. Why that loses nothing: docs/decisions/040-start-and-tell.md.
 */
import type { ResultOut } from "../../protocol/http/responses.ts";
import { eventInbox } from "../../protocol/names.ts";
import { storedSignalOf } from "../../runs/format/run.ts";
import type { StartAndTellOptions } from "../client.ts";
import type { WorkflowCalls } from "../client/runs/workflows.ts";
import type { LoopContext, LoopDone, RunContext } from "../workflow/context.ts";
import { define, type Definition } from "../workflow/definition.ts";
import type { OwnContext } from "../workflow/replay/instance.ts";
import type { Case } from "../values/cases.ts";
import { durationMs, isLimit, type Duration } from "../values/duration.ts";
import { SlctError } from "../values/errors.ts";
import { isKeptReference } from "../values/stored/json.ts";
import { checkOptions, kind, required, timeLimit, type KindsOf } from "../values/options.ts";
import type { DefinitionRef } from "../values/reference.ts";
import { failIfUnstarted, isSameTarget, restoredTarget, startRun, storedTarget } from "./window-runs.ts";
import type { Sender, StoredTarget, Target } from "./window-runs.ts";

/** When the window of a {@link debounce} ends. */
export interface DebounceOptions {
  /** The window ends after this time without an event. */
  readonly quiet: Duration;
  /** The window ends this long after its first event, even if events keep coming. Default: no limit. */
  readonly maxWait?: Duration;
}

/** When the window of a {@link batch} ends: at the first of these limits. */
export interface BatchOptions {
  /** The window ends with this many events: 1 to 10,000. */
  readonly maxSize: number;
  /** The window ends this long after its first event. */
  readonly maxWait: Duration;
  /**
   * The window ends after this time without an event. With it, a batch is a debounce that keeps all events. Default: no
   * limit.
   */
  readonly quiet?: Duration;
  /**
   * The window ends before its events exceed this size as JSON, or 20,000 JSON values. A larger event gets a window of
   * its own. Default 256 KiB, at most 1 MiB.
   */
  readonly maxBytes?: number;
}

/** The `headers` of the last event of a window go to its run. */
export type AddOptions = Pick<StartAndTellOptions, "requestId" | "headers" | "callback" | "signal">;

/** Made by {@link debounce} or {@link batch}. A worker needs it among its `workflows`. */
export interface Windows<Event> extends Definition<null, void> {
  /**
   * Stores an event for the window of `key`. It waits for no worker.
   * @throws SlctError `too_many` if 10,000 events of this key wait for a worker; `too_large`
   * @see docs/sdk/limits.md#debounce-and-batches
   */
  add(client: Pick<WorkflowCalls, "startAndTell">, key: string, event: Event, options?: AddOptions): Promise<void>;
}

/**
 * The limits of a window. The window stores them, because a replay under the limits of a later deployment would not fit
 * its journal.
 */
interface Rule {
  readonly quietMs: number | null;
  readonly waitMs: number | null;
  /** Null for a debounce, which keeps only its last event. */
  readonly most: { readonly events: number; readonly bytes: number } | null;
  /** Without this field, the window starts the target of its last worker. */
  readonly target?: StoredTarget | undefined;
}

type BatchRule = Rule & { readonly most: object };

/** What this worker has for new windows. */
interface Code {
  readonly rule: Rule;
  readonly target: Target;
}

interface Arrival extends Sender {
  readonly value: unknown;
  /** The time of the log at which the key's run has received the event. */
  readonly atMs: number;
}

/**
 * The carry of the loop. Further events of a batch are in the journal, so that each is written once. Repairs recognize
 * the run of a key by its `rule` (runs/requests/repairs/library-runs.ts).
 */
interface Window {
  readonly rule: Rule;
  readonly held?: Arrival;
  /** The time of the log of the window's first event, if that is not `held`. */
  readonly sinceMs?: number;
}

interface WithCodecRule {
  readonly requireCodec?: boolean;
}

interface Size {
  readonly bytes: number;
  readonly values: number;
}

const sizeMax = 10_000;
const bytesDefault = 256 * 1024;
const bytesMax = 1024 * 1024;
/**
 * A batch has at most this many JSON values. The service accepts 50,000 in a request, and a run may store its input and
 * a copy together.
 */
const valuesMax = 20_000;
/**
 * The key's run stores an event with at most this many levels. The service accepts 64 in a request, and the carry of a
 * loop needs the others.
 */
const levelsMax = 54;
/**
 * The key's run stores an event with at most this many JSON values, because it needs the rest of a request for itself.
 */
const eventValuesMax = 49_500;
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
 * Starts `target`, a workflow or an activity, with the last event of a key, when no further event has come for some
 * time.
 * ```ts
 * const edits = debounce("edits", reindex, { quiet: "5s", maxWait: "1m" });
 * worker({ workflows: [edits, reindex], client });
 * await edits.add(client, "doc-17", { id: "doc-17", text });
 * ```
 * @throws SlctError `bad_request` for wrong options; `bad_id` unless `name` is a valid name for a workflow
 */
export function debounce<Event>(
  name: string,
  target: DefinitionRef<Event, unknown>,
  options: DebounceOptions,
): Windows<Event> {
  checkOptions(`debounce ${name}`, options ?? {}, debounceKinds);
  return windows<Event>(name, target, { ...timesOf(options), most: null });
}

/**
 * Collects the events of each key, and starts `target`, a workflow or an activity, with their list.
 * ```ts
 * const rows = batch("rows", insert, { maxSize: 100, maxWait: "5s" });
 * worker({ workflows: [rows, insert], client });
 * await rows.add(client, "acme", row);
 * ```
 * @throws SlctError `bad_request` for wrong options; `bad_id` unless `name` is a valid name for a workflow
 */
export function batch<Event>(
  name: string,
  target: DefinitionRef<Event[], unknown>,
  options: BatchOptions,
): Windows<Event> {
  checkOptions(`batch ${name}`, options ?? {}, batchKinds);
  const { maxSize: events, maxBytes: bytes = bytesDefault } = options;
  return windows<Event>(name, target, { ...timesOf(options), most: { events, bytes } });
}

function timesOf({ quiet, maxWait }: Partial<DebounceOptions>): Omit<Rule, "most"> {
  const msOf = (time: Duration | undefined) => (isLimit(time) ? durationMs(time) : null);
  return { quietMs: msOf(quiet), waitMs: msOf(maxWait) };
}

function windows<Event>(name: string, target: Target, limits: Rule): Windows<Event> {
  if (target.name === name) throw new SlctError("bad_request", `${name}: the windows and their target need two names`);
  const rule = { ...limits, target: storedTarget(target) };
  const run = (p: RunContext, input: unknown) => {
    failIfUnstarted(input);
    // A cancellation would drop events. The run ends by itself after its window.
    return p.scope((p) => p.loop<Window>({ rule }, (window, p) => collect(p, window, { rule, target })), {
      cancel: "ignore",
    });
  };
  const { options, requireCodec = options?.requireCodec } = target as Target &
    WithCodecRule & { readonly options?: WithCodecRule };
  const own = define<null, void>(name, { version: 1, keep: "result", requireCodec }, run);
  const definition = { ...own, hasNoSteps: true as const };
  return {
    ...definition,
    passesValues: true,
    add: async (client, key, event, options) => {
      if (typeof key !== "string") throw new SlctError("bad_request", `${name}.add: the key must be a text`);
      await client.startAndTell(definition, null, eventInbox, event, { ...options, id: key, ifEnded: "restart" });
    },
  };
}

/** Collects one window, or one more event of a debounce. */
async function collect(p: LoopContext, window: Window, code: Code): Promise<Window | LoopDone<void>> {
  const { rule, held, sinceMs } = window;
  const first = held ?? arrivalOf(p, await p.select({ event: eventCase(p), idle: p.idle(0) }));
  if (first === undefined) return p.done();
  if (held === undefined && needsNewWindow(p, rule, code, [first, first])) return open(p, code, first);
  if (rule.most !== null) return collectBatch(p, { ...rule, most: rule.most }, code, first);
  const firstMs = sinceMs ?? first.atMs;
  const later = await nextEvent(p, rule, firstMs, first.atMs);
  if (later === undefined || code.rule.most !== null) end(p, rule, code, [first]);
  else if (!isUnstorable(p, later))
    return { rule: { ...rule, target: code.rule.target }, held: later, sinceMs: firstMs };
  return open(p, code, later);
}

async function collectBatch(p: RunContext, rule: BatchRule, code: Code, first: Arrival): Promise<Window> {
  const { most } = rule;
  const events = [first];
  const fits = ({ bytes, values }: Size) => bytes <= most.bytes && values <= valuesMax;
  let size = sizeWith(first.value);
  let later: Arrival | undefined;
  let last = first;
  while (events.length < most.events && fits(size)) {
    later = await nextEvent(p, rule, first.atMs, last.atMs);
    if (later === undefined) break;
    size = sizeWith(later.value, size);
    if (!fits(size) || needsNewWindow(p, rule, code, [last, later])) break;
    events.push(later);
    last = later;
    later = undefined;
  }
  // An event that is too large for any window may fill a request, so it shares no commit with this window.
  const isHuge = later !== undefined && !fits(sizeWith(later.value));
  if (isHuge) await p.sleep(0);
  end(p, rule, code, events);
  if (isHuge) await p.sleep(0);
  return open(p, code, later);
}

/** Whether the event that has just come cannot join a window with this rule, although the window has room. */
function needsNewWindow(p: RunContext, rule: Rule, code: Code, [last, event]: readonly [Arrival, Arrival]): boolean {
  // An event that opens a new window leaves the journal at once. So if this turn is stored, another worker has let
  // the event join, perhaps with other code.
  if ((p as OwnContext).instance.isTurnStored) return false;
  // A schema converts a whole list, or nothing of it.
  const isOtherForm = code.target.accepts !== undefined && last.isExternal !== event.isExternal;
  const isOtherKind = (rule.most === null) !== (code.rule.most === null);
  return isOtherForm || isOtherKind || earlierTarget(rule, code) !== undefined || isUnstorable(p, event);
}

/** The next window, with its first event if that has come. */
function open(p: RunContext, code: Code, event: Arrival | undefined): Window {
  const { rule } = code;
  if (event && !isUnstorable(p, event)) return { rule, held: event };
  if (event) end(p, rule, code, [event]);
  return { rule };
}

/**
 * Starts the run of a window. If a deployment has changed a debounce into a batch or the reverse, the target gets the
 * form of input that it takes now.
 */
function end(p: RunContext, rule: Rule, code: Code, events: readonly Arrival[]): void {
  const earlier = earlierTarget(rule, code);
  const target = earlier ?? code.target;
  const values = events.map(({ value }) => value);
  if ((earlier ? rule : code.rule).most === null) for (const event of events) startRun(p, target, event.value, event);
  else {
    const { headers } = events.at(-1) as Arrival;
    startRun(p, target, values, { headers, ...(events.every(({ isExternal }) => isExternal) && { isExternal: true }) });
  }
}

/** The target of a window, if this worker has another one. */
function earlierTarget({ target }: Rule, { rule }: Code): Target | undefined {
  return target && !(rule.target && isSameTarget(target, rule.target)) ? restoredTarget(target) : undefined;
}

/** The key's run could not store such an event, so it gets a window that ends at once. */
function isUnstorable(p: RunContext, { value }: Arrival): boolean {
  const exceeds = (one: unknown, levels: number): boolean =>
    typeof one === "object" &&
    one !== null &&
    (levels === 0 || Object.values(one).some((inner) => exceeds(inner, levels - 1)));
  if ((p as OwnContext).instance.settings.isEncoded) return false;
  return exceeds(value, levelsMax) || sizeWith(value).values > eventValuesMax;
}

/** Undefined if the time of the window is over. */
async function nextEvent(p: RunContext, { quietMs, waitMs, most }: Rule, firstMs: number, lastMs: number) {
  const event = eventCase(p);
  const late = waitMs === null ? {} : { late: p.at(firstMs + waitMs) };
  const quiet = quietMs === null ? {} : { quiet: p.at(lastMs + quietMs) };
  // In a batch, waiting events win over the timers, because its size ends it. In a debounce, `maxWait` wins, because
  // nothing else ends a debounce that is never quiet.
  const cases = most === null ? { ...late, event, ...quiet } : { event, ...late, ...quiet };
  return arrivalOf(p, await p.select(cases, { choice: "order" }));
}

/** Like `p.inbox`, but the result also says whether the event came from outside. */
function eventCase(p: RunContext): Case<unknown> {
  const { body, label, read } = p.inbox(eventInbox);
  const isExternal = ({ Data }: ResultOut) => storedSignalOf(Data).raw === "outside";
  return { body, label, read: (result) => Object.assign(read(result), { isExternal: isExternal(result) }) };
}

function arrivalOf(p: RunContext, selected: { readonly tag: string }): Arrival | undefined {
  if (selected.tag !== "event") return undefined;
  const { value, headers, isExternal } = selected as unknown as Arrival;
  return { value, headers, atMs: p.now(), ...(isExternal && { isExternal }) };
}

function sizeWith(event: unknown, { bytes, values }: Size = { bytes: 0, values: 0 }): Size {
  if (isKeptReference(event)) return { bytes: bytes + event.bytes, values };
  const text = JSON.stringify(event, (_, value: unknown) => {
    values++;
    return value;
  });
  return { bytes: bytes + encoder.encode(text).length, values };
}
