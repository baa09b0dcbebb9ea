/**
 * Performs the verbs that change runs, and notes in the model what they allow.
 */
import { isSlctError } from "../../../sdk/client.js";
import type { Model, Run } from "./model.js";
import { repair, resumeMany } from "./repairs.js";
import { runPath, type Stage } from "./stage.js";
import { unreachable, type Steer, type SteerMany } from "./story.js";

export async function steer(stage: Stage, action: Steer): Promise<void> {
  const { model, client } = stage;
  const run = model.find(action.run);
  if (run === undefined) return;
  const { verb, byHttp } = action;
  const request = (byClient: () => Promise<unknown>, body = {}) =>
    byHttp ? stage.http(run.name, { method: "POST", path: runPath(run.id, verb), body }) : stage.ask(byClient());
  switch (verb) {
    case "cancel":
      noteEnd(stage, run, verb);
      // After a lost answer, the client can report false for its own cancellation.
      return void (await request(() =>
        client
          .run(run.id)
          .cancel()
          .then(() => true),
      ));
    case "terminate":
      noteEnd(stage, run, verb);
      return void (await request(() => client.run(run.id).terminate()));
    case "retry":
      if (action.mends) stage.mended.add(run.job.n);
      await noteRetry(stage, run);
      return void (await repair(stage, run, { ...action, verb }));
    case "settle":
      if (await repair(stage, run, { ...action, verb })) model.retried.set(run.id, []);
      return;
    case "reset":
      return reset(stage, run, action);
    case "fork": {
      const { key = "fork", from } = action;
      const id = `${run.workflow}/${key}`;
      model.expected.set(id, { ...run, name: id, parent: undefined, isFork: true });
      return void (await request(() => client.fork(run.id, { id, ...(from && { from }) }), { ID: id, From: from }));
    }
    case "pause":
      if (run.endedMs !== undefined) return;
      run.mayPause = true;
      run.pausedMs = stage.nowMs;
      if (run.status === "running") run.pausedInLeaseMs = stage.nowMs;
      run.isHeldByOperator ||= model.interruptedMs(run) <= stage.nowMs;
      return void (await stage.ask(client.pauseState(run.id)));
    case "resume":
      run.isHeldByOperator = false;
      return void (await repair(stage, run, { ...action, verb }));
    case "delete":
      if (!(await stage.ask(client.deleteState(run.id, { force: true })))) return;
      run.isDeleted = true;
      if (run.endedMs === undefined) Object.assign(run, { status: "deleted", endedMs: stage.nowMs });
      return;
    default:
      return unreachable(verb);
  }
}

/** For the model, the run ends and is retried at the same moment. */
async function reset(stage: Stage, run: Run, action: Steer): Promise<void> {
  const endedMs = run.endedMs ?? stage.nowMs;
  if (!(await repair(stage, run, { ...action, verb: "reset" }))) return;
  Object.assign(run, { status: "reset", endedMs });
  stage.model.retried.set(run.id, []);
}

/** The model knows the runs that pass the filter. After a lost answer, the response would not list all of them. */
export async function steerMany(stage: Stage, action: SteerMany): Promise<void> {
  const { verb, prefix } = action;
  if (verb === "resume") return resumeMany(stage, prefix);
  for (const run of targetsOf(stage.model, action)) {
    if (verb !== "retry") noteEnd(stage, run, verb);
    else {
      stage.mended.add(run.job.n);
      await noteRetry(stage, run);
    }
  }
  await stage.ask(stage.client.changeRuns(verb, { prefix }));
}

export function targetsOf(model: Model, { verb, prefix }: SteerMany): Run[] {
  const failed = model.runs.filter((run) => run.status === "failed" && !run.isDeleted && model.find(run.id) === run);
  return (verb === "retry" ? failed : model.open).filter(({ id }) => id.startsWith(prefix));
}

/** The cluster may refuse these requests. The schedule must go on in any case. */
export async function steerOwn(stage: Stage, verb: "cancel" | "terminate"): Promise<void> {
  const { States } = await stage.client.listStates({ prefix: "slct.schedule", status: "waiting" });
  for (const { ID } of States) await stage.cluster.complete(stage.client.run(ID)[verb]().catch(refused));
}

function noteEnd({ nowMs }: Stage, run: Run, verb: "cancel" | "terminate"): void {
  if (run.endedMs !== undefined) return;
  if (verb === "terminate") run.isTerminated = true;
  else run.cancelledMs ??= nowMs;
}

/** A retry also retries the child that has failed, or starts it again. */
async function noteRetry({ model, client }: Stage, run: Run): Promise<void> {
  const plan = await client.previewRetry(run.id).catch(refused);
  if (plan === undefined) return;
  const own = plan.Again.filter(({ ID, Kind }) => ID === run.id && (Kind === "step" || Kind === "call"));
  const repeats = own.flatMap(({ Child, Name }) => Child ?? Name ?? []).filter((work) => !work.startsWith("bank/"));
  model.retried.set(run.id, repeats);
  const child = model.childOf(run);
  if (child) model.retried.set(child.id, []);
}

function refused(error: unknown): undefined {
  if (isSlctError(error) && ["bad_request", "not_failed", "not_found"].includes(error.code)) return undefined;
  throw error;
}
