/**
 * Draws the setting and the actions of a seed. It looks at the model, so that most actions hit a run for which they matter.
 */
import { chanceOf } from "../../../src/testing/plan.js";
import { isOpen } from "./accounts/model.js";
import type { Model, Run } from "./model.js";
import type { Source } from "./play.js";
import { allLimits, limitId } from "./story.js";
import type { Action, Definition, Deploy, Job, Limit, Setting, Start, Steer, WorkflowName } from "./story.js";

const tenants = ["a", "a", "b", "c"] as const;
const verbs = [
  "cancel",
  "terminate",
  "terminate",
  "retry",
  "retry",
  "settle",
  "reset",
  "fork",
  "pause",
  "resume",
  "delete",
] as const;
/** A rate above 100 is spread over its period. */
const highRate = { value: 101, periodSeconds: 600 } as const;

class Dice {
  readonly #random;

  constructor(seed: number, purpose: string) {
    this.#random = chanceOf(seed, purpose);
  }

  below(end: number): number {
    return Math.floor(this.#random.next() * end);
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  pick<const T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)] as T;
  }
}

export function drawSetting(seed: number): Setting {
  const dice = new Dice(seed, "setting");
  const pool = dice.oneIn(2) ? [drawLimit(dice, "pool")] : [];
  const definitionOf = (workflow: WorkflowName): Definition => {
    const own = Array.from({ length: dice.pick([0, 1, 1, 1, 2, 2, 3]) }, () => drawLimit(dice, workflow));
    const all = new Map([...(workflow === "order" ? [] : pool), ...own].map((limit) => [limitId(limit), limit]));
    return {
      ...(dice.oneIn(2) && { timeoutSeconds: dice.pick([20, 45, 120]) }),
      ...(dice.oneIn(3) && { priority: dice.pick([-1, 1, 7]) }),
      ...(dice.oneIn(2) && { hasSchema: true }),
      limits: [...all.values()].slice(0, 3),
    };
  };
  const definitions = { order: definitionOf("order"), report: definitionOf("report"), sync: definitionOf("sync") };
  return { seed, definitions, ...(dice.oneIn(4) && { hasCodec: true }) };
}

function drawLimit(dice: Dice, name: string): Limit {
  const isRate = dice.oneIn(3);
  const full = dice.pick<Limit["full"]>([undefined, undefined, undefined, "drop", isRate ? undefined : "replace"]);
  const isWeighed = full !== "replace" && dice.oneIn(4);
  return {
    name,
    value: 1 + dice.below(isWeighed ? 6 : 3),
    ...(isRate && (dice.oneIn(8) ? highRate : { periodSeconds: dice.pick([10, 30]) })),
    ...(dice.oneIn(2) && { isKeyed: true }),
    ...(isWeighed && { isWeighed }),
    ...(dice.oneIn(2) && { hasFields: true }),
    ...(full && { full }),
    ...(name !== "pool" && dice.oneIn(6) && { since: 2 }),
  };
}

/** What a kind of action is drawn from. `n` is a number that no other action has. */
interface Turn {
  readonly dice: Dice;
  readonly model: Model;
  readonly n: number;
}

/** Each kind of action with its share. Undefined: there is nothing to do it to. */
const kinds: readonly (readonly [number, (turn: Turn) => Action | undefined])[] = [
  [30, drawStart],
  [22, drawSteer],
  [20, ({ dice }) => ({ kind: "wait", seconds: dice.pick([3, 9, 9, 12, 30]) })],
  [10, drawSend],
  [12, drawAsk],
  [12, drawSteerAccount],
  [3, drawTellMany],
  [10, drawTrouble],
  [6, drawSetLimit],
  [6, drawDeploy],
  [5, drawRepeat],
  [3, ({ dice }) => ({ kind: "bank", isOpen: !dice.oneIn(3) })],
  [3, drawSteerMany],
  [1, drawBurst],
  [1, ({ dice, n }) => ({ kind: "schedule", workflow: dice.pick(["report", "sync"]), job: drawJob(dice, n) })],
  [1, ({ dice, model }) => model.schedule && { kind: "steer own", verb: dice.pick(["cancel", "terminate"]) }],
  [1, ({ model }) => (model.codes.length > 1 ? { kind: "lower worker" } : undefined)],
  [1, ({ n }) => ({ kind: "plain state", key: `${n}` })],
];

