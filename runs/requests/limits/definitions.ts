/**
 * Stores the definitions of workflows and activities, and gives their limits the values of the highest version.
 *
 * A definition and its rules are stored in several states. Each declaration repairs all of them, so an interrupted
 * declaration can be repeated.
 */
import {
  activitiesMax,
  definitionId,
  definitionPrefix,
  definitionsIn,
  hasOptions,
  isNamed,
  isOwnLimit,
  limitsIn,
  needsOf,
  newestOf,
  ownerOf,
  versionsMax,
  type DefinitionName,
  type DefinitionOut,
  type Stop,
  type StoredDefinitions,
} from "../../../protocol/definitions.ts";
import { keyPart, ruleId, type LimitName } from "../../../protocol/frozen/limits.ts";
import { namespaceOf } from "../../../protocol/frozen/names.ts";
import type { StateOut } from "../../../protocol/http/responses.ts";
import type { Rule } from "../../../protocol/limits.ts";
import { typeOf } from "../../../protocol/names.ts";
import { factsOf } from "../../format/format.ts";
import { taskOf } from "../../format/run.ts";
import { withNeeds, withTimeLimit, type NewRun } from "../../format/start.ts";
import type { StateApi } from "../service.ts";
import { create, ignoring, listData, looksMax } from "../states.ts";
import { declarersAfter, withoutOld } from "./declarers.ts";
import { declareRule, listRules, releaseRule } from "./limits.ts";

type Definitions = readonly DefinitionOut[];

// ------------------------------------------------------------------------------------------------------------- reading

/** @param space a namespace with its colon, or nothing */
export async function listDefinitions(service: StateApi, space: string): Promise<DefinitionOut[]> {
  return (await listData(service, space + definitionPrefix)).flatMap(definitionsIn);
}

/** The definitions of one type, with all changes that were acknowledged before the call. */
async function readDefinitions(service: StateApi, type: string): Promise<Definitions> {
  return definitionsIn((await service.getState(definitionId(type)))?.Data);
}

/** The definitions of one type, as far as this node has applied them. The read may be stale. */
export async function knownDefinitions(service: StateApi, type: string): Promise<Definitions> {
  const state = await service.getState(definitionId(type), { isStale: true }).catch(ignoring("forbidden"));
  return definitionsIn(state?.Data);
}

/**
 * Applies the stored definition to a new run whose starter has no code. The run's first worker checks this prediction.
 */
export async function predicted<Run extends NewRun>(service: StateApi, run: Run): Promise<Run> {
  const { data } = run;
  const list = await knownDefinitions(service, typeOf(run.id));
  const task = taskOf(data);
  const isNewest = task !== undefined || factsOf(data).isUnpinned;
  const definition = isNewest ? newestOf(list, task?.activity) : list.find(({ Version }) => Version === data.version);
  if (definition === undefined) return run;
  const { Timeout, Priority, Schema, Limits } = definition;
  // A run must not replace another one and then fail its schema. So in that case it takes its places only after a
  // worker has checked the input.
  const isRisky = Schema === true && Limits.some(({ Full }) => Full === "replace");
  const defined = {
    ...run,
    data:
      Timeout && data.defaults?.includes("timeout")
        ? withTimeLimit(data, Math.round(Timeout * 1000), "definition")
        : data,
    priority: run.priority ?? Priority,
  };
  return isRisky ? defined : withNeeds(defined, needsOf(definition, (task ?? data).input));
}

// ----------------------------------------------------------------------------------------------------------- declaring

/**
 * Declares all definitions of a worker. A definition without options is stored only if an earlier one has had options.
 * @returns the stored definitions of the worker's types
 */
export async function declareAll(
  service: StateApi,
  space: string,
  own: Definitions,
  worker?: string,
): Promise<Definitions> {
  const rules = await listRules(service, space);
  const known = [...(await listDefinitions(service, space)), ...own.filter(hasOptions)].map(ownerOf);
  const needed = own.filter(
    (one) => known.includes(ownerOf(one)) || rules.some((rule) => isOwnLimit(rule, ownerOf(one))),
  );
  const stored: DefinitionOut[] = [];
  for (const type of new Set(needed.map(({ Type }) => Type))) {
    const ofType = needed.filter(({ Type }) => Type === type);
    stored.push(...(await declare(service, space + type, ofType, worker)));
  }
  return stored;
}

/**
 * @param worker the name under which the declaring worker polls. The limits of an old worker are not stored
 * @returns all definitions of the type
 * @throws `too_many`, `busy`
 */
