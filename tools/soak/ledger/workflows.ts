/**
 * The workflows that execute the programs of the ledger. Each run draws its program from the seed in its path.
 */
import { activity, channel, Failure, implement, typed, workflow, type Workflow } from "slct/sdk";
import { numbersOf, workflowNames, type WorkflowName } from "../../ledger/case.ts";
import type { Order, Output } from "../../ledger/history.ts";
import { execute, type Code, type Input, type Outside } from "../../ledger/program/statements.ts";
import { caseOf, seedOf } from "./cases.ts";

/** Only the death of a worker leads to a further attempt. */
const retry = { attempts: 10, first: 1, max: 1 };
const bill = activity<Order, string>("billing", "bill", { retry });

/** For code that executes no step. */
export const nowhere: Outside = {
  callBank: () => Promise.reject(new Error("a step has executed outside of a worker")),
  report: () => undefined,
};

/** The first workflow is `main`. */
export function ledgerDefinitions(outside: Outside) {
  const workflows: Workflow<Input, Output>[] = [];
  for (const name of workflowNames.toReversed()) workflows.unshift(workflowOf(name, workflows[0], outside));
  return { workflows, activities: [implement(bill, outside.callBank)] };
}

function workflowOf(name: WorkflowName, child: Code["child"], outside: Outside): Workflow<Input, Output> {
  const shared = { ...outside, version: 1, hasBug: false, Failure, channel, retry, bill, credit: noObject };
  return workflow(name, { version: 1, signals: { note: typed<string>() } }, (p, input: Input) => {
    const path = input.path ?? p.info.key + (input.life ?? "");
    const { program } = caseOf(seedOf(path));
    const next = workflowNames[workflowNames.indexOf(name) + 1];
    const code: Code = { ...shared, numbers: numbersOf(program), child: next && program[next] && child };
    const frame = { p, code, input, path, suffix: "", item: input.item, errorEndsPlaces: true };
    return execute(program[name]?.body ?? [], frame);
  });
}

function noObject(): never {
  throw new Error("the programs of the soak test have no objects");
}