export function drawActions(seed: number, actionsMax = 150): Source {
  const dice = new Dice(seed, "actions");
  const urn = kinds.flatMap(([share, draw]) => Array.from({ length: share }, () => draw));
  let count = 0;
  return (model) => {
    if (++count > actionsMax) return undefined;
    // A burst has the numbers up to the next action.
    const turn = { dice, model, n: count * 100 };
    // Without able workers most checks must wait, so such a time is short.
    const isStalled = model.workers === 0 || model.hasLowerWorker;
    let action: Action | undefined = isStalled && dice.oneIn(5) ? drawDeploy(turn) : undefined;
    while (action === undefined) action = dice.pick(urn)(turn);
    return action;
  };
}

function drawJob(dice: Dice, n: number): Job {
  return {
    ...{ n, tenant: dice.pick(tenants), seconds: dice.pick([1, 5, 15, 30, 60]), weight: 1 + dice.below(4), cents: 500 },
    ...(dice.oneIn(5) && { fails: true }),
    ...(dice.oneIn(3) && { isFragile: true }),
    ...(dice.oneIn(4) && { pays: dice.pick(["before", "after"]) }),
  };
}

function drawStart({ dice, model, n }: Turn): Start {
  const way = dice.pick(["typed", "typed", "typed", "typed", "name", "http", "signal", "window", "http window"]);
  const isWindow = way === "window" || way === "http window";
  const workflow = dice.pick(isWindow ? ["report", "sync"] : ["order", "report", "report", "sync"]);
  const child = workflow === "order" && { child: { workflow: dice.pick(["report", "sync"]), job: drawJob(dice, n) } };
  const job = { ...drawJob(dice, n), ...child };
  if (isWindow) return { kind: "start", way, workflow, key: `w${n}`, job };
  const steered = [...model.requests.keys(), ...model.runs.slice(-3).map(({ id }) => id)];
  const usedKeys = steered.flatMap((id) => new RegExp(`^${workflow}/(\\d+)$`).exec(id)?.[1] ?? []);
  return {
    ...{ kind: "start", way, workflow, job },
    key: usedKeys.length > 0 && dice.oneIn(5) ? dice.pick(usedKeys) : `${n}`,
    ...(dice.oneIn(4) && { priority: dice.pick([1, 100]) }),
    ...(dice.oneIn(8) && { timeoutSeconds: dice.pick([10, 200]) }),
  };
}

function drawSteer({ dice, model, n }: Turn): Steer | undefined {
  const verb = dice.pick(verbs);
  const latest = model.runs.filter((run) => model.find(run.id) === run);
  const runs = dice.oneIn(verb === "reset" ? 2 : 6) ? latest : latest.filter((run) => isFit(run, verb));
  if (runs.length === 0) return undefined;
  const run = dice.pick(runs);
  const hasRoute = verb !== "pause" && verb !== "delete";
  return {
    ...{ kind: "steer", verb, run: run.name },
    ...(verb === "reset" && { from: dice.pick(["begin", "charge"]) }),
    ...(verb === "settle" && { from: run.hasFailedStep ? "charge" : "pay" }),
    ...(hasRoute && dice.oneIn(2) && { byHttp: true }),
    ...(verb === "retry" && !dice.oneIn(3) && { mends: true }),
    ...(verb === "fork" && { key: `f${n}`, ...(dice.oneIn(2) && { from: "charge" }) }),
  };
}

function isFit({ status, endedMs, job }: Run, verb: Steer["verb"]): boolean {
  if (verb === "retry") return status === "failed";
  if (verb === "settle") return status === "failed" || (endedMs === undefined && job.pays !== undefined);
  return verb === "resume" ? status === "paused" : endedMs === undefined;
}

/** With a codec, only the client can ask. */
function drawAsk({ dice, model, n }: Turn): Action {
  const all = [...model.accounts.values()];
  const open = all.filter(isOpen);
  if (open.length <= dice.below(2)) return { kind: "open account", key: `${n}`, hasLoop: dice.oneIn(2) };
  const { id, bookings } = dice.pick(dice.oneIn(5) ? all : open);
  const earlier = [...bookings.values()].filter(({ isRequest }) => isRequest);
  const flaw = dice.oneIn(2) && { flaw: dice.pick(["invalid", "unwanted", "stalls", "stalls", "fails"]) };
  const entry = earlier.length > 0 && dice.oneIn(3) ? dice.pick(earlier).entry : { n, ...flaw };
  return { kind: "ask", id, entry, seconds: dice.pick([0, 2]), byHttp: !model.setting.hasCodec && dice.oneIn(2) };
}

