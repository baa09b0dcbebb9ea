/**
 * Limits that programs create themselves, and the takes of a client.
 *
 * Only a state can hold a permit, so a select with a take creates a state and keeps the lease on it. If the program
 * dies, the lease expires and the state is paused. That revokes the permit, because it came after the delivery and no
 * commit has confirmed it.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ResultOut, StateOut } from "../../../protocol/http/responses.ts";
import { parseBound } from "../../../protocol/limits.ts";
import type { BoundBody, CaseBody, LimitBody } from "../../../protocol/http/requests.ts";
import { readSelected, type Cases, type ComputedCases, type Selected } from "../../values/cases.ts";
import { selectComputed } from "../../values/computed-cases.ts";
import { durationMs, limitMs, type Duration } from "../../values/duration.ts";
import { ignoring, SlctError } from "../../values/errors.ts";
import { selectOf, type Place } from "../../values/take.ts";
import type { Codecs } from "../../values/codecs/codec.ts";
import { decodeResult, encodeCases } from "./channel-values.ts";
import type { ChannelCalls, SelectOptions } from "./channels.ts";
import type { Clock } from "../clock.ts";
import { randomHex, type CallOptions } from "../http/request.ts";
import type { StateCalls } from "./states.ts";

/** Options of `client.putLimit`. */
export interface PutLimitOptions extends CallOptions {
  /** Up to 100 keys with a value of their own. They replace the earlier ones. */
  readonly keys?: Readonly<Record<string, number | string>>;
}

/** Options of a select that may have a take. */
export interface TakeOptions extends SelectOptions {
  /** The permit of a take is freed after this time, in case the program dies: 1 s to 1 h, default 10 min. */
  readonly lease?: Duration;
}

export type TakeCalls = ReturnType<typeof takeCalls>;

interface Means {
  readonly calls: StateCalls;
  readonly clock: Clock;
}

const holderPrefix = "slct.holder/";
const leaseDefault = "10m";
const leaseLimits = { minMs: 1000, maxMs: 3_600_000 } as const;
/** The length of the lease while a take waits, and how often the lease is extended. */
const waiting = { leaseMs: 60_000, extendEveryMs: 20_000 } as const;
/**
 * The client tries this long to delete the state of a select that has got no permit. After that, the state is left to
 * the end of its lease.
 */
const cleanUpMsMax = 2000;

export function takeCalls(calls: StateCalls & ChannelCalls, clock: Clock, codecs: Codecs) {
  async function selectPlain(cases: Cases, options: TakeOptions): Promise<Selected<Cases>> {
    const all = Object.values(cases);
    if (!all.some(({ label }) => label.startsWith("take "))) return calls.select(cases, options);
    for (const one of all) await one.check?.();
    const result = await selectAsHolder(
      { calls, clock },
      (await encodeCases(codecs, all)).map((one) => one.body(0)),
      options,
    );
    if (result.Case < all.length) return readSelected(cases, await decodeResult(codecs, result));
    const labels = all.map(({ label }) => label).join(" | ");
    throw new SlctError("not_ready", `No case was ready in time: ${labels}. Give a longer \`wait\`.`, {
      status: 409,
    });
  }

  return {
    /**
     * Creates a limit for takes, or changes it at once. Holders keep their permits. `deleteState(name)` removes the
     * limit.
     * @param value a number for a concurrency limit, a rate such as `1000/m`, or `Infinity`. With 0 or `0/m`, no take
     *   passes
     * @throws SlctError `bad_request`; `exists` if the state with this ID is not a limit
     */
    async putLimit(
      name: string,
      value: number | string,
      { keys = {}, ...options }: PutLimitOptions = {},
    ): Promise<void> {
      const Keys = Object.fromEntries(Object.entries(keys).map(([key, own]) => [key, boundOf(own)]));
      const Limit: LimitBody = { ...boundOf(value), Keys };
      if (await calls.putState(name, { Limit }, options).catch(ignoring("lock_error"))) return;
      const state = await calls.getState(name, { ...options, journal: false });
      if (state.Limit === undefined) throw new SlctError("exists", `The state ${name} exists, and is no limit.`);
      await calls.patchState(name, { Force: true, If: { Life: state.Life ?? 0 }, Limit }, options);
    },

    /**
     * Waits until one of the cases fires. The others have no effect. If a `take` fires, give its `value` to `free` after the work.
     * @throws SlctError `not_ready` when no case fired within `wait`: nothing was sent, received or taken
     */
    async select<C extends ComputedCases>(cases: C, options: TakeOptions = {}): Promise<Selected<C>> {
      return selectComputed(cases, (plain) => selectPlain(plain, options));
    },

    /**
     * Frees the permit that a `take` in `select` has got. A rate still counts it for one period. A second call has no
     * effect.
     */
    async free(place: Place, options: CallOptions = {}): Promise<void> {
      const id = holderPrefix + selectOf(place, "client.free");
      await calls.deleteState(id, { ...options, force: true }).catch(ignoring("not_found"));
    },
  };
}

