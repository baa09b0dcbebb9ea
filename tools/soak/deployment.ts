/**
 * All that a TypeScript worker of the soak test serves. `slct run check` imports this module too.
 */
import { scheduler } from "slct/schedules";
import { agentOf, greeter } from "./agent.ts";
import { ledgerDefinitions, nowhere } from "./ledger/workflows.ts";
import { workflows as workflowsOf } from "./workflows.ts";

export function deployment(dir: string, { isNew }: { readonly isNew: boolean }) {
  return [...workflowsOf(dir, { isNew }).all, agentOf(dir), greeter, ...scheduler.workflows];
}

/** A check executes no step, so it needs no folder. */
export const workflows = [...deployment("", { isNew: true }), ...ledgerDefinitions(nowhere).workflows];
