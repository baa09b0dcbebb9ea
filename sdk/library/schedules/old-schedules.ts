/**
 * Continues old schedules. The scheduler of 0.2.0 keeps only its last two runs, and queues a run behind a single other one.
 * Up to 0.5.0, a plan lacks `hasValue`.
 *
 * This is workflow code that stored journals replay, so it cannot be a conversion in migrations/.
 */
import type { RunContext } from "../../workflow/context.ts";
import { mapped, unescaped } from "../../../protocol/forms.ts";
import { isEscaped } from "../../../protocol/large-values.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { queuedName } from "../../../runs/format/internal.ts";
import { define } from "../../workflow/definition.ts";
import type { Run } from "./overlap.ts";
import { lookAt, lookEvery, mayBeOpen, type Start } from "./runs.ts";

/** Holds back the runs that such a scheduler has queued. */
export const releasedHolder = define(
  queuedName,
  { version: 1 },
  async (p, { before, run, input, id }: Start & { readonly before: string }) => {
    await p.loop(null, async (_, p) => {
      const { tag } = await p.select({ over: p.run(before).result(), look: p.after(lookEvery) });
      return tag === "look" && mayBeOpen(await lookAt(p, before)) ? null : p.done();
    });
    return p.call<Json, unknown>({ ...run, bound: true }, input, { id });
  },
);

/** Such a scheduler stores these fields in place of `runs`. Each is the ID of a run, or of its holder. */
export interface OldRuns {
  readonly last?: string | undefined;
  readonly before?: string | undefined;
}

/** Its worker may have begun the current message, so this makes the operations that the journal then has. */
export async function lookAtOldRuns(p: RunContext, { last, before }: OldRuns): Promise<void> {
  for (const id of [last, before]) if (id !== undefined) await lookAt(p, id);
}

/** @param workflow the name of the workflow that the schedule starts */
export function oldRunsOf({ before, last }: OldRuns, workflow: string | undefined): Run[] {
  const runOf = (id: string): Run =>
    id.startsWith(`${queuedName}/`) ? { id: workflow + id.slice(queuedName.length), holder: id } : { id };
  return [before, last].flatMap((id) => (id === undefined ? [] : runOf(id)));
}

/** The workflow of an old plan of a schedule. That plan has the output of its schema. */
export function ofOldPlan<Target extends object>(target: Target): Target {
  return { ...target, givesOutput: true };
}

/** An old plan has its input in the stored form, which its message has escaped once more. */
export function inputOfOldPlan(input: Json): Json {
  return mapped(input, (part) => (isEscaped(part) ? unescaped(part) : undefined));
}
