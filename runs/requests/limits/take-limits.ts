/**
 * Reads and changes the limits that programs create for their takes, in the form that the limits of definitions have.
 */
import { ambiguityOfRate } from "../../../protocol/duration.ts";
import type { BoundOut, LimitTraitOut } from "../../../protocol/http/responses.ts";
import type { Bound, LimitKind } from "../../../protocol/frozen/limits.ts";
import type { TakeLimitsOut } from "../../../protocol/http/inspection.ts";
import { parseBound, type LimitOut } from "../../../protocol/limits.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import { boundOutText } from "../../views/limits.ts";
import type { LimitChange } from "./limits.ts";
import type { StateApi } from "../service.ts";
import { looksMax, ignoring } from "../states.ts";

export async function listTakeLimits(service: StateApi, space: string): Promise<LimitOut[]> {
  const all: LimitOut[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const asked = service.inspect("limits", space, { limit: pageMax, cursor });
    // A token may have only the right to the limits of definitions.
    const page: TakeLimitsOut | undefined = await asked.catch(ignoring("forbidden"));
    all.push(...(page?.Limits ?? []).map(({ ID, Limit }) => limitOut(ID.slice(space.length), Limit)));
    cursor = page?.Cursor ?? null;
  }
  return all;
}

function limitOut(Name: string, limit: LimitTraitOut): LimitOut {
  const Keys = Object.entries(limit.Keys ?? {}).map(([Key, own]) => ({ Key, Value: boundOutText(own) }));
  const Value = boundOutText(limit);
  return { Name, Kind: kindOf(limit), Keyed: false, Value, Declared: Value, Keys, OfTakes: true };
}

function kindOf({ Period }: BoundOut): LimitKind {
  return Period === undefined ? "concurrency" : "rate";
}

/** @returns undefined if there is no such limit. @throws `bad_request`, `too_many`, `busy` */
export async function setTakeLimit(
  service: StateApi,
  name: string,
  change: LimitChange,
): Promise<LimitOut | undefined> {
  const id = change.space + name;
  for (let looks = 0; looks < looksMax; looks++) {
    const state = await service.getState(id).catch(ignoring("forbidden", "bad_id"));
    if (state?.Limit === undefined) return undefined;
    const Limit = changed(service, name, state.Limit, change);
    const Rest = change.endsHold ? [{ Limit: id, Key: change.key, For: null }] : undefined;
    const body = { Amend: true, Limit, Rest };
    const asked = service.patchState(id, body, { ifVersion: state.Version });
    if (await asked.catch(ignoring("version_mismatch", "not_found"))) return limitOut(name, Limit);
  }
  throw service.error("busy", `The limit ${name} changes all the time.`);
}

function changed(service: StateApi, name: string, limit: LimitTraitOut, { values, key }: LimitChange): LimitTraitOut {
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  if (given.length === 0) return limit;
  const value = values[kindOf(limit)];
  // A lifted rate may have lost its period, and then looks like a concurrency. So a lifted limit accepts either kind.
  const [kind, own] = limit.Count === null && given.length === 1 ? (given[0] ?? []) : [kindOf(limit), value];
  if (own === undefined || given.length > 1)
    throw service.error("bad_request", `${name} is a ${kindOf(limit)} limit, so give only such a value.`);
  const others = Object.entries(limit.Keys ?? {}).filter(([one]) => one !== key);
  if (own === null && key !== undefined) return { ...limit, Keys: Object.fromEntries(others) };
  if (own === null)
    throw service.error(
      "bad_request",
      `${name} is a limit for takes, and has no definition to return to. Set a value.`,
    );
  const ambiguity = ambiguityOfRate(own);
  if (ambiguity !== undefined) throw service.error("bad_request", `${ambiguity}.`);
  const bound = parseBound(kind as LimitKind, own);
  if (bound === undefined) throw service.error("bad_request", `${JSON.stringify(own)} is no value of a ${kind} limit.`);
  if (key === undefined) return { ...boundOut(bound, limit), Keys: Object.fromEntries(others) };
  return { ...limit, Keys: Object.fromEntries([...others, [key, boundOut(bound, limit)]]) };
}

/** A rate that is lifted keeps its period. */
function boundOut({ count, periodMs }: Bound, before: BoundOut): BoundOut {
  const lifted = count === null ? before.Period : undefined;
  const Period = periodMs === undefined ? lifted : periodMs / 1000;
  return { Count: count, ...(Period !== undefined && { Period }) };
}
