/**
 * A call that has ended with an error may have had its effect. If the model repeats it, the new call gets the same
 * idempotency key, as a further attempt of a step would.
 */
import { canonical } from "../../../runs/format/values/input-hash.js";
import type { Json } from "../../../protocol/http/responses.js";
import type { Call, PastRound } from "../agent/types.js";

/** Gives each call the key of an earlier one with the same tool and input, whose effect is still unknown. */
export function withEarlierKeys(calls: readonly Call[], past: readonly PastRound[]): readonly Call[] {
  const unsure = new Map<string, Call>();
  for (const { answer, outcomes } of past) {
    for (const [at, call] of answer.calls.entries()) {
      const { end, unsureKey } = outcomes[at] ?? {};
      if (unsureKey !== undefined) unsure.set(unsureKey, call);
      else if (call.key !== undefined && end && "output" in end) unsure.delete(call.key);
    }
  }
  return calls.map((call) => {
    const [key] = [...unsure].find(([, earlier]) => textOf(earlier) === textOf(call)) ?? [];
    if (key === undefined) return call;
    unsure.delete(key);
    return { ...call, key };
  });
}

function textOf({ toolName, input }: Call): string {
  return canonical([toolName, input as Json]);
}
