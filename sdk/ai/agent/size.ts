/**
 * Models and tools decide the size of what the steps of an agent return. A result that is too large fails its step, and so
 * does not pause the run.
 */
import type { StepContext } from "../../workflow/context.ts";
import { excessOf } from "../../workflow/steps/room.ts";
import { Failure } from "../../values/errors.ts";
import { store } from "../../values/stored/json.ts";

/** @throws Failure `too_large`; SlctError `not_durable` if the result is no JSON */
export async function checkFits(step: StepContext, result: unknown, what: string): Promise<void> {
  const excess = await excessOf(step, store(result, what, "not_durable").value);
  if (excess === undefined) return;
  const message = `${what} is too large: it ${excess.text}`;
  // The model and the page get the message, and the advice is of no use to them.
  if (excess.advice !== undefined) step.log.warn(`${message}: ${excess.advice}`);
  throw new Failure(message, { code: "too_large", maybeDone: true });
}
