/**
 * A short story for each fault that the model has found, with the rule that it breaks while the fault exists.
 *
 * A story stays here when its fault is mended. It must then keep all invariants.
 */
import type { Rule } from "./model.js";
import type { Action, Definition, Deploy, Event, Job, Limit, Setting, Start, Steer, Story } from "./story.js";

export interface Pinned extends Story {
  readonly breaks: Rule;
}

const deploy = (more: Partial<Deploy> = {}): Action => ({ kind: "deploy", workers: 1, ...more });
const wait = (seconds: number): Action => ({ kind: "wait", seconds });
const jobOf = (n: number, more: Partial<Job> = {}): Job => ({ n, tenant: "a", seconds: 30, cents: 500, ...more });
const send = (to: "cart" | "edits", event: Event): Action => ({ kind: "send", to, key: "a", event });
const steer = (verb: Steer["verb"], run: string, more: Partial<Steer> = {}): Action => ({
  kind: "steer",
  verb,
  run,
  ...more,
});

function start(n: number, job: Partial<Job> = {}, more: Partial<Start> = {}): Action {
  return { kind: "start", way: "typed", workflow: "report", key: `${n}`, job: jobOf(n, job), ...more };
}

const plain: Setting = { seed: 1, definitions: {} };
const report = (definition: Definition): Setting => ({ seed: 1, definitions: { report: definition } });
const limited = (...limits: readonly Partial<Limit>[]) =>
  report({ limits: limits.map((limit) => ({ name: "report", value: 1, ...limit })) });

/** After this, the cluster is calm. */
const ready = [deploy(), wait(9)];
const stop: Action = { kind: "set limit", limit: "concurrency report", value: 0 };
const schedule: Action = { kind: "schedule", workflow: "report", job: jobOf(1, { seconds: 1 }) };
const order = start(1, { seconds: 1, child: { workflow: "report", job: jobOf(1) } }, { workflow: "order" });