function boundOf(value: number | string): BoundBody {
  const bound = parseBound(String(value).includes("/") ? "rate" : "concurrency", value);
  if (bound) return { Count: bound.count, ...(bound.periodMs && { Period: bound.periodMs / 1000 }) };
  throw new SlctError("bad_request", `A limit is a whole number, or a rate such as "100/15m", not ${String(value)}.`);
}

/** Runs the select in a state of its own. The end of `wait` is a further case, after the others. */
async function selectAsHolder(
  { calls, clock }: Means,
  cases: readonly CaseBody[],
  given: TakeOptions,
): Promise<ResultOut> {
  const { wait = 0, lease = leaseDefault, choice: Choice, ...options } = given;
  if (durationMs(lease) < leaseLimits.minMs || durationMs(lease) > leaseLimits.maxMs)
    throw new SlctError("bad_request", `The \`lease\` of a take is from 1 s to 1 h, not ${lease}.`);
  const Cases = cases.map((one) => (one.Op === caseOps.take ? { ...one, Revocable: true } : one));
  // A timer that is due at once would win against a limit that has room.
  if (limitMs(wait) < Infinity) Cases.push({ Op: caseOps.time, After: Math.max(1, limitMs(wait)) });
  const ID = randomHex(16);
  const id = holderPrefix + ID;
  let isHolder = false;
  try {
    const first = { AttemptsMax: 1, Selects: [{ ID: "lease", Cases: [{ Op: caseOps.default }] }] };
    const { Lock = "" } = (await calls.putState(id, first, {
      ...options,
      wait: waiting.extendEveryMs,
      lease: waiting.leaseMs,
    })) as StateOut;
    await calls.patchState(id, { Lock, Hold: true, Add: [{ ID, Cases, Choice }] }, options);
    const result = await resultOf({ calls, clock }, { select: ID, lock: Lock }, options);
    if (result.Op !== caseOps.take) return result;
    await calls.patchState(id, { Lock, Hold: true, Spend: [ID] }, options);
    await calls.extendLock(id, { lock: Lock, for: lease }, options);
    isHolder = true;
    return result;
  } finally {
    if (!isHolder) await calls.deleteState(id, { force: true, timeoutMs: cleanUpMsMax }).catch(() => undefined);
  }
}

/**
 * Waits for the result of the select, and extends the lease meanwhile. If that fails for too long, the next commit is
 * refused.
 */
async function resultOf(
  { calls, clock }: Means,
  { select, lock }: Record<"select" | "lock", string>,
  options: CallOptions,
): Promise<ResultOut> {
  const id = holderPrefix + select;
  let extension: Promise<unknown> | undefined;
  const extend = () => {
    cancel = clock.after(waiting.extendEveryMs, extend);
    extension = calls.extendLock(id, { lock, for: waiting.leaseMs }, options).catch(() => undefined);
  };
  let cancel = clock.after(waiting.extendEveryMs, extend);
  try {
    for (let after = 0; ;) {
      const { Results, Version } = await calls.getState(id, { ...options, after, wait: Infinity });
      const result = Results.find(({ Select }) => Select === select);
      if (result) return result;
      after = Version;
    }
  } finally {
    cancel();
    // A late extension would shorten the lease of the permit.
    await extension;
  }
}
