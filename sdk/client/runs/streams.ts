/**
 * Reads what the steps of a run publish. The values are stored in batches, and each batch is the value of a closed
 * channel.
 */
import { runPath } from "../../../protocol/http/paths.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { partOf, resultChannel } from "../../../protocol/frozen/names.ts";
import { streamChannel } from "../../../protocol/names.ts";
import { batchMax, type Batch } from "../../../runs/format/run.ts";
import { isSameRun, offsetAfterGap, replacedText, runMark } from "../../../runs/format/values/streams.ts";
import { valuesIn } from "../../../runs/stored.ts";
import type { Provenance, StreamOut, StreamValueOut } from "../../../runs/format/values/streams.ts";
import { passing } from "../../values/stored/json.ts";
import { receiving, recv } from "../../values/cases.ts";
import { validateStored } from "../../values/channel.ts";
import { decode } from "../../values/codecs/codec.ts";
import { decodeValues } from "../../values/codecs/encoded-values.ts";
import { ignoring, SlctError } from "../../values/errors.ts";
import { topicName, type Topic } from "../../values/topics.ts";
import type { Access } from "./access.ts";
import type { CallOptions } from "../http/request.ts";

/** A value of a stream. The values of earlier attempts stay in the stream: {@link supersedes} tells which are void. */
export interface Published<T> extends Provenance {
  /** The position of the value in its stream, from 0. */
  readonly offset: number;
  readonly value: T;
  /** The name of the step that has published the value. */
  readonly stepName: string;
  /** This mark tells the run from other runs that had or will have its ID. */
  readonly run: string;
}

/** Options of `client.subscribe`. */
export interface SubscribeOptions extends CallOptions {
  /** The offset of the first value. Default 0. */
  readonly from?: number;
  /**
   * The field `run` of the values that you have read. If another run has the ID by now, the call throws `not_found`.
   */
  readonly run?: string | undefined;
  /** With false, the iteration ends after the values that are stored now. Default true. */
  readonly follow?: boolean;
}

interface Question {
  readonly id: string;
  readonly name: string;
  readonly from: number;
  readonly run: string | undefined;
  readonly waitMs: number;
  readonly options: CallOptions;
}

/** The wait of one request. */
const silenceMs = 40_000;

export function streamCalls(access: Access) {
  return {
    /**
     * Yields each value of a stream once, in order. It ends when the run has ended and all values are read.
     * @throws SlctError `not_found`, even if the run is deleted or replaced while you read, or a restore removes values that you got
     * @see docs/sdk/streams.md#read
     */
    async *subscribe<T = Json>(
      id: string,
      name: Topic<never, T>,
      given: SubscribeOptions = {},
    ): AsyncGenerator<Published<T>> {
      const { from = 0, run: expected, follow = true, ...options } = given;
      if (!Number.isSafeInteger(from) || from < 0) throw new RangeError(`not an offset: ${from}`);
      const question = { id, name: topicName(name), from, run: expected, waitMs: follow ? silenceMs : 0, options };
      for await (const one of valuesFrom(access, question)) {
        const { Offset: offset, Attempt: attempt, Step: step, StepName: stepName, Run: run, Voids: voids } = one;
        if (offset < from) continue;
        options.signal?.throwIfAborted();
        const value = await validateStored(name, { value: await decodeValues(access.codecs, one.Value) });
        yield { offset, value, attempt, step, stepName, run, ...(voids && { voids }) };
      }
    },
  };
}

/** The offset of the next value of a stream that has at least `from` values. */
export async function streamLength(
  calls: ReturnType<typeof streamCalls>,
  id: string,
  name: string,
  options: CallOptions & { readonly from: number },
): Promise<number> {
  let length = options.from;
  for await (const { offset } of calls.subscribe(id, name, { ...options, follow: false })) length = offset + 1;
  return length;
}

/**
 * The values may begin before `from`, because only a node can begin within a batch, and only if the batch is not
 * encoded.
 */
async function* valuesFrom(access: Access, first: Question): AsyncGenerator<StreamValueOut> {
  // No URL can have these names as a part of its path.
  const hasRoute = first.name !== "." && first.name !== "..";
  let question =
    hasRoute && access.codecs.length === 0 ? first : { ...first, from: first.from - (first.from % batchMax) };
  for (let seen = 0; ;) {
    const page = await (hasRoute ? readPage : receiveBatch)(access, question);
    // After a restore, the node accepts the earlier mark only as far as the backup reaches.
    const run = question.run !== undefined && isSameRun(question.run, page.Run) ? question.run : page.Run;
    const values = [...page.Values];
    for (const { Offset, Encoded } of page.Batches ?? [])
      values.push(...valuesIn((await decode(access.codecs, { ...Encoded })) as unknown as Batch, Offset, run));
    for (const value of values) if (value.Offset >= seen) yield { ...value, Run: run };
    if (page.Ended || (!page.More && question.waitMs === 0)) return;
    const next = Math.max(page.Next, (values.at(-1)?.Offset ?? -1) + 1);
    seen = Math.max(seen, next);
    question = { ...question, from: next, run };
  }
}

function readPage({ requester }: Access, { id, name, from, run, waitMs, options }: Question): Promise<StreamOut> {
  const path = runPath(id, `/stream/${encodeURIComponent(partOf(name))}`);
  return requester.call("GET", path, options, { query: { from, run }, waitMs: waitMs || undefined });
}

/**
 * Reads one batch of a stream that the route cannot name, by receiving from its channel. A closed channel gives its
 * value to every receiver, but each receive is a write.
 */
async function receiveBatch({ calls, codecs }: Access, question: Question): Promise<StreamOut> {
  const { id, name, from, waitMs, options } = question;
  const runNow = async (expected: string | undefined) => {
    const Run = runMark((await calls.getState(id, { ...options, journal: false })).CreatedAt);
    if (expected === undefined || isSameRun(expected, Run)) return Run;
    throw new SlctError("not_found", replacedText(id), { status: 404, details: { Run } });
  };
  const expected = question.run ?? (await runNow(undefined));
  const at = (offset: number) => receiving<Json, Json>(streamChannel(id, name, offset), {}, passing);
  const cases = { batch: at(from), afterGap: at(offsetAfterGap(from)), ended: recv(resultChannel(id)) };
  const next = (wait: number) =>
    calls.select(cases, { ...options, choice: "order", wait }).catch(ignoring("not_ready"));
  let found = await next(waitMs);
  // A close wakes many readers in several steps, so a later close can overtake that of the batch.
  if (found && found.tag !== "batch") found = await next(0);
  const Run = await runNow(expected);
  if (found === undefined || found.tag === "ended")
    return { Run, Values: [], Next: from, More: false, Ended: found !== undefined };
  const first = found.tag === "batch" ? from : offsetAfterGap(from);
  const Values = valuesIn(((await decode(codecs, found.value)) ?? []) as unknown as Batch, first, Run);
  return { Run, Values, Next: first + Values.length, More: true, Ended: false };
}
