/**
 * The random parts of commands about the life of a state: takes, limits, changes without a lock, what ends with a state,
 * debts, and references to runs.
 */
import { present } from "../../../../protocol/frozen/present.ts";
import { owedLabel, resultChannel } from "../../../../protocol/frozen/names.ts";
import { inboxChannel } from "../../../../protocol/names.ts";
import type { Condition, Extras, PatchCommand, PutCommand, Traits } from "../../../../select/command.ts";
import { rawOf } from "../../../../select/json.ts";
import type { CaseSpec, Closing, Limit, Need, Take } from "../../../../select/types.ts";
import type { Random } from "../../../random.ts";
import { chans, ids, runs } from "./names.ts";
import type { ModelState } from "../records.ts";

/** Three of the states can be limits. Each keeps its period, so the model knows how long a start counts. */
const limits: readonly Need[] = [
  { limit: ids[0], fallback: { count: 1 } },
  { limit: ids[1], fallback: { count: 2, periodMs: 5_000 } },
  { limit: "order-17" },
];
const key = "ключ";
const placeNames = ["1", "2", "own"];

export function takeOf(random: Random, nowMs: number): Take {
  const pools = limits.flatMap((need) => [need, { ...need, key }]);
  const some = pools.filter(({ fallback }) => random.chance(fallback ? 0.3 : 0.02));
  const needs = (some.length > 0 ? some : pools.slice(0, 1)).map((need): Need => {
    const full = random.pick([undefined, undefined, undefined, "drop", "replace"] as const);
    const isWeighed = full !== "replace" && random.chance(0.2);
    return { ...need, ...(isWeighed && { weight: random.pick([2, 3]) }), ...(full && { full }) };
  });
  return present({
    op: "take" as const,
    needs,
    as: random.chance(0.3) ? random.pick(placeNames) : undefined,
    evict: random.chance(0.5) ? closingOf(random) : undefined,
    isRevocable: random.chance(0.4) ? true : undefined,
    notBeforeMs: random.chance(0.1) ? nowMs + random.pick([-5, 10, 1_000]) : undefined,
  });
}

function closingOf(random: Random): Closing {
  return { chan: random.pick(chans), ...(random.chance(0.7) && { value: rawOf(random.below(100)) }) };
}

export function endTraitsOf(random: Random): Traits {
  return {
    ...(random.chance(0.15) && { atEnd: random.chance(0.2) ? null : [closingOf(random), closingOf(random)] }),
    ...(random.chance(0.4) && { resumeOn: random.pick(["1", "1", "2", null]) }),
  };
}

/** The label that keeps a state, another label, or none. */
export function debtOf(random: Random): Traits {
  return random.chance(0.3) ? { labels: random.pick([[owedLabel], [owedLabel], ["slct=retrying"], null]) } : {};
}

/** A receive of the result of a run. */
export function referenceOf(random: Random, nowMs: number): CaseSpec {
  const ofRun = random.pick(["spawned", "spawned", "unread", nowMs - random.pick([0, 1_000, 60_000])] as const);
  return { op: "recv", chan: resultChannel(random.pick(runs)), ofRun };
}

/** Draws the parts of a PUT or PATCH with which the state `id` begins or ends as a run, or spawns one. */
export function runPartsOf(random: Random, id: string): Extras {
  const child = random.pick(runs);
  const spawn = [{ id: child, own: [resultChannel(child)], isAwaited: true, selects: [] } as const];
  const isRun = runs.some((one) => one === id);
  const chan = resultChannel(id);
  const owned = () => (random.chance(0.3) ? [chan, inboxChannel(id, "go")] : [chan]);
  return present({
    spawn: random.chance(0.25) ? spawn : undefined,
    own: isRun && random.chance(0.7) ? owned() : undefined,
    reopen: isRun && random.chance(0.2) ? [chan] : undefined,
    close: isRun && random.chance(0.3) ? [{ chan, value: rawOf(random.below(100)), ifOpen: true as const }] : undefined,
    disown: random.chance(0.05) ? [resultChannel(child)] : undefined,
  });
}

function limitOf(random: Random, { fallback }: Need): Limit {
  const bound = () => ({ ...fallback, count: random.pick([0, 1, 1, 2, 3, null]) });
  return { ...bound(), ...(random.chance(0.3) && { keys: [[key, bound()]] }) };
}

export function conditionOf(random: Random, state: ModelState | undefined): Condition {
  return {
    ...(random.chance(0.6) && { life: (state?.life ?? 0) + random.pick([0, 0, 0, 1]) }),
    ...(random.chance(0.6) && { is: random.pick(["open", "open", "ended", "failed"] as const) }),
  };
}

/** Draws parts that any PUT or PATCH of the state `id` may have. */
export function lifeOf(
  random: Random,
  id: string,
  state: ModelState | undefined,
): Extras & Traits & Pick<PatchCommand, "if"> {
  const own = limits.find(({ limit }) => limit === id);
  const names = () => placeNames.filter(() => random.chance(0.6));
  const limitOrNone = (need: Need) => (random.chance(0.15) ? null : limitOf(random, need));
  const rest = { limit: random.pick(limits).limit, ...(random.chance(0.3) && { key }), forMs: 1_500 };
  return present({
    ...endTraitsOf(random),
    limit: own && random.chance(0.3) ? limitOrNone(own) : undefined,
    if: random.chance(state ? 0.15 : 0.02) ? conditionOf(random, state) : undefined,
    reopen: random.chance(0.2) ? chans.filter(() => random.chance(0.6)) : undefined,
    close: random.chance(0.03) ? [{ ...closingOf(random), ifOpen: true as const }] : undefined,
    free: random.chance(0.3) ? names() : undefined,
    spend: random.chance(0.3) ? names() : undefined,
    rest: random.chance(0.04) ? [rest] : undefined,
  });
}

/**
 * Draws the parts of a PUT without a lock.
 * @param index makes the value unique
 */
export function startOf(random: Random, index: number): Pick<PutCommand, "send" | "ifEnded" | "inherit"> {
  const send = { chan: random.pick(chans), data: rawOf(`${index}.sent`), buffer: random.pick([1, 2]) };
  const inherit = random.chance(0.8) && { inherit: random.pick(["", "", "пла"]) };
  return { ...(random.chance(0.5) && { send }), ...(random.chance(0.7) && { ifEnded: "replace", ...inherit }) };
}
