/**
 * Performs an action on the cluster, and tells the model what was asked.
 */
import { schedules } from "../../../sdk/schedules.js";
import { ask, openAccount, steerAccount, tellMany } from "./accounts/acts.js";
import { cartOf, editsOf, outsideForm, starterOf, valueText, workflowOf } from "./application.js";
import { scheduleEveryMs } from "./checks/events.js";
import { checkCode } from "./checks/stored.js";
import { scheduleName } from "./follow.js";
import { runPath, type Stage } from "./stage.js";
import { steer, steerMany, steerOwn } from "./steering.js";
import { allLimits, isFromOutside, kindOf, limitId, unreachable } from "./story.js";
import type { Action, Deploy, Job, Send, SetLimit, Start, WorkflowName } from "./story.js";

/** A value may have so many levels. */
const levelsMax = 58;

export async function act(stage: Stage, action: Action): Promise<void> {
  switch (action.kind) {
    case "start":
      return start(stage, action);
    case "burst":
      for (let n = action.n; n < action.n + action.count; n++) {
        const job = { n, tenant: "a", seconds: 1, weight: 1, cents: 0 };
        await start(stage, { kind: "start", way: "typed", workflow: action.workflow, key: `${n}`, job });
      }
      return;
    case "steer":
      return steer(stage, action);
    case "steer many":
      return steerMany(stage, action);
    case "steer own":
      return steerOwn(stage, action.verb);
    case "open account":
      return openAccount(stage, action);
    case "ask":
      return ask(stage, action);
    case "tell many":
      return tellMany(stage, action);
    case "steer account":
      return steerAccount(stage, action);
    case "set limit":
      return setLimit(stage, action);
    case "deploy":
      return deploy(stage, action);
    case "lower worker":
      return startLowerWorker(stage);
    case "bank":
      stage.fleet.kill(({ codes }) => codes === undefined);
      return action.isOpen ? stage.fleet.start({ build: stage.build() }) : undefined;
    case "trouble":
      return stage.fleet.arm(action);
    case "send":
      return send(stage, action);
    case "schedule":
      return schedule(stage, action.workflow, action.job);
    case "plain state":
      return void (await stage.client.putState(`settings/${action.key}`, { Data: 1 }));
    case "repeat":
      return stage.repeat(action.about);
    case "wait":
      return stage.cluster.advance((action.seconds - 1) * 1000);
    default:
      return unreachable(action);
  }
}

async function start(stage: Stage, action: Start): Promise<void> {
  const { model, client } = stage;
  const { way, workflow, key, job } = action;
  const id = `${workflow}/${key}`;
  const origin = model.originOf({ name: id, workflow, way, job }, action);
  const isOpen = model.open.some((run) => run.id === id);
  if (way === "window" || way === "http window") model.awaited.set(id, origin);
  else if (!isOpen) model.expected.set(id, origin);
  const isAccepted = await sendStart(stage, action);
  if (isAccepted && model.expected.has(id) && !(await client.hasState(id)))
    stage.violations.push({ rule: "lost", text: `${id} does not exist after its start` });
}

function sendStart(stage: Stage, { way, workflow, key, job, priority, timeoutSeconds }: Start): Promise<boolean> {
  const { model, client } = stage;
  const id = `${workflow}/${key}`;
  const isConverted = isFromOutside(way) && model.setting.definitions[workflow]?.hasSchema;
  const input = isConverted ? outsideForm(job) : job;
  const timeout = timeoutSeconds === undefined ? undefined : `${timeoutSeconds}s`;
  const body = { Input: input, Priority: priority, Timeout: timeout };
  const options = {
    ...{ id: key, ifEnded: "restart" as const },
    ...(priority !== undefined && { priority }),
    ...(timeout !== undefined && { timeout }),
  };
  switch (way) {
    case "typed":
      return stage.ask(client.start(workflowOf(stage.build(), model.code, workflow), input, options));
    case "name":
      return stage.ask(client.start(workflow, input, options));
    case "http":
      return stage.http(id, { method: "PUT", path: runPath(id), body });
    case "signal":
      return tellByHttp(stage, id, { Data: null, Start: body });
    case "window":
      return stage.ask(starterOf(stage.build(), model.code, workflow).add(client, key, input));
    case "http window":
      return tellByHttp(stage, `later-${workflow}/${key}`, { Data: input, Start: {} });
    default:
      return unreachable(way);
  }
}

function tellByHttp(stage: Stage, id: string, body: object): Promise<boolean> {
  const whole = { Inbox: "event", IfEnded: "restart", ...body };
  return stage.http(id, { method: "POST", path: runPath(id, "tell"), body: whole });
}

async function send(stage: Stage, { to, key, event, byHttp }: Send): Promise<void> {
  const { model, client } = stage;
  const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);
  const value = event.isDeep ? { ...event, nested: nested(levelsMax - 1) } : event;
  const byClient = () =>
    to === "edits"
      ? editsOf(stage.build(), model.code).add(client, key, value)
      : client.startAndTell(cartOf(stage.build()), null, "event", value, { id: key, ifEnded: "restart" });
  const isAccepted = await (byHttp
    ? tellByHttp(stage, `${to}/${key}`, { Data: value, Start: {} })
    : stage.ask(byClient()));
  const isDebounced = model.code.window === "debounce";
  if (isAccepted) model.events.push({ to, key, event, atMs: stage.nowMs, isDebounced, handlings: new Set() });
}

/** The call is refused while no worker has declared the limit. */
async function setLimit(stage: Stage, action: SetLimit): Promise<void> {
  const { model, client } = stage;
  const limit = allLimits(model.setting).find((one) => limitId(one) === action.limit);
  if (limit === undefined) return;
  const values = {
    [kindOf(limit)]: action.value === null ? null : valueText(limit, action.value),
    ...(action.tenant === undefined ? { keyed: limit.isKeyed === true } : { key: action.tenant }),
  };
  if (await stage.ask(client.setLimit(limit.name, values))) model.values.set(action, stage.nowMs);
}

async function deploy(stage: Stage, action: Deploy): Promise<void> {
  const { model, fleet } = stage;
  fleet.kill(({ codes }) => codes !== undefined);
  model.deploy(action, stage.nowMs);
  if (action.isHigher) stage.violations.push(...(await checkCode(stage.client, model)));
  for (let count = 0; count < action.workers; count++) fleet.start({ build: stage.build(), codes: model.codes });
}

function startLowerWorker(stage: Stage): void {
  const { model, fleet } = stage;
  if (model.codes.length === 1) return;
  model.hasLowerWorker = true;
  fleet.start({ build: stage.build(), codes: model.codes.slice(0, 1) });
}

/** The call needs a worker. A story has one schedule at most. */
async function schedule(stage: Stage, workflow: WorkflowName, job: Job): Promise<void> {
  const { model, client } = stage;
  if (model.schedule || model.workers === 0) return;
  const origin = model.originOf({ name: `${workflow}/${scheduleName}`, workflow, way: "schedule", job });
  const target = workflowOf(stage.build(), model.code, workflow);
  await stage.ask(schedules(client).set(scheduleName, target, job, { every: scheduleEveryMs, overlap: "allow" }));
  model.schedule = { origin, sinceMs: stage.nowMs };
}