export async function declare(
  service: StateApi,
  type: string,
  given: Definitions,
  worker?: string,
): Promise<Definitions> {
  const rules = await listRules(service, namespaceOf(type));
  let declared = given;
  await changeList(service, type, async (stored) => {
    if (worker !== undefined) declared = await withoutOld(service, { type, worker, declared: given }, stored);
    const list = declared.map((one) => withStops(one, stored.list, rules)).reduce(withDefinition, stored.list);
    const declarers = declarersAfter(stored, { list, declared, worker, nowMs: service.nowMs() });
    if (list.filter(({ Activity }) => Activity !== undefined).length <= activitiesMax) return { list, declarers };
    const advice = "Remove old ones with slct definition rm, or use a further queue";
    throw service.error("too_many", `At most ${activitiesMax} activities of ${type} have a definition. ${advice}.`);
  });
  return updateRules(service, type, declared);
}

function withDefinition(list: Definitions, definition: DefinitionOut): Definitions {
  const next = [...list.filter((one) => !isNamed(one, definition)), definition];
  const isKnown = list.some((one) => isSame(one, definition));
  if (isKnown && isSame(newestOf(list, definition.Activity), newestOf(next, definition.Activity))) return list;
  const lower = next.filter((one) => one.Activity === undefined && one !== newestOf(next, undefined));
  return lower.length < versionsMax ? next : next.filter((one) => one !== lower[0]);
}

function isSame(one: object | undefined, other: object | undefined): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

/**
 * Removes a definition. The limits get the values of the highest version that is left.
 *
 * @returns the remaining definitions
 * @throws `not_found`, `busy`
 */
export async function removeDefinition(service: StateApi, type: string, name: DefinitionName): Promise<Definitions> {
  const list = await readDefinitions(service, type);
  const removed = list.find((one) => isNamed(one, name));
  if (removed === undefined) {
    const what = name.Activity === undefined ? `version ${name.Version}` : `activity ${name.Activity}`;
    const others = list.map(({ Version, Activity }) => Version ?? Activity).join(", ") || "none";
    throw service.error("not_found", `${type} has no definition of the ${what}. It has: ${others}.`);
  }
  const without = (all: Definitions) => all.filter((one) => !isNamed(one, name));
  await changeList(service, type, (stored) => ({
    list: without(stored.list),
    declarers: stored.declarers?.filter((one) => !isNamed(removed, one)),
  }));
  const successor = newestOf(without(list), name.Activity);
  if (successor) return updateRules(service, type, [successor]);
  const space = namespaceOf(type);
  const listed = limitsIn(removed).map(ruleId);
  for (const rule of await listRules(service, space))
    if (isOwnLimit(rule, ownerOf(removed)) || listed.includes(ruleId(rule))) await releaseRule(service, space, rule);
  return without(list);
}

/** Removes the stops that an operator has ended from all definitions. */
export async function endStops(service: StateApi, space: string): Promise<void> {
  const types = (await listDefinitions(service, space)).flatMap(({ Type, Stops }) => (Stops ? Type : []));
  const rules = types.length > 0 ? await listRules(service, space) : [];
  for (const type of new Set(types))
    await changeList(service, space + type, (stored) => ({
      list: stored.list.map((one) => withCurrentStops(one, rules)),
      declarers: stored.declarers,
    }));
}

type Content = Omit<StoredDefinitions, "definitions">;

async function changeList(
  service: StateApi,
  type: string,
  change: (stored: StoredDefinitions) => Content | Promise<Content>,
): Promise<void> {
  const id = definitionId(type);
  for (let looks = 0; looks < looksMax; looks++) {
    const state = await service.getState(id);
    const { declarers } = (state?.Data ?? {}) as Partial<StoredDefinitions>;
    const stored = storedForm({ list: definitionsIn(state?.Data), declarers });
    const next = storedForm(await change(stored));
    if (isSame(next, stored) || (await storeList(service, id, next, state))) return;
  }
  throw service.error("busy", `Others keep changing the definitions of ${type}. Try again.`);
}

function storedForm({ list, declarers }: Content): StoredDefinitions {
  return { definitions: 1, list, declarers: declarers?.length ? declarers : undefined };
}

/** @returns false if the state has changed since it was read */
async function storeList(service: StateApi, id: string, Data: StoredDefinitions, state: StateOut | undefined) {
  // The state is made a limit, because retention deletes no limit. An open select would keep it too, but programs that
  // wait until all states have ended would then never end.
  const Limit = { Count: null };
  if (state === undefined) return create(service, id, { Data, Limit });
  const ifVersion = state.Version;
  const asked =
    Data.list.length === 0
      ? service.deleteState(id, { force: true, ifVersion })
      : service.patchState(id, { Force: true, Data }, { ifVersion });
  return (await asked.catch(ignoring("version_mismatch", "not_found"))) !== undefined;
}

/**
 * Gives the rules the values of those definitions in `declared` that have the highest version of their workflows. If
 * another worker declares a higher version meanwhile, this may overwrite its values. So the function reads the
 * definitions again afterwards.
 */
