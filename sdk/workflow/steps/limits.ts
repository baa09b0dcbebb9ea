/**
 * The options `rate` and `concurrency` of a step, as the take that each of its attempts makes.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { keyPart, ruleId, type LimitKind } from "../../../protocol/frozen/limits.ts";
import { countMax, limitKinds, parseBound } from "../../../protocol/limits.ts";
import type { CaseBody, NeedBody } from "../../../protocol/http/requests.ts";

/** A limit of a step with options. */
export interface StepLimit<Limit> {
  /** The value: a number for `concurrency`, or a string such as `100/15m` for `rate`. */
  readonly limit: Limit;
  /** Each key, such as a tenant, has its own limit. */
  readonly key?: string | number;
  /**
   * All steps, workflows and activities that use this name share the limit. By default, all steps with the name of this
   * one share it.
   */
  readonly name?: string;
  /** How much of the limit an attempt uses, such as its tokens. It is rounded up, and at least 1. Default 1. */
  readonly weight?: number;
}

/** When the attempts of a step may begin. An attempt must pass all limits, of which there can be 16. */
export interface StepLimits {
  /** The most attempts that run at once, across all runs and workers. Default: no limit. */
  readonly concurrency?: number | StepLimit<number> | readonly (number | StepLimit<number>)[];
  /** The most attempts that begin in any period of this length, such as `2/s` or `100/15m`. Default: no limit. */
  readonly rate?: string | StepLimit<string> | readonly (string | StepLimit<string>)[];
}

/** Undefined if no limit applies. The options must have passed their check. */
export function takeOfStep(step: string, limits: StepLimits): CaseBody | undefined {
  if (limits.concurrency === undefined && limits.rate === undefined) return undefined;
  const needs = new Map<string, NeedBody>();
  for (const kind of limitKinds)
    for (const one of [limits[kind] ?? []].flat()) {
      const given: StepLimit<number | string> = typeof one === "object" ? one : { limit: one };
      let need = needOf(kind, given, `step:${step}`);
      // As in a definition, the positions in the list tell two limits of the same sort apart.
      for (let n = 2; given.name === undefined && needs.has(need.Limit); n++)
        need = needOf(kind, given, `step:${step}#${n}`);
      needs.set(need.Limit, need);
    }
  const Needs = [...needs.values()].filter(({ Default }) => Default?.Count !== null);
  return Needs.length > 0 ? { Op: caseOps.take, Needs } : undefined;
}

function needOf(kind: LimitKind, { limit, key, name, weight }: StepLimit<number | string>, own: string): NeedBody {
  const { count = null, periodMs } = parseBound(kind, limit) ?? {};
  return {
    Limit: ruleId({ kind, name: name ?? own, isShared: name !== undefined, isKeyed: key !== undefined }),
    ...(key !== undefined && { Key: keyPart(String(key)) }),
    ...(weight !== undefined && { Weight: Math.min(Math.max(1, Math.ceil(weight)), countMax) }),
    Default: { Count: count, ...(periodMs && { Period: periodMs / 1000 }) },
  };
}

/** Says why these limits cannot apply together, or lack a key. Each value must have passed its own check. */
export function conflictIn(limits: StepLimits): string | undefined {
  const all = limitKinds.flatMap((kind) => [limits[kind] ?? []].flat().map((one) => ({ kind, one })));
  if (all.length > needsMax) return `a step has at most ${needsMax} limits`;
  const names = new Set<string>();
  for (const { kind, one } of all) {
    if (typeof one !== "object") continue;
    if ("key" in one && one.key === undefined) return `\`${kind}.key\` is undefined. Give a text or a number`;
    if (one.name === undefined) continue;
    const id = ruleId({ kind, name: one.name, isShared: true, isKeyed: "key" in one });
    if (names.has(id)) return `two limits of \`${kind}\` have the name ${one.name}`;
    names.add(id);
  }
  return undefined;
}

const needsMax = 16;
