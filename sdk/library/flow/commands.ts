/**
 * The commands that change a flow while it runs.
 */
import { Failure } from "../../values/errors.ts";
import { checkGraph, dependants } from "./graph.ts";
import { readMessage, type MessageData } from "./message.ts";
import { find, isReplaced, succeed, type FlowRun, type StepRun } from "./run.ts";
import type { FlowStatus } from "./status.ts";
import type { FlowStep } from "./step.ts";

export type Command =
  | { readonly do: "append"; readonly steps: readonly FlowStep[] }
  | { readonly do: "remove"; readonly ids: readonly string[] }
  | { readonly do: "suspend" }
  | { readonly do: "resume" }
  | { readonly do: "set"; readonly id: string; readonly status: FlowStatus; readonly response?: MessageData };

/** @throws Failure if the command is refused. Nothing has changed then */
export function applyCommand(run: FlowRun, command: Command): void {
  if (run.ending) throw new Failure("the flow comes to its end", { code: "over" });
  switch (command.do) {
    case "append":
      return append(run, command.steps);
    case "remove":
      return remove(run, command.ids);
    case "suspend":
      run.status = "suspend";
      return;
    case "resume":
      run.status = "running";
      for (const one of run.steps) if (one.status === "failure" && !isReplaced(one)) reset(one);
      return;
    case "set":
      return set(run, command);
  }
  throw new Failure(`flows know no command ${String((command as { readonly do?: unknown }).do)}`, {
    code: "bad_command",
  });
}

function append(run: FlowRun, added: readonly FlowStep[]): void {
  const all = [...run.steps.map(({ step }) => step), ...added];
  checkGraph(all);
  run.steps.push(...added.map((step): StepRun => ({ step, status: "pending", begun: 0 })));
}

/** Removes steps with their fallbacks. */
function remove(run: FlowRun, given: readonly string[]): void {
  const ids = [...given];
  for (const id of ids) {
    const { fallback } = find(run, id).step;
    if (fallback !== undefined && !ids.includes(fallback)) ids.push(fallback);
  }
  const rest = run.steps.filter(({ step }) => !ids.includes(step.id));
  const steps = rest.map(({ step }) => step);
  for (const id of ids) {
    const { status, maybeDone } = find(run, id);
    if (status !== "pending" || maybeDone) {
      throw new Failure(`step ${id} has begun: it is ${status}`, { code: "begun", details: { Step: id } });
    }
    const by = [...dependants(steps, id)];
    if (by.length === 0) continue;
    const message = `step ${id} is required by ${by.join(", ")}`;
    throw new Failure(message, { code: "required", details: { Step: id, By: by } });
  }
  run.steps = rest;
}

/** Sets the status of a step by hand. */
function set(run: FlowRun, { id, status, response }: Extract<Command, { readonly do: "set" }>): void {
  const one = find(run, id);
  const isFree = one.status === "failure" && one.undo !== "running";
  const mayBe = isFree || (one.status === "pending" && status === "success");
  if (!mayBe || (status !== "pending" && status !== "success")) {
    throw new Failure(`step ${id} is ${one.status} and cannot be made ${status}`, { code: "begun" });
  }
  // Throws if the response is not JSON.
  const { header, body } = readMessage(response ?? { header: {}, body: "null" });
  reset(one);
  if (status === "success") succeed(run, one, { header, body: body.text });
}

function reset(one: StepRun): void {
  delete one.error;
  if (one.undo !== undefined) {
    one.undone = (one.undone ?? 0) + 1;
    delete one.undo;
    delete one.maybeDone;
    delete one.keys;
  }
  one.status = "pending";
}