async function updateRules(service: StateApi, type: string, declared: Definitions): Promise<Definitions> {
  const space = namespaceOf(type);
  let applied: Definitions = [];
  for (let looks = 0; looks < looksMax; looks++) {
    const list = await readDefinitions(service, type);
    const newest = [...new Set(declared.flatMap(({ Activity }) => newestOf(list, Activity) ?? []))];
    if (isSame(newest, applied)) return list;
    const rules = await listRules(service, space);
    const ruling = newest.filter((one) => looks > 0 || declared.some((own) => isNamed(one, own)));
    for (const limit of valuesOf({ list, declared, ruling, newest }, rules)) await declareRule(service, space, limit);
    applied = newest;
  }
  throw service.error("busy", `Others keep changing the definitions of ${type}. Try again.`);
}

/**
 * A limit without a name is lifted if the highest version lacks it. But if that version has another limit of the kind, such as one
 * with a key, the runs of lower versions keep theirs. A lower version only creates the rules that are missing.
 */
function valuesOf(
  { list, declared, ruling, newest }: Readonly<Record<"list" | "declared" | "ruling" | "newest", Definitions>>,
  rules: readonly Rule[],
) {
  const listed = new Set(list.flatMap(limitsIn).map(ruleId));
  const lifts = (highest: DefinitionOut, limit: LimitName) =>
    isOwnLimit(limit, ownerOf(highest)) &&
    !(listed.has(ruleId(limit)) && highest.Limits.some(({ Kind }) => Kind === limit.kind));
  const liftedBy = (highest: Definitions, limits: readonly LimitName[]) =>
    limits.flatMap((limit) => (highest.some((one) => lifts(one, limit)) ? { ...limit, bound: { count: null } } : []));
  const own = declared.flatMap(limitsIn);
  const existing = new Set(rules.map(ruleId));
  const wanted = [...own, ...liftedBy(newest, own), ...newest.flatMap(limitsIn)];
  const missing = wanted.filter((limit) => !existing.has(ruleId(limit)));
  const all = [...missing, ...liftedBy(ruling, rules), ...ruling.flatMap(limitsIn)];
  return new Map(all.map((limit) => [ruleId(limit), limit])).values();
}

/**
 * Adds to a definition the stops that its own limits would bypass. An operator stops a workflow by setting one of its
 * limits to 0, and a deployment must not end that stop. So a definition that lacks the stopped limit names it in
 * `Stops`, and its runs still wait there. A shared limit counts only if the workflow has it now.
 * @param list the stored definitions of its type
 */
function withStops(definition: DefinitionOut, list: Definitions, rules: readonly Rule[]): DefinitionOut {
  const { Activity } = definition;
  const newest = newestOf(list, Activity);
  const current = newest ? [...limitsIn(newest).map(ruleId), ...(newest.Stops ?? []).map(({ Limit }) => Limit)] : [];
  const applied = limitsIn(definition).flatMap((limit) => (limit.bound.count === null ? [] : ruleId(limit)));
  const earlier = list.filter((one) => one.Activity === Activity);
  const stops = rules
    .filter((rule) => isOwnLimit(rule, ownerOf(definition)) || current.includes(ruleId(rule)))
    .filter((rule) => !applied.includes(ruleId(rule)))
    .flatMap((rule) => stopOf(rule, fieldOf(earlier, ruleId(rule))) ?? []);
  return { ...definition, Stops: stops.length > 0 ? stops : undefined };
}

/** The definition without the stops that an operator has ended. */
function withCurrentStops(definition: DefinitionOut, rules: readonly Rule[]): DefinitionOut {
  const stops = (definition.Stops ?? []).flatMap(({ Limit, Field }) => {
    const rule = rules.find((one) => ruleId(one) === Limit);
    return (rule && stopOf(rule, Field)) ?? [];
  });
  return { ...definition, Stops: stops.length > 0 ? stops : undefined };
}

function stopOf(rule: Rule, Field: string | undefined): Stop | undefined {
  const Limit = ruleId(rule);
  if (rule.set?.count === 0) return { Limit, Field };
  const Keys = (rule.keys ?? []).flatMap(([key, { count }]) => (count === 0 ? keyPart(key) : []));
  return Keys.length > 0 ? { Limit, Field, Keys } : undefined;
}

/** The field of the input from which these definitions have read the key of the limit. */
function fieldOf(definitions: Definitions, id: string): string | undefined {
  const fields = definitions.flatMap((one) => {
    const key = limitsIn(one).find((limit) => ruleId(limit) === id)?.defined.Key;
    return (typeof key === "object" ? key.Field : one.Stops?.find(({ Limit }) => Limit === id)?.Field) ?? [];
  });
  return fields.at(-1);
}
