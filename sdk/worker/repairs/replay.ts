/**
 * Executes the code of one run with its journal, without effects. That shows where the run is, or where the code no
 * longer fits the journal.
 *
 * It needs only the state as `client.getState` reads it. No step runs, and no request is sent.
 */
import { present } from "../../../protocol/frozen/present.ts";
import { brokenBy, entryOf, outcomeOf } from "../../interpreter/for-worker.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { Client } from "../../client.ts";
import { accessOf, codecsOf, storesOf } from "../../client/runs/access.ts";
import { heldCodecs } from "../../client/clock.ts";
import { type Codec, type Codecs } from "../../values/codecs/codec.ts";
import { read, readResults, type Coding } from "../../values/codecs/coding.ts";
import { isSlctError, SlctError } from "../../values/errors.ts";
import { isRunData } from "../../../runs/format/format.ts";
import type { WrittenError } from "../../../runs/format/run.ts";
import type { WholeState } from "../../client/states/states.ts";
import { runOf, type Completion, type JournalEntry, type RunningData } from "../../../runs/format/run.ts";
import { Runner } from "../../workflow/replay/runner.ts";
import type { Interceptor } from "../../workflow/interceptor.ts";
import { RunLog } from "../../workflow/log.ts";
import { withJournal } from "../../values/stored/stored.ts";
import { Registry, type Runnable } from "../registry.ts";
import { originOf } from "../delivery/opening.ts";

/** Options of a replay. */
export interface ReplayOptions {
  /** The codec of the workers. Default: plain JSON. */
  readonly codec?: Codec | Codecs;
  /** Reads the large values and the chat history of the run, if it has any. */
  readonly client?: Client;
  /** How long the code may await a promise that is not from `p`, in ms. Default 2,000. */
  readonly foreignMs?: number;
  /** The interceptors of the workers, if they use `p` or change results. */
  readonly interceptors?: readonly Interceptor[];
}

/** An operation that the code asked for. */
export interface Traced {
  /** The position of the operation in the code: `3`, `3.2` in a branch, `4@17.1` in iteration 17 of a loop. */
  readonly op: string;
  readonly is: string;
  /** The line of the code, such as `order.ts:41`. */
  readonly place: string;
  /** The entry of the operation in the journal. Undefined while the operation is open. */
  readonly entry?: JournalEntry;
  /** For a step that will be tried again: the attempts so far, and the last error. */
  readonly retried?: { readonly attempts: number; readonly error: WrittenError };
}

/** The operation at which the code no longer fits the journal. */
export interface Mismatch {
  readonly op: string;
  readonly recorded: string;
  /** What the code asks for instead. Undefined if it does not ask for anything there. */
  readonly asked?: string;
  readonly place: string;
}

/** Result of a replay. */
export interface Replayed {
  /** Each operation that the code has asked for, with its result and its line. The last ones are open. */
  readonly trace: readonly Traced[];
  /** `p.vars` at the end of the replay. */
  readonly vars: { readonly [name: string]: Json };
  /**
   * The warnings of a worker, and recorded uses that a worker refuses in new work, such as `fetch` outside of a step.
   */
  readonly warnings: readonly string[];
  /** How the run ends, if the stored results take the code to its end. */
  readonly outcome?: Completion;
  /** Where the code does not fit the journal, with both sides. */
  readonly mismatch?: Mismatch;
  /** Why the replay stopped early: `bug`, `journal_mismatch` or `not_durable`. */
  readonly error?: SlctError;
}

/**
 * Executes a workflow with the journal of a saved run. It executes no step, and stores nothing. Give it any version of
 * the workflow, or a list, of which it takes the version of the run.
 * ```ts
 * const { mismatch, trace } = await replay(order, JSON.parse(await readFile("order-17.json", "utf8")));
 * ```
 * @throws SlctError `bad_request` if the run belongs to another workflow, or has ended without keeping its journal
 */
export async function replay(
  workflow: Runnable | readonly Runnable[],
  state: WholeState,
  { codec, client, foreignMs = 2000, interceptors = [] }: ReplayOptions = {},
): Promise<Replayed> {
  const workflows = Array.isArray(workflow) ? (workflow as readonly Runnable[]) : [workflow as Runnable];
  const codecs = heldCodecs(codecsOf({ codec, client }), accessOf(client)?.clock);
  const coding = { codecs, ...storesOf(client) };
  const stored = await runningData(state, coding);
  const found = choose(workflows, stored);
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const runner = await Runner.open({
    ...originOf(state, found),
    isEncoded: codecs.length > 0,
    isGuarded: true,
    onUnchecked: warn,
    warn,
    log: new RunLog(() => undefined),
    nowMs: () => 0,
    foreignMs,
    interceptors,
    isTraced: true,
  });
  const results = await readResults(coding, state.Results);
  await runner.deliver(results);
  const { run, trace: asked } = runner.instance;
  const error = brokenBy(run);
  const outcome = outcomeOf(run);
  const given = new Map(found.data.journal.map((entry) => [entry.op, entry]));
  for (const result of results) {
    const is = asked.find(({ op }) => op === result.Select)?.is;
    if (is !== undefined && !given.has(result.Select)) given.set(result.Select, entryOf(result, is));
  }
  return present({
    trace: asked.map((one) => traced(one, given, found.data)),
    vars: run.vars,
    warnings,
    outcome,
    error,
    mismatch: error?.code === "journal_mismatch" ? mismatchOf(error) : undefined,
  });
}

async function runningData(state: WholeState, coding: Coding): Promise<RunningData> {
  const found = (await read(coding, state.Data)) as unknown;
  if (!isRunData(found)) throw new SlctError("bad_request", `state ${state.ID} is not that of a run`);
  const data = runOf(found);
  if (data === undefined) {
    throw new SlctError("bad_request", `run ${state.ID} has ended: its result is kept, its journal is not`);
  }
  const { JournalLength = 0, Journal = [] } = state;
  if (Journal.length >= JournalLength) return withJournal(data, coding, Journal);
  const message = `the journal of ${state.ID} is missing: read the state with client.getState, or add the Entries of`;
  throw new SlctError("bad_request", `${message} GET /state/{id}/journal as Journal`);
}

function choose(workflows: readonly Runnable[], data: RunningData) {
  try {
    return new Registry(workflows).find(data);
  } catch (error) {
    const [last] = workflows.filter(({ name }) => name === data.process).slice(-1);
    if (last === undefined || !isSlctError(error, "unknown_process")) {
      throw new SlctError("bad_request", `the state is that of a run of ${data.process}`, { cause: error });
    }
    return new Registry([{ ...last, version: data.version }]).find(data);
  }
}

function traced(one: Traced, given: ReadonlyMap<string, JournalEntry>, { retries }: RunningData): Traced {
  const entry = given.get(one.op);
  const retry = retries?.[one.op];
  return {
    ...one,
    ...(entry && { entry }),
    ...(retry && { retried: { attempts: retry.attempts, error: retry.error } }),
  };
}

function mismatchOf({ details }: SlctError): Mismatch {
  const { Op, Recorded, Asked, Place } = details as { readonly [name: string]: string | undefined };
  return {
    op: Op ?? "",
    recorded: Recorded ?? "",
    place: Place ?? "",
    ...(Asked !== undefined && { asked: Asked }),
  };
}
