/**
 * The conditions of a change: `If-Match` names a version, and `If` names a life of the state and whether it has ended.
 */

import { isEnded, type OpenState } from "./draft.ts";
import type { Condition } from "../command.ts";
import { refuse, type Refusal } from "../outcome.ts";

export function missing({ id }: { readonly id: string }): Refusal {
  return refuse("not_found", `there is no state ${id}`);
}

/**
 * Checks `If-Match`, which every mutation of a state may carry. Version 0 means that there is no state, and never
 * matches.
 */
export function checkVersion(version: number, ifVersion: number | undefined): Refusal | undefined {
  if (ifVersion === undefined || (ifVersion === version && version > 0)) return undefined;
  return refuse("version_mismatch", `the version is ${version}`, { Version: version });
}

/** A missing state meets no condition. */
export function checkCondition(state: OpenState | undefined, condition: Condition | undefined): Refusal | undefined {
  if (condition === undefined) return undefined;
  if (state === undefined) return refuse("version_mismatch", "there is no state", { Version: 0 });
  const { status, version, life = 0 } = state;
  const details = { Version: version, Life: life, Status: status };
  if (condition.life !== undefined && condition.life !== life)
    return refuse("version_mismatch", `the life of the state is ${life}`, details);
  const facts = { open: !isEnded(status), ended: isEnded(status), failed: status === "failed" };
  if (condition.is === undefined || facts[condition.is]) return undefined;
  return refuse("version_mismatch", `the state is ${status}`, details);
}
