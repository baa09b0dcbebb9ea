/**
 * The operator, who knows nothing of chats and repairs their turns like any other runs.
 */
import { questionStep } from "../../protocol/names.ts";
import type { RecordOut, RetryOut } from "../../protocol/http/runs.ts";
import { isSlctError } from "../../sdk/values/errors.ts";
import type { Action, Verb } from "./case.ts";
import { turnPrefix, type Stage } from "./stage.ts";
import type { Input } from "./tools.ts";

const refusals: readonly string[] = ["bad_request", "not_failed", "busy", "ended", "version_mismatch"];

export async function operate(stage: Stage, verb: Verb, action: Action): Promise<void> {
  const { cluster, history } = stage;
  const { Runs } = await cluster.client.listRuns({ prefix: turnPrefix });
  const fitting = Runs.filter(({ Status }) => verb !== "retry" || Status === "failed");
  const run = fitting.at(-1 - (action.back % fitting.length))?.ID;
  if (run === undefined) return;
  try {
    await carryOut(stage, verb, run, action);
  } catch (error) {
    if (!isSlctError(error) || !refusals.includes(error.code)) throw error;
    history.note(`the operator is refused: ${error.message}`);
  }
}

async function carryOut(stage: Stage, verb: Verb, run: string, action: Action): Promise<unknown> {
  const { cluster, history } = stage;
  const { client } = cluster;
  if (verb === "reset" || verb === "fork") return rewind(stage, verb, run, action);
  history.note(`the operator: ${verb} ${verb === "retry all" ? "failed runs" : run}`);
  const beganMs = history.now();
  const onRetried = (id: string) => history.add({ is: "repair", verb, beganMs, run: id, original: id, asksAgain: [] });
  switch (verb) {
    case "cancel":
      return client.run(run).cancel();
    case "terminate":
      return client.run(run).terminate();
    case "retry":
      return client
        .run(run)
        .retry({ force: action.isVariant })
        .then(() => onRetried(run));
    case "retry all":
      return (await client.changeRuns("retry", { type: "chat" })).Changed.map(onRetried);
  }
}

async function rewind({ cluster, history }: Stage, verb: "reset" | "fork", original: string, action: Action) {
  const { client } = cluster;
  const { Records } = await client.getTimeline(original);
  const steps = Records.filter(({ Kind, Name }) => Kind === "step" && !Name?.startsWith("~"));
  const step = steps[action.choice % (steps.length + 1)];
  const options = { from: step?.Op ?? "start", force: action.isVariant };
  history.note(`the operator: ${verb} ${original} from ${options.from} ${step?.Name ?? ""}`);
  const beganMs = history.now();
  const onDone = (run: string, out: RetryOut) =>
    history.add({ is: "repair", verb, beganMs, run, original, asksAgain: questionsIn(out, steps) });
  if (verb === "reset")
    return onDone(original, await client.run(original).reset(options.from, { force: options.force }));
  const copy = { ...options, id: `copy-${action.text.split(" ")[0]}` };
  const preview = await client.previewFork(original, copy);
  onDone((await client.fork(original, copy)).id, preview);
}

/** The orders of the questions that a repair repeats. */
function questionsIn({ Again }: RetryOut, steps: readonly RecordOut[]): number[] {
  const questions = steps.filter(({ Name, Output }) => Name?.startsWith(questionStep) && Output !== undefined);
  const repeated = questions.filter(({ Op }) => Again.some((again) => again.Op === Op));
  return repeated.map(({ Output }) => (Output as unknown as Input).order);
}
