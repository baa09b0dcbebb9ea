/**
 * Plays a story: one action each second, and all checks after each. Then it lets every run end, and looks for what is left.
 */
import { schedules } from "../../../sdk/schedules.js";
import { closingOfAccounts } from "./accounts/acts.js";
import { isOpen } from "./accounts/model.js";
import { act } from "./acts.js";
import { checkAccounts } from "./checks/accounts.js";
import { checkEnds } from "./checks/ends.js";
import { checkEvents } from "./checks/events.js";
import { checkLimits } from "./checks/limits.js";
import { checkRuns } from "./checks/runs.js";
import { checkCounts, checkLabel, checkLeftovers, checkRepairs } from "./checks/stored.js";
import { follow, scheduleName } from "./follow.js";
import type { Model, Violation } from "./model.js";
import { Stage } from "./stage.js";
import type { Action, Setting, Story } from "./story.js";

export interface Outcome {
  /** The actions that were performed, up to the first violation. */
  readonly story: Story;
  /** The second at which each of them began. */
  readonly seconds: readonly number[];
  readonly violation?: (Violation & { readonly second: number }) | undefined;
  readonly model: Model;
}

/** Gives the next action, or undefined at the end. */
export type Source = (model: Model) => Action | undefined;

/** Counts are compared after so many actions, and at the end. */
const countsEvery = 25;
/** The longest backlog ends within so many waits. */
const drainsMax = 100;

export function replay({ setting, actions }: Story): Promise<Outcome> {
  const left = [...actions];
  return play(setting, () => left.shift());
}

export async function play(setting: Setting, next: Source): Promise<Outcome> {
  const stage = new Stage(setting);
  const { model } = stage;
  const beginMs = stage.nowMs;
  const second = () => Math.round((stage.nowMs - beginMs) / 1000);
  const [actions, seconds]: [Action[], number[]] = [[], []];

  async function* violations(): AsyncIterable<Violation> {
    for (let action = next(model); action !== undefined; action = next(model)) {
      actions.push(action);
      seconds.push(second());
      yield* await step(stage, action);
      if (actions.length % countsEvery === 0) yield* await checkCounts(stage.cluster.client);
    }
    yield* ending(stage);
  }

  try {
    const outcome = { story: { setting, actions }, seconds, model };
    for await (const violation of violations()) {
      return { ...outcome, violation: { ...violation, second: second() } };
    }
    return outcome;
  } finally {
    await stage.close();
  }
}

async function step(stage: Stage, action: Action): Promise<Violation[]> {
  const { model } = stage;
  await act(stage, action);
  await stage.cluster.advance("1s");
  const news = follow(model, await stage.look());
  const checks = [checkEnds, checkLimits, checkRuns, checkEvents, checkAccounts];
  if ("id" in action && model.accounts.has(action.id))
    stage.violations.push(...(await checkLabel(stage.client, action.id)));
  return [...stage.violations.splice(0), ...news.surprises, ...checks.flatMap((check) => [...check(model, news)])];
}

/** Removes every reason to wait. Then all runs must end, and the retention must remove them. */
async function* ending(stage: Stage): AsyncIterable<Violation> {
  const { model, cluster } = stage;
  stage.fleet.arm(undefined);
  yield* await step(stage, { kind: "wait", seconds: 10 });
  yield* await checkCounts(cluster.client);
  yield* await step(stage, { kind: "deploy", workers: 1 });
  yield* await step(stage, { kind: "bank", isOpen: true });
  for (const reset of model.values.resets()) yield* await step(stage, reset);
  yield* await step(stage, { kind: "wait", seconds: 70 });
  if (model.schedule) {
    await cluster.complete(schedules(stage.client).pause(scheduleName));
    model.schedule = { ...model.schedule, sinceMs: Infinity };
  }
  for (const action of closingOfAccounts(stage)) yield* await step(stage, action);
  for (let drains = 0; drains === 0 || (model.open.length > 0 && drains < drainsMax); drains++) {
    for (const { name, status } of model.open)
      if (status === "paused") yield* await step(stage, { kind: "steer", verb: "resume", run: name });
    yield* await step(stage, { kind: "wait", seconds: 30 * (drains + 1) });
  }
  for (const run of model.open) yield { rule: "never ends", run, text: `${run.name} is still ${run.status}` };
  for (const name of model.awaited.keys()) yield { rule: "lost", text: `no window has started ${name}` };
  for (const account of model.accounts.values()) {
    if (isOpen(account) || account.status === "failed")
      yield { rule: "never ends", text: `${account.id} is still ${account.status}` };
    yield* await checkLabel(stage.client, account.id);
  }
  for (const id of new Set(model.repairs.map(({ id }) => id))) yield* await checkRepairs(stage.client, model, id);
  await settleDebts(stage);
  await cluster.advance("15 days");
  yield* await checkLeftovers(cluster.client, model);
}

/** A run that has timed out with broken code may owe, and then it stays until an operator retries it with corrected code. */
async function settleDebts({ cluster, client }: Stage): Promise<void> {
  const { Runs } = await client.listRuns({ status: "owed", limit: 1000 });
  for (const { ID } of Runs) await cluster.complete(client.run(ID).retry());
}
