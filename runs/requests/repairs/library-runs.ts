/**
 * Refuses the repairs that could repeat or lose an event of a batch, a debounce, a schedule or an object.
 *
 * Their code hands each event on once, and relies on its journal for that. So such a run may continue where it is, but
 * never goes back and never drops work, not even with `force`. rules/rewind/ refuses that for the run of an object,
 * because only its journal shows what it is.
 */
import { isMessage } from "../../../protocol/names.ts";
import { isOfSchedule } from "../../format/internal.ts";
import { pauseReason } from "../../format/pauses.ts";
import type { RepairRequest, RepairVerb } from "../../format/repairs/repair.ts";
import { readAs } from "../../format/format.ts";
import type { LoopFrame } from "../../format/run.ts";
import { valueIn } from "../../format/values/spill.ts";
import type { RunView } from "../../views/summary.ts";
import type { StateApi } from "../service.ts";
import { journalPage, journalPages } from "../states.ts";

/**
 * The operation of the loop in the workflow of a batch or a debounce. The state of that loop has the rule of the open
 * window.
 */
const windowLoop = "1.1";
const ruleFields = ["quietMs", "waitMs", "most"];

/** @throws `bad_request` */
export async function checkLibraryRun(
  service: StateApi,
  view: RunView,
  verb: RepairVerb | "fork",
  request: RepairRequest = {},
): Promise<void> {
  const objection = dropsWork(view, verb, request) && (await objectionTo(service, view));
  if (!objection) return;
  const instead = verb === "resume" ? "Deploy the code that it has begun with, and only resume it." : objection.instead;
  throw service.error("bad_request", `${view.state.ID} ${objection.is}, so this ${verb} is refused. ${instead}`);
}

/** Whether the repair does more than to continue the run. */
function dropsWork({ run, state }: RunView, verb: RepairVerb | "fork", request: RepairRequest): boolean {
  const maySetAside = request.Force === true || request.Accept !== undefined;
  if (verb === "resume") return maySetAside && state.PausedReason?.startsWith(pauseReason("code_changed", "")) === true;
  const setsAside = maySetAside && Boolean(run?.followed?.length);
  return verb !== "retry" || setsAside || request.From !== undefined || request.DropSignals === true;
}

async function objectionTo(service: StateApi, view: RunView): Promise<{ is: string; instead: string } | undefined> {
  if (isOfSchedule(view.state.ID))
    return { is: "is part of a schedule, which starts each run once", instead: "Repair the run that it has started." };
  if (isMessage(view.ownId))
    return { is: "is part of an object, which handles each message once", instead: "Send a new message." };
  const { rule } = Object((await frameOfWindow(service, view))?.carry) as { readonly rule?: unknown };
  if (!ruleFields.every((field) => field in Object(rule))) return undefined;
  const is = "collects the events of a batch or a debounce, and hands each on once";
  return { is, instead: "Repair the runs that it has started, or add the events again." };
}

/** Undefined if the run has no such loop, or has not begun it. It has not read an event then. */
async function frameOfWindow(
  service: StateApi,
  { state, run, done }: RunView,
): Promise<Partial<LoopFrame> | undefined> {
  if (run?.keep !== "result") return undefined;
  const from = run.spilled?.[windowLoop];
  if (from !== undefined)
    return valueIn((await journalPage(service, state.ID, { from, limit: 1 })).entries, windowLoop);
  const open = run.loops?.[windowLoop];
  if (open !== undefined || done === undefined) return open;
  // The entry of a loop that has failed keeps its last iteration.
  for await (const entries of run.journal ? [run.journal] : journalPages(service, state)) {
    const end = entries.find(({ op }) => op === windowLoop);
    if (end) return readAs(end, "loop")?.failedIteration?.frame;
  }
  return undefined;
}