function drawTellMany({ dice, model, n }: Turn): Action {
  const entry = { n, ...(dice.oneIn(2) && { flaw: dice.pick(["stalls", "stalls", "fails"]) }) };
  return { kind: "tell many", entry, byHttp: !model.setting.hasCodec && dice.oneIn(2) };
}

function drawSteerAccount({ dice, model }: Turn): Action | undefined {
  if (model.accounts.size === 0) return undefined;
  const { id, status, failedKey } = dice.pick([...model.accounts.values()]);
  if (status === "waiting" && failedKey === undefined && !dice.oneIn(3)) return undefined;
  const any = dice.pick(["try now", "try now", "settle", "settle", "reset", "reset", "pause", "terminate"]);
  const fit = status === "paused" ? "resume" : status === "terminated" ? "reset" : any;
  const verb = dice.oneIn(4) ? any : fit;
  const from = verb === "reset" && dice.oneIn(2) ? "start" : "book";
  return { kind: "steer account", verb, id, from, mends: dice.oneIn(2), byHttp: dice.oneIn(2) };
}

/** The prefix `s` covers `sync`, and the runs of the SDK. */
function drawSteerMany({ dice }: Turn): Action {
  const verb = dice.pick(["cancel", "terminate", "retry", "resume"]);
  return { kind: "steer many", verb, prefix: dice.pick(["order/", "report/", "s"]) };
}

function drawSend({ dice, n }: Turn): Action {
  const to = dice.pick(["cart", "edits"]);
  const event = {
    n,
    ...(to === "cart" && dice.oneIn(4) && { isPoison: true }),
    ...(to === "edits" && dice.oneIn(12) && { isDeep: true }),
  };
  return { kind: "send", to, key: dice.pick(["a", "a", "a", "b"]), event, ...(dice.oneIn(2) && { byHttp: true }) };
}

function drawTrouble({ dice }: Turn): Action {
  const fault = dice.pick(["client loses answer", "worker loses answer", "slow write", "dies before", "dies after"]);
  return { kind: "trouble", fault, skips: dice.below(fault === "client loses answer" ? 3 : 8) };
}

function drawSetLimit({ dice, model }: Turn): Action | undefined {
  const limits = allLimits(model.setting);
  if (limits.length === 0) return undefined;
  const resets = model.values.resets();
  if (resets.length > 0 && dice.oneIn(3)) return dice.pick(resets);
  const limit = dice.pick(limits);
  const tenant = limit.isKeyed && dice.oneIn(2) && { tenant: dice.pick(tenants) };
  return { kind: "set limit", limit: limitId(limit), value: dice.pick([0, 0, 1, 2, 4]), ...tenant };
}

function drawDeploy({ dice, model }: Turn): Deploy {
  if (dice.oneIn(5)) return { kind: "deploy", workers: 0 };
  const limits = allLimits(model.setting).filter(() => dice.oneIn(4));
  const isHigher = dice.oneIn(3);
  return {
    ...{ kind: "deploy", workers: dice.pick([1, 2]) },
    ...(isHigher && { isHigher, ...(dice.oneIn(2) && { swapsWindow: true }) }),
    ...(limits.length > 0 && { values: Object.fromEntries(limits.map((one) => [limitId(one), 1 + dice.below(4)])) }),
    ...(dice.oneIn(4) && { isThrowing: true }),
  };
}

/** A repeat is most dangerous when its run has been retried or restarted since. */
function drawRepeat({ dice, model }: Turn): Action | undefined {
  const all = [...model.requests];
  const outdated = all.filter(([about, { run }]) => run !== undefined && run !== model.find(about));
  const choices = outdated.length > 0 && dice.oneIn(2) ? outdated : all;
  return choices.length === 0 ? undefined : { kind: "repeat", about: dice.pick(choices)[0] };
}

/** Only more than 50 runs show how a high rate is spread. */
function drawBurst({ dice, model, n }: Turn): Action {
  const workflow = dice.pick(["report", "sync"]);
  const isHigh = model.setting.definitions[workflow]?.limits?.every(({ value }) => value === highRate.value);
  const hasLimits = Boolean(model.setting.definitions[workflow]?.limits?.length);
  return { kind: "burst", workflow, n, count: isHigh && hasLimits ? 52 : 4 };
}
