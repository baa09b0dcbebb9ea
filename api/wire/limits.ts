/**
 * Limits on the wire: the trait `Limit`, the needs of a take, and `Rest`, in requests and in responses.
 */
import type { NeedOut, PlaceOut } from "../../protocol/http/responses.ts";
import { SlctError } from "../../protocol/errors.ts";
import { boundOut, countMax, keysMax } from "../../protocol/limits.ts";
import type { BoundBody, LimitBody, NeedBody, RestBody } from "../../protocol/http/requests.ts";
import type { Rest } from "../../select/command.ts";
import type { Bound, Limit, Need, Place, Raw } from "../../select/types.ts";
import type { Rules } from "../rules.ts";
import { checkBody } from "./checks.ts";
import type { Envelope } from "./json/reader.ts";
import { present } from "../../protocol/frozen/present.ts";
import { afterMs } from "./times.ts";
import { isWhole, namePrefix, refuse, stateId } from "./values.ts";

/** The most limits that one take, or one `Rest`, may name. */
const needsMax = 16;
const keyBytesMax = 256;
const restMsMax = 24 * 3_600_000;
const decoder = new TextDecoder();

// ------------------------------------------------------------------------------------------------------- requests

export function parseLimit(body: LimitBody): Limit {
  const bound = parseBound(body, "Limit");
  const given: unknown = body.Keys === undefined ? null : JSON.parse(decoder.decode(body.Keys as Raw));
  if (typeof given !== "object" || Array.isArray(given))
    refuse('Limit.Keys must be an object such as {"shop": {"Count": 2}}.');
  const entries = Object.entries(given ?? {});
  if (entries.length > keysMax) throw new SlctError("too_many", `Limit.Keys has more than ${keysMax} keys.`);
  const keys = entries.map(([key, value]) => {
    const where = `Limit.Keys[${JSON.stringify(parseKey(key, "A key of Limit.Keys"))}]`;
    const own = parseBound(checkBody("Bound", value as Envelope, where), where);
    if (own.periodMs !== undefined && bound.periodMs === undefined)
      refuse(`${where} has a Period, but Limit has none.`);
    return [key, { ...bound, ...own }] as const;
  });
  return keys.length === 0 ? bound : { ...bound, keys };
}

function parseBound({ Count: count, Period }: BoundBody, where: string): Bound {
  if (count !== null && (!isWhole(count) || count < 0 || count > countMax))
    refuse(`${where}.Count must be a whole number from 0 to ${countMax}, or null for no limit.`);
  return Period == null ? { count } : { count, periodMs: spanMs(Period, `${where}.Period`, countMax) };
}

/** A number counts seconds, as that of a lease does. */
export function spanMs(value: number | string, where: string, msMax: number): number {
  const ms = typeof value === "number" ? Math.round(value * 1000) : afterMs(value, where);
  if (ms < 1 || ms > msMax) refuse(`${where} must be from 0.001 to ${msMax / 1000} seconds.`);
  return ms;
}

function parseKey(key: string, where: string): string {
  if (key === "") refuse(`${where} is empty.`);
  return namePrefix(key, where, keyBytesMax);
}

function parsePool({ Limit, Key }: NeedBody | RestBody, where: string, rules: Rules): Pick<Need, "limit" | "key"> {
  const key = Key == null ? undefined : parseKey(Key, `${where}.Key`);
  return present({ limit: stateId(Limit, rules.limits.idBytesMax), key });
}

export function parseNeeds(bodies: readonly NeedBody[] | null | undefined, where: string, rules: Rules): Need[] {
  if (bodies == null || bodies.length === 0) refuse(`${where} must list at least one limit.`);
  if (bodies.length > needsMax) throw new SlctError("too_many", `${where} has more than ${needsMax} limits.`);
  const needs = bodies.map((body, i) => parseNeed(body, `${where}[${i}]`, rules));
  const twice = needs.find((need, i) => needs.findIndex((one) => one.limit === need.limit && one.key === need.key) < i);
  if (twice)
    refuse(`${where} lists the limit ${JSON.stringify(twice.limit)} twice with the same key. Add their weights.`);
  return needs;
}

function parseNeed(body: NeedBody, where: string, rules: Rules): Need {
  const { Weight, Full, Default } = body;
  if (Weight != null && (!isWhole(Weight) || Weight < 1 || Weight > countMax))
    refuse(`${where}.Weight must be a whole number from 1 to ${countMax}.`);
  if (Full === "replace" && Weight != null) refuse(`${where} has a Weight, so it cannot replace others.`);
  return present({
    ...parsePool(body, where, rules),
    weight: Weight ?? undefined,
    full: Full === "drop" || Full === "replace" ? Full : undefined,
    fallback: Default == null ? undefined : parseBound(Default, `${where}.Default`),
  });
}

export function parseRests(bodies: readonly RestBody[], rules: Rules): Rest[] {
  if (bodies.length > needsMax) throw new SlctError("too_many", `Rest has more than ${needsMax} items.`);
  return bodies.map((body, i) => ({
    ...parsePool(body, `Rest[${i}]`, rules),
    forMs: body.For === null ? null : spanMs(body.For, `Rest[${i}].For`, restMsMax),
  }));
}

// ------------------------------------------------------------------------------------------------------ responses

export function needOut({ limit, key, weight, full, fallback }: Need): NeedOut {
  return present({ Limit: limit, Key: key, Weight: weight, Full: full, Default: fallback && boundOut(fallback) });
}

export function placeOut({ as, limit, key, weight = 1, isStale }: Place): PlaceOut {
  return present({ As: as, Limit: limit, Key: key, Weight: weight, Stale: isStale });
}
