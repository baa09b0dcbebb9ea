/**
 * The tools of the agent. `refund` needs an approval, and `look` needs none. The input says how a call behaves.
 */
import { jsonSchema, tool, type ToolSet } from "ai";
import { stepOf } from "../../sdk/ai.ts";
import type { Gates } from "./gates.ts";
import type { History } from "./history.ts";

/** At a cancellation, a slow call throws, a finishing one returns its receipt, and a deaf one continues. */
export const manners = ["quick", "failing", "slow", "finishing", "deaf", "reporting"] as const;

export interface Input {
  readonly order: number;
  readonly manner: (typeof manners)[number];
}

/** The error of a failing call has it. */
export const secret = "hunter2";
export const toolApproval = { refund: "user-approval" } as const;

interface Surroundings {
  readonly history: History;
  readonly gates: Gates;
}

const inputSchema = jsonSchema<Input>({ type: "object" });

/** @param whileAlive never resolves in a worker that was killed */
export function toolsOf(run: string, whileAlive: () => Promise<void>, { history, gates }: Surroundings): ToolSet {
  async function* execute(name: string, { order, manner }: Input, key: string, signal: AbortSignal | undefined) {
    await whileAlive();
    history.add({ is: "execution", tool: name, order, run, key });
    history.note(`${run} executes ${name} ${order}`);
    if (manner === "failing") throw new Error(`the password ${secret} is wrong`);
    if (manner === "reporting") yield "half done";
    if (manner !== "quick") await gates.pass(`${name} ${order}`, manner === "deaf" ? undefined : signal);
    if (manner === "slow" || manner === "reporting") signal?.throwIfAborted();
    yield `receipt ${order}`;
  }
  const named = (name: string) =>
    tool({
      inputSchema,
      execute: (input, options) => {
        const outputs = execute(name, input, stepOf(options).idempotencyKey, options.abortSignal);
        return input.manner === "reporting" ? outputs : outputs.next().then(({ value }) => value);
      },
    });
  return { refund: named("refund"), look: named("look") };
}
