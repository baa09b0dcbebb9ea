/**
 * Workflow code about the runs of a schedule. It finds out their standing, and holds one back until the others have
 * ended.
 */
import { resultChannel } from "../../../protocol/frozen/names.ts";
import { queuedName } from "../../../runs/format/internal.ts";
import { isTimeOfKey } from "../../../runs/format/schedule-keys.ts";
import { otherwise, recv, type Json } from "../../client.ts";
import { ignoring } from "../../values/errors.ts";
import type { DefinitionRef } from "../../values/reference.ts";
import type { MessageRef, RunOptions } from "../../values/start.ts";
import type { RunContext } from "../../workflow/context.ts";
import { define } from "../../workflow/definition.ts";
import type { OwnContext } from "../../workflow/replay/instance.ts";
import { isAlive, type Run, type RunWithStanding } from "./overlap.ts";

/** The workflow to start, as JSON. */
export type Target = Pick<
  DefinitionRef<Json, unknown> & MessageRef,
  "name" | "version" | "task" | "within" | "timeout" | "priority" | "isExternal" | "isUnpinned" | "isByName"
>;

export interface Start extends Pick<RunOptions, "labels"> {
  readonly run: Target;
  readonly input: Json;
  /** The key of the run. */
  readonly id: string;
}

/** How often a holder checks that the run for which it waits has not been deleted. */
export const lookEvery = "10m";

/** A look that fails for some minutes gives no answer, because it must not pause its schedule. */
const looking = { retry: { attempts: 10 } };

/** Starts a run when all earlier ones have ended, and ends with its result. */
export const holder = define(
  queuedName,
  { version: 2 },
  async (p, { earlier, run, input, id, labels }: Start & { readonly earlier: readonly Run[] }) => {
    await p.loop(null, async (_, p) => {
      const first = (await lookAtAll(p, earlier)).find(isAlive);
      if (first === undefined) return p.done();
      const awaited = (first.standing === "held" && first.holder) || first.id;
      await p.select({ over: p.run(awaited).result(), look: p.after(lookEvery) });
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

/**
 * The entry with which a schedule finds the runs that it has forgotten, and that a repair has opened again. The entry
 * has the form of a run, so that journals with and without it ask for the same operations.
 * @param prefix the beginning of the IDs of the runs, up to their time
 * @returns nothing if this worker cannot list runs
 */
export function forgottenRuns(p: RunContext, prefix: string): Run[] {
  return (p as OwnContext).instance.settings.repairedRuns ? [{ id: `${prefix}~forgotten`, prefix }] : [];
}

export async function lookAtAll(p: RunContext, runs: readonly Run[]): Promise<RunWithStanding[]> {
  const known = new Set(runs.map(({ id }) => id));
  async function look(p: RunContext, run: Run): Promise<RunWithStanding[]> {
    if (run.prefix === undefined) return [{ ...run, standing: await standingOf(p, run) }];
    const repaired = await lookForRepaired(p, run.id, run.prefix);
    return repaired.filter((id) => !known.has(id)).map((id) => ({ id, standing: "open" }));
  }
  return (await Promise.all(runs.map((run) => p.go((p) => look(p, run))))).flat();
}

/**
 * This makes the same two operations as {@link lookAt}, so that journals fit both. So the result of the step may
 * be a boolean.
 */
async function lookForRepaired(p: RunContext, id: string, prefix: string): Promise<readonly string[]> {
  if (await endOf(p, id)) return [];
  const { repairedRuns } = (p as OwnContext).instance.settings;
  async function find(): Promise<string[] | false> {
    const all = (await repairedRuns?.(prefix).catch(ignoring("forbidden"))) ?? [];
    const own = all.filter((one) => isTimeOfKey(one.slice(prefix.length)));
    return own.length > 0 && own;
  }
  const found = await p.step("look", find, looking).catch(() => false);
  return Array.isArray(found) ? found : [];
}

async function standingOf(p: RunContext, { id, holder }: Run): Promise<RunWithStanding["standing"]> {
  // The holder is checked first, because once it has ended, it cannot start the run after the run was checked.
  const isHolding = holder !== undefined && mayBeOpen(await lookAt(p, holder));
  const sight = await lookAt(p, id);
  if (sight === "unknown" && holder === undefined) return "open";
  if (sight === "unknown" || sight === "absent") return isHolding ? "held" : "gone";
  return sight;
}

/** `unknown` means that the run has no result, and that this worker cannot ask whether it exists. */
type Sight = "open" | "failed" | "over" | "absent" | "unknown";

export function mayBeOpen(sight: Sight): boolean {
  return sight === "open" || sight === "unknown";
}

/** Stored journals have exactly these two operations, so they must not change. */
export async function lookAt(p: RunContext, id: string): Promise<Sight> {
  const end = await endOf(p, id);
  if (end) return end;
  // A run that was deleted never has a result.
  const isThere = await exists(p, id);
  if (isThere === null) return "unknown";
  return isThere ? "open" : "absent";
}

async function endOf(p: RunContext, id: string): Promise<"over" | "failed" | undefined> {
  // A run that has restarted under this ID counts too, so the receive does not name the one that the schedule has started.
  const over = Object.assign(p.run(id).result(), { body: recv(resultChannel(id)).body });
  const end = await p.select({ over, runs: otherwise() });
  if (end.tag !== "over") return undefined;
  return end.ok || end.error.code === "cancelled" ? "over" : "failed";
}

function exists(p: RunContext, id: string): Promise<boolean | null> {
  return p.step("look", () => (p as OwnContext).instance.settings.hasState?.(id) ?? null, looking).catch(() => null);
}
