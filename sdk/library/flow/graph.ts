/**
 * The steps of a flow as a graph. An edge leads from a required step to the one that requires it, and from a step to
 * its fallback.
 */
import { Failure } from "../../values/errors.ts";

/** The part of a step that the graph depends on. */
export interface Node {
  readonly id: string;
  readonly requires: readonly string[];
  readonly fallback?: string;
}

/** Limits the size of a flow, which is stored as a whole whenever a step ends. */
export const stepsMax = 200;

/**
 * @throws Failure `exists` for a repeated ID, `no_step` for an unknown one, `cycle`; `bad_step` for more than {@link
 * stepsMax} steps, and for a fallback that requires a step, is required, or belongs to two steps
 */
export function checkGraph(steps: readonly Node[]): void {
  if (steps.length > stepsMax) throw new Failure(`a flow has at most ${stepsMax} steps`, { code: "bad_step" });
  const ids = steps.map(({ id }) => id);
  const twice = ids.find((id, at) => ids.indexOf(id) < at);
  if (twice !== undefined) {
    throw new Failure(`step ${twice} is there twice`, { code: "exists", details: { Step: twice } });
  }
  for (const { id, requires, fallback } of steps) {
    const missing = [...requires, ...(fallback === undefined ? [] : [fallback])].find((one) => !ids.includes(one));
    if (missing !== undefined) throw noStep(missing, `, which step ${id} refers to`);
  }
  checkFallbacks(steps);
  const ordered = levelsOf(steps).flat();
  const stuck = ids.filter((id) => !ordered.includes(id));
  if (stuck.length === 0) return;
  throw new Failure(`steps require each other: ${stuck.join(", ")}`, { code: "cycle", details: { Steps: stuck } });
}

/** The steps in levels. A step requires only steps of earlier levels. */
export function levelsOf(steps: readonly Node[]): readonly (readonly string[])[] {
  const before = new Map(steps.map((one) => [one.id, new Set(one.requires)]));
  for (const { id, fallback } of steps) if (fallback !== undefined) before.get(fallback)?.add(id);
  const levels: string[][] = [];
  for (;;) {
    const level = [...before].filter(([, needs]) => [...needs].every((id) => !before.has(id))).map(([id]) => id);
    if (level.length === 0) return levels;
    levels.push(level);
    for (const id of level) before.delete(id);
  }
}

/** The steps that require a step, or have it as their fallback. */
export function dependants(steps: readonly Node[], id: string): readonly string[] {
  return steps.filter(({ requires, fallback }) => requires.includes(id) || fallback === id).map((one) => one.id);
}

/** A step and all steps after it, without requirements on the rest. @throws Failure `no_step` */
export function beginningWith<N extends Node>(steps: readonly N[], start: string): readonly N[] {
  if (!steps.some(({ id }) => id === start)) throw noStep(start);
  const kept = new Set([start]);
  for (const id of levelsOf(steps).flat()) {
    const step = steps.find((one) => one.id === id);
    const stoodFor = steps.some((one) => one.fallback === id && kept.has(one.id));
    if (step?.requires.some((one) => kept.has(one)) || stoodFor) kept.add(id);
  }
  return steps
    .filter(({ id }) => kept.has(id))
    .map((one) => ({ ...one, requires: one.requires.filter((id) => kept.has(id)) }));
}

export function noStep(id: string, more = ""): Failure {
  return new Failure(`there is no step ${id}${more}`, { code: "no_step", details: { Step: id } });
}

function checkFallbacks(steps: readonly Node[]): void {
  for (const { id, requires } of steps) {
    const users = steps.filter(({ fallback }) => fallback === id).map((one) => one.id);
    if (users.length === 0) continue;
    const required = steps.find((one) => one.requires.includes(id))?.id;
    const problem = [
      users.length > 1 && `stands for more than one step: ${users.join(", ")}`,
      requires.length > 0 && `is a fallback and cannot require ${requires.join(", ")}`,
      required && `is a fallback and cannot be required, as by ${required}: what it answers stands for ${users[0]}`,
    ].find(Boolean);
    if (problem) throw new Failure(`step ${id} ${problem}`, { code: "bad_step", details: { Step: id } });
  }
}
