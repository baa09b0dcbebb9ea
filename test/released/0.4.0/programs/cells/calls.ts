/**
 * Calls between cells, which share no log. Copy this file into your project: docs/scaling.md.
 *
 * The caller makes a promise, and starts a wrapper in the other cell. The wrapper calls the workflow there, and settles
 * the promise. Neither side holds a worker while it waits.
 */
import type { Shape, WorkflowRef } from "slct/client";
import { Failure, isSlctError, workflow } from "slct/sdk";
import type { Client, RetryPolicy, Settled, Workflow, WorkflowContext } from "slct/sdk";

/**
 * For a step that uses another cell. Its attempts take about two hours at most. They must end while that cell still
 * recognizes a repeated request, which is a day by default. A refusal fails the step at once, with its code.
 */
export const acrossCells: RetryPolicy = {
  attempts: 80,
  max: "1m",
  never: ["unauthorized", "forbidden", "bad_id", "bad_request", "too_large", "invalid_value", "not_found", "ended"],
};

interface Request {
  readonly input: unknown;
  /** The namespace of the caller, and the ID of its promise there. */
  readonly from: string;
  readonly promise: string;
}

export interface CallOptions {
  /** The client of the callee's namespace. */
  readonly to: Client;
  /** The namespace of the caller. */
  readonly from: string;
  /** It is required, because a restore of either cell can lose the call. The callee may still run after it. */
  readonly timeout: string;
}

const wrapperName = (callee: string) => `${callee}.call`;

/** Runs `callee` once in another cell, and returns its result. @throws Failure that of the callee, or `timeout` */
export async function callCell<Input, Output>(
  p: WorkflowContext,
  callee: WorkflowRef<Input, Output, Shape>,
  input: Input,
  { to, from, timeout }: CallOptions,
): Promise<Output> {
  const call = async (p: WorkflowContext) => {
    const answer = p.promise<Output>();
    const request: Request = { input, from, promise: answer.id };
    await p.step(
      `call ${callee.name}`,
      // All attempts have the same key, so they start one run.
      async ({ idempotencyKey, signal }) =>
        (await to.start(wrapperName(callee.name), request, { id: idempotencyKey, timeout, signal })).id,
      { retry: acrossCells },
    );
    return await answer;
  };
  return p.scope(call, { timeout });
}

/**
 * Lets other cells call `callee`. Give the result to the workers of its own cell.
 * @param callers a client for each namespace that may call it
 */
export function answering<Input, Output>(callee: Workflow<Input, Output>, callers: ReadonlyMap<string, Client>) {
  return workflow(wrapperName(callee.name), { version: 1 }, async (p, { input, from, promise }: Request) => {
    const caller = callers.get(from);
    if (caller === undefined)
      throw new Failure(`add a client for the namespace ${from} to answering()`, { code: "unknown_caller" });
    const outcome = await p.select({ ended: p.call(callee, input as Input) });
    await p.step("answer", () => settle(caller, promise, outcome), { retry: acrossCells });
  });
}

async function settle(caller: Client, promise: string, outcome: Settled<unknown>): Promise<void> {
  try {
    await (outcome.ok ? caller.resolve(promise, outcome.value) : caller.reject(promise, outcome.error));
  } catch (error) {
    // An earlier attempt has settled the promise, and its response was lost.
    if (!isSlctError(error, "closed")) throw error;
  }
}
