/**
 * Performs a repair of any run: first as a dry run, and then with a reason that no other repair has. The timeline must show that
 * reason once if the repair was accepted, and otherwise not at all.
 */
import type { Client } from "../../../sdk/client.js";
import { checkRepairs } from "./checks/stored.js";
import type { Run } from "./model.js";
import { runPath, type Stage } from "./stage.js";
import { unreachable, type Repair } from "./story.js";

/** @returns whether it was accepted */
export async function repair(stage: Stage, { id, name }: Pick<Run, "id" | "name">, action: Repair): Promise<boolean> {
  const reason = `at ${stage.nowMs}`;
  const { route, body, call } = formsOf(stage.client, id, action);
  await stage.dryRun(call({ reason, dryRun: true }));
  const isAccepted = await (action.byHttp
    ? stage.http(name, { method: "POST", path: runPath(id, route), body: { ...body, Reason: reason } })
    : stage.ask(call({ reason })));
  await note(stage, id, { reason, isAccepted });
  return isAccepted;
}

export async function resumeMany(stage: Stage, prefix: string): Promise<void> {
  const { model, client } = stage;
  const reason = `at ${stage.nowMs}`;
  await stage.dryRun(client.changeRuns("resume", { prefix }, { reason, dryRun: true }));
  await stage.ask(client.changeRuns("resume", { prefix }, { reason }));
  for (const { id, status } of [...model.open, ...model.accounts.values()])
    if (status === "paused") await note(stage, id, { reason, isAccepted: id.startsWith(prefix) });
}

async function note(stage: Stage, id: string, made: { reason: string; isAccepted: boolean }): Promise<void> {
  const { model, client } = stage;
  model.repairs.push({ id, createdMs: model.find(id)?.createdMs, ...made });
  stage.violations.push(...(await checkRepairs(client, model, id)));
}

/** A repair over HTTP, and in the client. */
interface Forms {
  readonly route: string;
  readonly body: object;
  readonly call: (options: { reason: string; dryRun?: boolean }) => Promise<unknown>;
}

function formsOf(client: Client, id: string, { verb, from = "start" }: Repair): Forms {
  const run = client.run(id);
  switch (verb) {
    case "retry":
      return { route: verb, body: {}, call: (options) => run.retry(options) };
    case "try now":
      return { route: "retry", body: { Now: true }, call: (options) => run.retry({ ...options, now: true }) };
    case "settle": {
      const value = "by hand";
      return {
        route: verb,
        body: { Step: from, Value: value },
        call: (options) => run.settle(from, { value }, options),
      };
    }
    case "reset":
      return { route: verb, body: { From: from }, call: (options) => run.reset(from, options) };
    case "resume":
      return { route: verb, body: {}, call: (options) => run.resume(options) };
    default:
      return unreachable(verb);
  }
}
