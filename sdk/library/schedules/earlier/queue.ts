/**
 * What the scheduler of 0.2.0 has stored. It keeps only its last two runs, and queues a run behind a single other one.
 */
import type { Json } from "../../../../protocol/responses.js";
import { queuedName } from "../../../../runs/format/internal.js";
import { define } from "../../../workflow/definition.js";
import type { Run } from "../overlap.js";
import { lookAt, lookEvery, mayBeOpen, type Start } from "../runs.js";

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

/**
 * The runs of a schedule whose state has no `runs` yet.
 *
 * @param ids the fields `before` and `last` of the state. Each is the ID of a run, or of its holder
 * @param workflow the name of the workflow that the schedule starts
 */
export function runsOfEarlierState(ids: readonly (string | undefined)[], workflow: string | undefined): Run[] {
  const runOf = (id: string): Run =>
    id.startsWith(`${queuedName}/`) ? { id: workflow + id.slice(queuedName.length), holder: id } : { id };
  return ids.flatMap((id) => (id === undefined ? [] : runOf(id)));
}
