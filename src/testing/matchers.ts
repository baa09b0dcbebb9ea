/**
 * Matchers for states, for `expect.extend` of vitest and jest.
 *
 * They take a state or a promise of one: `await expect(cluster.client.getState(id)).toBeBlockedOn({ recv: "paid" })`.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { Json, StateOut } from "../../protocol/http/responses.ts";
import { isDoneData } from "../../runs/format/format.ts";
import { labelOfBodies } from "../../runs/format/operation.ts";
import { nameOf, type ChannelLike } from "../../sdk/values/channel.ts";
import { cancelSelect } from "../../protocol/frozen/names.ts";
import type { WrittenError } from "../../runs/format/run.ts";

/** Cases of a select in which a run waits. */
export interface Blocked {
  readonly recv?: ChannelLike<never, unknown>;
  readonly send?: ChannelLike<never, unknown>;
  /** A timer at this time, unix ms, or `true` for any timer. */
  readonly time?: number | true;
}

/** The types of {@link matchers}: `declare module "vitest" { interface Matchers<R, T> extends RunMatchers {} }`. */
export interface RunMatchers {
  /** The run waits in a select that has these cases. */
  toBeBlockedOn(blocked: Blocked): Promise<void>;
  /** The run has ended with this result. */
  toHaveResult(value: unknown): Promise<void>;
  /** The run has failed, with this code if given. */
  toHaveFailed(code?: string): Promise<void>;
  /** The run is paused, and the reason contains this text. */
  toBePaused(reason?: string): Promise<void>;
}

/** The verdict of a matcher. */
export interface Matched {
  readonly pass: boolean;
  readonly message: () => string;
  readonly actual?: unknown;
  readonly expected?: unknown;
}

/** What a matcher gets as `this`. */
export interface MatcherTools {
  readonly isNot?: boolean;
  equals(a: unknown, b: unknown): boolean;
}

/** What a matcher looks at. */
export type GivenState = StateOut | Promise<StateOut>;

/**
 * For `expect.extend(matchers)`: {@link RunMatchers} for states and promises of states.
 * @remarks
 * The matchers take the result of `getState`, or its promise. Declare their types with `declare module "vitest" {
 * interface Matchers<R, T> extends RunMatchers {} }`.
 */
export const matchers = {
  async toBeBlockedOn(given: GivenState, { recv, send, time }: Blocked): Promise<Matched> {
    const { ID, Selects } = await given;
    const wanted = [
      ...(recv === undefined ? [] : [{ Op: caseOps.recv, Chan: nameOf(recv) ?? undefined }]),
      ...(send === undefined ? [] : [{ Op: caseOps.send, Chan: nameOf(send) ?? undefined }]),
      ...(time === undefined ? [] : [{ Op: caseOps.time, ...(time !== true && { At: time }) }]),
    ];
    const isLike = (one: object) => (other: object) =>
      Object.entries(one).every(([key, value]) => key in other && other[key as never] === value);
    const pass = openOf(Selects).some(({ Cases }) => wanted.every((one) => Cases.some(isLike(one))));
    const seen = waitsText(Selects);
    return { pass, message: () => `${ID} waits on ${seen === "" ? "nothing" : seen}`, actual: seen, expected: wanted };
  },

  async toHaveResult(this: MatcherTools, given: GivenState, value: unknown): Promise<Matched> {
    const { end, message } = endOf(await given);
    const pass = "value" in end && this.equals(end.value, value ?? null);
    return { pass, message, actual: end.value, expected: value };
  },

  async toHaveFailed(given: GivenState, code?: string): Promise<Matched> {
    const { end, message } = endOf(await given);
    const pass = "error" in end && (code === undefined || end.error?.code === code);
    return { pass, message, actual: end.error?.code, expected: code };
  },

  async toBePaused(given: GivenState, reason = ""): Promise<Matched> {
    const { ID, Status, PausedReason = "" } = await given;
    const pass = Status === "paused" && PausedReason.includes(reason);
    return { pass, message: () => `${ID} is ${Status} ${PausedReason}`, actual: PausedReason, expected: reason };
  },
};

/** The selects in which the code of a run waits. */
function openOf(selects: StateOut["Selects"]) {
  return selects.filter(({ ID, Result }) => ID !== cancelSelect && Result === undefined);
}

/** What a run waits for. It is only shown: matchers compare the cases themselves. */
export function waitsText(selects: StateOut["Selects"]): string {
  const labels = openOf(selects).map(({ Cases }) => labelOfBodies(Cases));
  return labels.join(", ");
}

function endOf({ ID, Status, Data }: StateOut) {
  const data: unknown = Data;
  const end: { value?: Json; error?: WrittenError } = isDoneData(data) ? data.result : {};
  const told =
    "value" in end
      ? `has returned ${JSON.stringify(end.value)}`
      : "error" in end
        ? `has failed: ${JSON.stringify(end.error)}`
        : `is ${Status}`;
  return { end, message: () => `${ID} ${told}` };
}
