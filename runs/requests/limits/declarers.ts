/**
 * Tells a deployment from the restart of an old worker when the version cannot: for an activity, and for code with an
 * equal version.
 *
 * If a worker declares limits that others have replaced before, they count as old while a worker with the stored limits
 * is active. After that, they count as a rollback.
 */
import { isNamed, type Declarers, type DefinitionOut, type StoredDefinitions } from "../../../protocol/definitions.ts";
import { fingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { prefixOf } from "../../../protocol/names.ts";
import type { StateApi } from "../service.ts";
import { ignoring } from "../states.ts";

type Definitions = readonly DefinitionOut[];

const replacedMax = 8;
const workersMax = 4;
/**
 * If many workers start at once, only the first ones note their names in this time. The writes of the others would only
 * conflict with each other.
 */
const renewMs = 1000;

/** The definitions in `declared` that do not come from an old worker. */
export async function withoutOld(
  service: StateApi,
  { type, worker, declared }: { readonly type: string; readonly worker: string; readonly declared: Definitions },
  { declarers = [] }: StoredDefinitions,
): Promise<Definitions> {
  const rivalsOf = (one: DefinitionOut) => {
    const known = declarers.find((other) => isNamed(one, other));
    return known?.replaced.includes(limitsPrint(one)) ? known.workers.filter((name) => name !== worker) : [];
  };
  if (declared.every((one) => rivalsOf(one).length === 0)) return declared;
  const seen = await service.inspect("workers", prefixOf(type)).catch(ignoring("forbidden"));
  const active = new Set(seen?.Workers.flatMap(({ Name, Active }) => (Active ? Name : [])));
  return declared.filter((one) => !rivalsOf(one).some((name) => active.has(name)));
}

/** A declaration that has led to the stored definitions `list`. A declaration over HTTP has no worker. */
export interface Declaration {
  readonly list: Definitions;
  readonly declared: Definitions;
  readonly worker: string | undefined;
  readonly nowMs: number;
}

export function declarersAfter(before: StoredDefinitions, { list, declared, worker, nowMs }: Declaration): Declarers[] {
  return list.flatMap((one) => {
    const known = before.declarers?.find((other) => isNamed(one, other));
    if (!declared.some((own) => isNamed(one, own))) return known ?? [];
    // Code without options stores no definition.
    const earlier = limitsPrint(before.list.find((other) => isNamed(one, other)) ?? { Limits: [] });
    const isChanged = earlier !== limitsPrint(one);
    const all = new Set([...(known?.replaced ?? []), earlier]);
    const replaced = [...all].filter((print) => print !== limitsPrint(one)).slice(-replacedMax);
    if (replaced.length === 0 || (worker === undefined && !isChanged)) return known ?? [];
    if (known && !isChanged && known.workers.length >= workersMax && nowMs < known.atMs + renewMs) return known;
    const names = new Set([...(isChanged ? [] : (known?.workers ?? [])), ...(worker === undefined ? [] : [worker])]);
    const { Version, Activity } = one;
    return { Version, Activity, replaced, workers: [...names].slice(-workersMax), atMs: Math.floor(nowMs) };
  });
}

function limitsPrint({ Limits }: Pick<DefinitionOut, "Limits">): string {
  return fingerprint(JSON.stringify(Limits));
}
