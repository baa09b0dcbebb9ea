/**
 * The place that each attempt of a step with `rate` or `concurrency` takes before it begins, and frees at its end.
 *
 * Such a take has no entry in the journal and no number, so a deployment can add, change or remove the limits of a step
 * under open runs. It is stored like a place that a repaired run must take again, and only its own step waits for it.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { stepTakeEnding } from "../../../protocol/frozen/names.ts";
import type { SelectBody } from "../../../protocol/http/requests.ts";
import type { StateOut } from "../../../protocol/http/responses.ts";
import { placeName, readRetakeSelect, retakeSelect } from "../../../runs/format/run.ts";
import type { OpenStep } from "../open.ts";
import { freePlace, phaseOfStored, retakesOf, withPlaceName } from "./places.ts";
import { ensurePlaces, type HeldPlace, type Places } from "./records.ts";
import type { Run } from "../run.ts";

/** The most permits that the steps of a run hold or have asked for. A state has at most 1,000 places and 1,024 selects. */
const needsMax = 512;
/** The most steps of a run that wait at the same limits and keys, so that a backlog leaves room for other keys. */
const waitingMax = 64;
const noTake: HeldPlace["take"] = { Op: caseOps.take };

/** Call this when a step becomes due. It joins the queue of its run, unless the state has its take already. */
export function needPlace(run: Run, step: OpenStep): void {
  const { op, take } = step;
  const stored = run.stored.data.takes?.[op];
  if (stored !== undefined) {
    ensurePlaces(run).held.set(op, { take: take ?? noTake, phase: phaseOfStored[stored], isOfStep: true });
    if (take === undefined) freePlace(run, op);
  } else if (take !== undefined) {
    const name = queueNameOf(take);
    const { queues } = ensurePlaces(run);
    queues.set(name, (queues.get(name) ?? new Set()).add(step));
  }
}

/** Call this when an attempt has ended, or when its step is no longer open. */
export function leavePlace(run: Run, step: OpenStep): void {
  if (step.take === undefined || run.places === undefined) return;
  const { queues } = run.places;
  const name = queueNameOf(step.take);
  const queue = queues.get(name);
  if (queue?.delete(step) && queue.size === 0) queues.delete(name);
  freePlace(run, step.op);
}

/** Whether the step may not begin yet. One whose result is known needs no place. */
export function lacksPlace({ places, attempts }: Run, { op, take }: OpenStep): boolean {
  return take !== undefined && (places?.held.get(op)?.phase ?? "lost") === "lost" && !attempts?.ended.has(op);
}

/**
 * Lets the first steps of the queues ask for their places. Call it when the code has had all its turns.
 * @param isBlocked a step that waits for something else must hold no place meanwhile, because runs could deadlock
 */
export function askForPlaces(run: Run, isBlocked: ((op: string) => boolean) | undefined): void {
  const { held, queues } = ensurePlaces(run);
  const asked = [...held.values()].filter((place) => place.isOfStep);
  const waiting = Map.groupBy(asked, ({ take, phase }) => phase === "lost" && queueNameOf(take));
  let room = needsMax - asked.reduce((sum, { take }) => sum + (take.Needs?.length ?? 0), 0);
  for (const [name, queue] of queues) {
    let count = waiting.get(name)?.length ?? 0;
    for (const step of queue) {
      const { op, take = noTake, aborted } = step;
      if (room <= 0) return;
      if (count >= waitingMax) break;
      if (aborted || isBlocked?.(op) || !lacksPlace(run, step)) continue;
      queue.delete(step);
      held.set(op, { take, phase: "lost", isOfStep: true });
      room -= take.Needs?.length ?? 0;
      count += 1;
    }
    if (queue.size === 0) queues.delete(name);
  }
}

/** Lets the steps ask again whose places the delivered state lacks. The service frees them when a run is paused. */
export function noteLostPlaces(run: Run, { held }: Places, state: Pick<StateOut, "Places" | "Results">): void {
  const stored = new Set(state.Places?.map(({ As }) => As));
  const isGone = (op: string) => held.get(op)?.isOfStep && !stored.has(placeName(op));
  for (const [op, place] of held) if (isGone(op)) place.phase = "lost";
  for (const { Select } of state.Results)
    if (isGone(readRetakeSelect(Select) ?? "")) run.selects.registered.delete(Select);
}

/** The takes of steps that the service does not have yet. */
export function selectsForSteps(run: Run): SelectBody[] {
  const lost = [...(run.places?.held ?? [])].filter(([, { isOfStep, phase }]) => isOfStep && phase === "lost");
  const asked = new Set(lost.length > 0 ? retakesOf(run).values() : []);
  return lost
    .filter(([op]) => !asked.has(op))
    .map(([op, { take }]) => ({
      ID: retakeSelect(op, run.commits.turns) + stepTakeEnding,
      Cases: withPlaceName(op, [take]),
    }));
}

function queueNameOf({ Needs }: HeldPlace["take"]): string {
  return (Needs ?? []).map(({ Limit, Key }) => `${Limit} ${Key}`).join();
}
