/**
 * The places that the code of a run has taken at limits.
 *
 * A replay tells which places the code holds, and `takes` in the data tells which ones the state may have. Each commit
 * frees those that only the state has. So `p.free` needs no entry in the journal, and a take that fires while it is
 * withdrawn loses nothing. After a retry or a fork only the code has them. Then the run takes them again: see
 * retakes.ts.
 *
 * ```
 * lost → new → used → spent          a step has begun with a used place, and the rates have counted a spent one
 * ```
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { readAs } from "../../../runs/format/format.ts";
import type { CaseBody, PatchBody, SelectBody } from "../../../protocol/http/requests.ts";
import { placeName, readRetakeSelect, type JournalEntry, type RunningData } from "../../../runs/format/run.ts";
import { noteFreedPlace } from "../changes.ts";
import type { Open } from "../open.ts";
import { ensurePlaces, type HeldPlace, type Places } from "./records.ts";
import type { Run } from "../run.ts";
import { ensureWithdrawn } from "../commit/unstored.ts";

type Takes = NonNullable<RunningData["takes"]>;

/** The phase of a place that the code gets, by what the data says about its take. */
export const phaseOfStored = { held: "new", spent: "spent", asked: "lost" } as const;

/** The most takes that a run has not freed. Its data lists them all, including those of rates. */
export const placesMax = 1000;

export function isTake({ Op }: CaseBody): boolean {
  return Op === caseOps.take;
}

/** The cases of the select `op` as the service gets them. */
export function withPlaceName(op: string, cases: readonly CaseBody[]): readonly CaseBody[] {
  return cases.some(isTake) ? cases.map((one) => (isTake(one) ? { ...one, As: placeName(op) } : one)) : cases;
}

/** Notes the place that the code gets with this entry, if the entry is the result of a take. */
export function notePlace(run: Run, open: Open, entry: JournalEntry): void {
  const { isReplay, stored } = run;
  const take = open.kind === "select" ? open.cases[readAs(entry, "wait")?.case ?? -1] : undefined;
  if (take === undefined || !isTake(take)) return;
  const known = isReplay ? stored.data.takes?.[open.op] : "held";
  ensurePlaces(run).held.set(open.op, { take, phase: phaseOfStored[known ?? "asked"] });
}

/** Lets the next commit free the place of the select `op`, if the code still holds it. */
export function freePlace(run: Run, op: string): void {
  const { stored, unstored } = run;
  const held = run.places?.held;
  const phase = held?.get(op)?.phase;
  if (!held?.delete(op) || stored.data.takes?.[op] === undefined) return;
  noteFreedPlace(run);
  if (phase === "new" || phase === "used") (unstored.spent ??= new Set()).add(op);
  if (phase !== "lost") return;
  for (const [id, taken] of retakesOf(run))
    if (taken === op && run.selects.registered.delete(id)) ensureWithdrawn(unstored).cancels.add(id);
}

/** The open selects that take places again: the operation of each take, by the ID of the select. */
export function retakesOf({ selects }: Run): Map<string, string> {
  const retakes = new Map<string, string>();
  for (const id of selects.registered.keys()) {
    const op = readRetakeSelect(id);
    if (op !== undefined) retakes.set(id, op);
  }
  return retakes;
}

/** Frees the places of an item of a map that has ended, except those of the branches that it has left running. */
export function freePlacesOfItem(run: Run, item: string): void {
  for (const op of run.places?.held.keys() ?? []) {
    if (!op.startsWith(`${item}.`)) continue;
    const branch = op.slice(0, op.lastIndexOf(".") + 1);
    const isInUse = branch !== `${item}.` && [...run.open.values()].some((open) => open.op.startsWith(branch));
    if (!isInUse) freePlace(run, op);
  }
}

export function hasPlace({ places }: Run, isWanted: (place: HeldPlace) => boolean): boolean {
  return places !== undefined && [...places.held.values()].some(isWanted);
}

/** Whether the code has taken this place, but a retry or a fork has removed it from the state. */
export function isLost({ phase, isOfStep }: HeldPlace): boolean {
  return phase === "lost" && !isOfStep;
}

/** Whether the code holds as many takes as it may. */
export function hasAllPlaces({ places }: Run): boolean {
  if (places === undefined || places.held.size < placesMax) return false;
  return [...places.held.values()].filter(({ isOfStep }) => !isOfStep).length >= placesMax;
}

/** Marks the new places as used, because a step begins. */
export function usePlaces({ held }: Places): void {
  for (const place of held.values()) if (place.phase === "new") place.phase = "used";
}

export function regainPlace(run: Run, op: string): void {
  const place = run.places?.held.get(op);
  if (place?.phase === "lost") place.phase = "new";
}

/**
 * The `takes` of the next commit.
 * @param isBeforeStep a step begins only after the response to this commit, so the rates must not count a new place yet
 */
export function takesOf(run: Run, added: readonly SelectBody[], isBeforeStep: boolean): Takes | undefined {
  const takes: Record<string, Takes[string]> = {};
  for (const op of Object.keys(run.stored.data.takes ?? {}))
    if (run.open.get(op)?.kind === "select") takes[op] = "asked";
  for (const { ID, Cases } of added) if (run.open.has(ID) && Cases?.some(isTake)) takes[ID] = "asked";
  for (const [op, { phase }] of run.places?.held ?? []) {
    if (phase === "lost") takes[op] = "asked";
    else takes[op] = phase === "new" && isBeforeStep ? "held" : "spent";
  }
  return Object.keys(takes).length > 0 ? takes : undefined;
}

/** Adds `Spend` and `Free` to the body of a commit, for the difference between the stored `takes` and the new ones. */
export function withPlaces<Body extends Pick<PatchBody, "Spend" | "Free">>(
  run: Run,
  body: Body,
  takes: Takes = {},
): Body {
  const before = run.stored.data.takes ?? {};
  const freed = Object.keys(before).filter((op) => takes[op] === undefined);
  const spent = Object.keys(before).filter((op) =>
    takes[op] === undefined ? run.unstored.spent?.has(op) : takes[op] === "spent" && before[op] !== "spent",
  );
  return {
    ...body,
    ...(spent.length > 0 && { Spend: [...(body.Spend ?? []), ...spent.map(placeName)] }),
    ...(freed.length > 0 && { Free: [...(body.Free ?? []), ...freed.map(placeName)] }),
  };
}

/** Marks the places as spent that the commit which was just stored has spent. */
export function notePlacesStored(run: Run, { held }: Places): void {
  for (const [op, place] of held) if (run.stored.data.takes?.[op] === "spent") place.phase = "spent";
}