export const pinned = {
  "a start from outside lacks the timeout and the priority": {
    breaks: "timeout",
    setting: report({ timeoutSeconds: 5 }),
    actions: [deploy(), start(1, {}, { way: "http" }), wait(15)],
  },
  "an event from outside skips the schema": {
    breaks: "input",
    setting: report({ hasSchema: true }),
    actions: [deploy(), start(1, {}, { way: "http window", key: "w1" })],
  },
  "a retry or fork is dropped, or replaces others": {
    breaks: "cancelled",
    setting: limited({ full: "drop" }),
    actions: [deploy(), start(1, { fails: true }), wait(3), start(2), steer("retry", "report/1", { mends: true })],
  },
  "activities start after their caller is terminated": {
    breaks: "orphan",
    setting: plain,
    actions: [deploy(), start(1, { pays: "before" }), wait(3), steer("terminate", "report/1")],
  },
  "a worker of a lower version changes limits": {
    breaks: "exceeded",
    setting: limited({ since: 2 }),
    actions: [deploy({ isHigher: true }), start(1), start(2), { kind: "lower worker" }],
  },
  "a changed value in the code lifts a stop": {
    breaks: "exceeded",
    setting: limited({}),
    actions: [...ready, stop, wait(9), start(1), deploy({ values: { "concurrency report": 2 } })],
  },
  "a window outlives its kind": {
    breaks: "shape",
    setting: plain,
    actions: [deploy(), send("edits", { n: 1 }), deploy({ isHigher: true, swapsWindow: true })],
  },
  "runs reach a limit in the order of the workers' writes": {
    breaks: "by age",
    setting: limited({}),
    actions: [...ready, { kind: "trouble", fault: "slow write", skips: 0 }, start(1), start(2)],
  },
  "a paused run ignores its timeout": {
    breaks: "stays paused",
    setting: report({ timeoutSeconds: 10 }),
    actions: [deploy({ isThrowing: true }), start(1, { isFragile: true }), wait(3), deploy(), wait(15)],
  },
  "a schedule keeps the channels of its runs": {
    breaks: "left over",
    setting: plain,
    actions: [deploy(), schedule, wait(6000)],
  },
  "a deep event loses its batch": {
    breaks: "lost",
    setting: plain,
    actions: [deploy(), send("edits", { n: 1 }), send("edits", { n: 2, isDeep: true })],
  },
  "a restart deletes unread signals": {
    breaks: "lost",
    setting: plain,
    actions: [
      deploy(),
      send("cart", { n: 1, isPoison: true }),
      send("cart", { n: 2 }),
      wait(3),
      send("cart", { n: 3 }),
    ],
  },
  "a stopped limit drops and replaces": {
    breaks: "cancelled",
    setting: limited({ full: "replace" }),
    actions: [deploy(), start(1), stop, wait(9), start(2)],
  },
  "a retry does not repeat a child with an ID": {
    breaks: "not repeated",
    setting: plain,
    actions: [deploy(), order, wait(4), steer("terminate", "report/1.1"), steer("retry", "order/1")],
  },
  "the runs of a schedule can be ended": {
    breaks: "schedule",
    setting: plain,
    actions: [
      deploy(),
      schedule,
      { kind: "steer own", verb: "cancel" },
      { kind: "steer many", verb: "cancel", prefix: "s" },
    ],
  },
  "a high rate drops below its value": {
    breaks: "cancelled",
    setting: limited({ value: 101, periodSeconds: 600, full: "drop" }),
    actions: [{ kind: "burst", workflow: "report", n: 1, count: 52 }, deploy()],
  },
  "a deletion ends nothing": {
    breaks: "abandoned",
    setting: plain,
    actions: [deploy(), order, wait(4), steer("delete", "report/1.1")],
  },
  "a retried parent at a limit misses the deletion of its child": {
    breaks: "abandoned",
    setting: { seed: 1, definitions: { order: { limits: [{ name: "order", value: 1 }] } } },
    actions: [
      deploy(),
      start(1, { seconds: 1, child: { workflow: "report", job: jobOf(1, { fails: true }) } }, { workflow: "order" }),
      wait(15),
      start(2, {}, { workflow: "order" }),
      steer("retry", "order/1", { mends: true }),
      steer("delete", "report/1.1"),
      wait(60),
    ],
  },
  "priority is lost between two limits": {
    breaks: "by priority",
    setting: limited({ isKeyed: true }, {}),
    actions: [...ready, start(1, { tenant: "b", seconds: 5 }), start(2), start(3, {}, { priority: 100 })],
  },
  "counts include other states": {
    breaks: "counts",
    setting: plain,
    actions: [{ kind: "plain state", key: "1" }],
  },
  "a repeated request ends the next run": {
    breaks: "changed",
    setting: plain,
    actions: [
      ...[deploy(), start(1), steer("terminate", "report/1", { byHttp: true })],
      ...[start(2, {}, { key: "1" }), { kind: "repeat", about: "report/1" } as const],
    ],
  },
  "a repeated cancellation ends a pause": {
    breaks: "changed",
    setting: plain,
    actions: [
      ...[start(1), steer("cancel", "report/1", { byHttp: true })],
      ...[steer("pause", "report/1"), { kind: "repeat", about: "report/1" } as const],
    ],
  },
  "a repeated fork starts a deleted run again": {
    breaks: "changed",
    setting: plain,
    actions: [
      ...[deploy(), start(1), steer("fork", "report/1", { byHttp: true, key: "copy" })],
      ...[steer("delete", "report/copy"), { kind: "repeat", about: "report/1" } as const],
    ],
  },
  "a paused run that has not begun takes a place": {
    breaks: "waits",
    setting: limited({}),
    actions: [deploy(), start(1, { seconds: 1 }), start(2), steer("pause", "report/2"), start(3), wait(15)],
  },
  "runs pass two limits in opposite orders": {
    breaks: "waits",
    setting: limited({ name: "pool" }, { periodSeconds: 10 }),
    actions: [
      ...[deploy(), start(1), wait(12)],
      ...[start(2, {}, { way: "http" }), start(3, {}, { priority: 100 }), wait(500)],
    ],
  },
  "a failure in a loop closes a request that a retry continues": {
    breaks: "answer",
    setting: plain,
    actions: [
      deploy(),
      { kind: "open account", key: "1", hasLoop: true },
      { kind: "ask", id: "account/1", entry: { n: 1, flaw: "fails" }, seconds: 2 },
    ],
  },
} satisfies Record<string, Pinned>;

export type FaultName = keyof typeof pinned;
