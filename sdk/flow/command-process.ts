/**
 * The process that changes a running flow: it sends a command to the flow and waits for the answer.
 */
import { Failure } from "../values/errors.js";
import { inboxChannel } from "../../protocol/names.js";
import type { ProcessRef } from "../values/reference.js";
import { process, type ProcessDefinition } from "../process/definition.js";
import type { SentCommand } from "./flow-process.js";
import type { Command } from "./commands.js";
import { readSteps } from "./step.js";
import type { OwnContext } from "../process/instance.js";

export interface CommandInput {
  /** ID of the execution. */
  readonly flow: string;
  readonly command: Command;
}

/** The name by which clients start it. */
export const commandRef: ProcessRef<CommandInput, null> = { name: "flow.command", version: "1" };

export const commandProcess: ProcessDefinition<CommandInput, null> = process(
  commandRef.name,
  { version: commandRef.version },
  async (p, { flow, command }) => {
    (p as OwnContext).instance.forbidRetry();
    const checked = command.do === "append" ? { ...command, steps: readSteps(command.steps) } : command;
    const promise = p.promise<null>();
    const over = p.result(flow);
    const told: SentCommand = { command: checked, reply: promise.id };
    const sent = await p.select({ told: p.send<SentCommand>(inboxChannel(flow), told), over });
    // The flow may have taken the command and then ended. Its answer counts more than its end.
    const r = sent.tag === "over" ? sent : await p.select({ answer: promise, over }, { choice: "order" });
    if (r.tag === "over") throw new Failure(`flow ${flow} is over`, { code: "over" });
    if (!r.ok) throw r.error;
    return r.value;
  },
);
