/**
 * Process code about the runs of a schedule: looks how they stand, and holds one back until the others have ended.
 */
import { resultChannel } from "../../../protocol/frozen/names.js";
import { queuedName } from "../../../protocol/internal.js";
import { otherwise, recv, type Json } from "../../client.js";
import type { ProcessRef } from "../../values/reference.js";
import type { MessageRef, RunOptions } from "../../values/start.js";
import type { ProcessContext } from "../../process/context.js";
import { process } from "../../process/definition.js";
import type { OwnContext } from "../../process/instance.js";
import { isAlive, type Run, type Seen } from "./overlap.js";

/** The process to start, as JSON. */
export type Target = Pick<
  ProcessRef<Json, unknown> & MessageRef,
  "name" | "version" | "task" | "within" | "timeout" | "priority" | "isExternal" | "isUnpinned" | "isByName"
>;

interface Start extends Pick<RunOptions, "labels"> {
  readonly run: Target;
  readonly input: Json;
  /** The key of the run. */
  readonly id: string;
}

/** How often a holder checks that the run for which it waits has not been deleted. */
const lookEvery = "10m";

/** Starts a run when all earlier ones have ended, and ends with its result. */
export const holder = process(
  queuedName,
  { version: 2 },
  async (p, { earlier, run, input, id, labels }: Start & { readonly earlier: readonly Run[] }) => {
    await p.loop(null, async (_, p) => {
      const first = (await lookAtAll(p, earlier)).find(isAlive);
      if (first === undefined) return p.done();
      const awaited = (first.standing === "held" && first.holder) || first.id;
      await p.select({ over: p.result(awaited), look: p.after(lookEvery) });
      return null;
    });
    const result = p.call<Json, unknown>({ ...run, bound: true }, input, { id, labels });
    const deleted = p.go((p) =>
      p.loop(null, async (_, p) => {
        await p.sleep(lookEvery);
        return (await exists(p, `${run.name}/${id}`)) === false ? p.done() : null;
      }),
    );
    const end = await p.select({ result, deleted });
    if (!end.ok) throw end.error;
    return end.tag === "result" ? end.value : null;
  },
);

/** For the runs that release 0.2.0 has queued. */
export const releasedHolder = process(
  queuedName,
  { version: 1 },
  async (p, { before, run, input, id }: Start & { readonly before: string }) => {
    await p.loop(null, async (_, p) => {
      const { tag } = await p.select({ over: p.result(before), look: p.after(lookEvery) });
      return tag === "look" && mayBeOpen(await lookAt(p, before)) ? null : p.done();
    });
    return p.call<Json, unknown>({ ...run, bound: true }, input, { id });
  },
);

export function lookAtAll(p: ProcessContext, runs: readonly Run[]): Promise<Seen[]> {
  return Promise.all(runs.map(async (run) => ({ ...run, standing: await p.go((p) => standingOf(p, run)) })));
}

async function standingOf(p: ProcessContext, { id, holder }: Run): Promise<Seen["standing"]> {
  // The holder comes first: once it has ended, it cannot start the run after the look at that.
  const isHolding = holder !== undefined && mayBeOpen(await lookAt(p, holder));
  const sight = await lookAt(p, id);
  if (sight === "unknown" && holder === undefined) return "open";
  if (sight === "unknown" || sight === "absent") return isHolding ? "held" : "gone";
  return sight;
}

/** `unknown`: it has no result, and this worker cannot ask whether it exists. */
type Sight = "open" | "failed" | "over" | "absent" | "unknown";

function mayBeOpen(sight: Sight): boolean {
  return sight === "open" || sight === "unknown";
}

/** Journals of release 0.2.0 have the same two operations. */
export async function lookAt(p: ProcessContext, id: string): Promise<Sight> {
  // A run that has restarted under this ID counts too, so the receive does not name the one that the schedule has started.
  const over = Object.assign(p.result(id), { body: recv(resultChannel(id)).body });
  const end = await p.select({ over, runs: otherwise() });
  if (end.tag === "over") return end.ok || end.error.code === "cancelled" ? "over" : "failed";
  // A run that was deleted never has a result.
  const isThere = await exists(p, id);
  return isThere === null ? "unknown" : isThere ? "open" : "absent";
}

function exists(p: ProcessContext, id: string): Promise<boolean | null> {
  return p.step("look", () => (p as OwnContext).instance.settings.hasState?.(id) ?? null).catch(() => null);
}
