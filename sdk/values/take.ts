/**
 * The case of a select that gets a permit of several limits, all or none.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { labelOfCase } from "../../runs/format/operation.ts";
import type { NeedBody } from "../../protocol/http/requests.ts";
import { placeName, readPlaceName } from "../../runs/format/run.ts";
import type { Case } from "./cases.ts";
import { SlctError } from "./errors.ts";
import { either, kind, problemsOf, required, text, whole, type KindsOf } from "./options.ts";

/** What a take needs of one limit. */
export interface Need {
  /** The name that `client.putLimit` has got. */
  readonly limit: string;
  /** Each key has its own count and its own queue. */
  readonly key?: string | number;
  /** How much of the limit the take uses, rounded up. Default 1, which is also the least. */
  readonly weight?: number;
}

/** What a take has got, at all its limits. Give it to `free`. */
export interface Place {
  readonly name: string;
}

/** The result of a take. */
export type Taken = { readonly ok: true; readonly value: Place };

const needKinds: KindsOf<Need> = {
  limit: required(text),
  key: either(text, whole),
  weight: kind("a number from 0 on", (one) => Number.isFinite(one) && Number(one) >= 0),
};

/**
 * A case that fires when each of 1 to 16 limits has room. A string names a limit. A select has at most one take, and then no
 * `otherwise`.
 * @throws SlctError `bad_request`
 */
export function take(...needs: readonly (string | Need)[]): Case<Taken> {
  if (needs.length === 0) throw new SlctError("bad_request", "take: needs at least one limit");
  const body = {
    Op: caseOps.take,
    Needs: needs.map((need) => bodyOf(typeof need === "string" ? { limit: need } : need)),
  };
  return {
    body: () => body,
    label: labelOfCase(body),
    read: ({ Select }) => ({ ok: true, value: { name: placeName(Select) } }),
  };
}

function bodyOf(need: Need): NeedBody {
  const problems = problemsOf(need ?? null, needKinds);
  if (problems.length > 0) throw new SlctError("bad_request", `take: ${problems.join("; ")}`);
  const { limit: Limit, key, weight } = need;
  return {
    Limit,
    ...(key !== undefined && { Key: String(key) }),
    ...(weight !== undefined && { Weight: Math.max(1, Math.ceil(weight)) }),
  };
}

/** The ID of the select that has got this permit. @throws SlctError `bad_request` */
export function selectOf(place: Place, where: string): string {
  const select = readPlaceName(String((place as Partial<Place> | undefined)?.name));
  if (select !== undefined) return select;
  throw new SlctError("bad_request", `${where}: needs the place that a take has got. A select has it as its \`value\``);
}
