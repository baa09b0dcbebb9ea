/**
 * Reads and changes the rules of limits.
 */
import type { StateOut } from "../../../protocol/http/responses.ts";
import {
  boundText,
  keyPart,
  ruleId,
  rulePrefix,
  type Bound,
  type LimitKind,
  type LimitName,
} from "../../../protocol/frozen/limits.ts";
import { boundOf, keysMax, parseBound, ruleIn } from "../../../protocol/limits.ts";
import type { LimitOut, Rule } from "../../../protocol/limits.ts";
import { ambiguityOfRate } from "../../../protocol/duration.ts";
import { definitionPrefix, definitionsIn, limitsIn, type DefinitionOut } from "../../../protocol/definitions.ts";
import { writtenPart } from "../../../protocol/names.ts";
import { nearest } from "../../../protocol/near.ts";
import type { StateApi } from "../service.ts";
import { create, listData, looksMax, ignoring } from "../states.ts";

/** An error message offers at most this many names of limits. */
const offeredMax = 20;

/** @param space a namespace with its colon, or nothing */
export async function listRules(service: StateApi, space: string): Promise<Rule[]> {
  return (await listData(service, space + rulePrefix)).flatMap((data) => ruleIn(data) ?? []);
}

export function limitOut(rule: Rule): LimitOut {
  const { name, kind, isKeyed, declared, set } = rule;
  const Keys = ownKeys(rule).map(([Key, bound]) => ({ Key, Value: boundText(bound) }));
  const values = { Value: boundText(set ?? declared), Declared: boundText(declared) };
  return { Name: name, Kind: kind, Keyed: isKeyed, ...values, Keys };
}

/**
 * Stores the value that a definition gives a limit. A changed value replaces what an operator has set for all keys,
 * unless the operator has stopped the limit.
 *
 * @throws `busy`
 */
export async function declareRule(
  service: StateApi,
  space: string,
  limit: LimitName & { readonly bound: Bound },
): Promise<void> {
  const { kind, name, isShared, isKeyed, bound: declared } = limit;
  const id = space + ruleId(limit);
  const defined = boundText(declared);
  const next = (rule: Rule): Rule => {
    const isKept = boundText(rule.declared) === defined || rule.set?.count === 0;
    return rule.defined === defined ? rule : { ...rule, declared, defined, set: isKept ? rule.set : undefined };
  };
  if (await changeRule(service, id, next).catch(ignoring("not_found"))) return;
  const Data: Rule = { format: 1, number: 1, kind, name, isShared, isKeyed, declared, defined };
  if (!(await create(service, id, { Data, Selects: ruleSelects }))) await changeRule(service, id, next);
}

/** Notes that no definition has the limit any longer. It keeps its value. */
export async function releaseRule(service: StateApi, space: string, limit: LimitName): Promise<void> {
  await changeRule(service, space + ruleId(limit), (rule) => ({ ...rule, defined: undefined }));
}

/** A rule has a select without cases, because retention deletes no state that waits. */
const ruleSelects = [{ ID: "rule" }];

/** Changes a rule, and tries again after a conflict. The node derives the limit from the rule's data. */
async function changeRule(service: StateApi, id: string, change: (rule: Rule) => Rule): Promise<Rule> {
  for (let looks = 0; looks < looksMax; looks++) {
    const state = await service.getState(id);
    if (state === undefined) throw service.error("not_found", `There is no limit ${JSON.stringify(id)}.`);
    const rule = state.Data as unknown as Rule;
    const next = change(rule);
    if (next === rule) return rule;
    const loweredAt = isLowered(rule, next) && { loweredAt: Math.floor(service.nowMs()) };
    const Data = { ...next, number: rule.number + 1, ...loweredAt };
    if (await storeByForce(service, state, Data).catch(ignoring("version_mismatch", "lock_error"))) return Data;
  }
  throw service.error("busy", `${id} changes all the time.`);
}

function storeByForce(service: StateApi, { ID, Version }: StateOut, Data: Rule): Promise<unknown> {
  const body = { Force: true, Data, Add: ruleSelects };
  return service.patchState(ID, body, { ifVersion: Version });
}

function isLowered(before: Rule, after: Rule): boolean {
  const keys = [...(before.keys ?? []), ...(after.keys ?? [])].map(([key]) => keyPart(key));
  return [undefined, ...keys].some((key) => {
    const old = boundOf(before, key);
    const now = boundOf(after, key);
    return (now.count ?? Infinity) < (old.count ?? Infinity) || (now.periodMs ?? 0) > (old.periodMs ?? 0);
  });
}

export interface LimitChange {
  /** The namespace of the limit with its colon, or nothing. */
  readonly space: string;
  /** Null returns the limit to the value of its definition. */
  readonly values: { readonly [Kind in LimitKind]?: number | string | null | undefined };
  /** The change applies only to this key. */
  readonly key?: string | undefined;
  /** If two limits have this name, `true` chooses the one that counts each key separately. */
  readonly isKeyed?: boolean | undefined;
  /** Runs may pass again, although a step has held the queue. */
  readonly endsHold?: boolean | undefined;
}

/**
 * Checks all values before it changes one.
 * @param all the stored rules
 * @throws `bad_request`, `not_found`, `too_many`, `busy`
 */
export async function setLimit(
  service: StateApi,
  all: readonly Rule[],
  name: string,
  change: LimitChange,
): Promise<LimitOut[]> {
  const { space, values, key, endsHold } = change;
  const isWhole = key === undefined && change.isKeyed === undefined;
  const definitions = isWhole ? (await listData(service, space + definitionPrefix)).flatMap(definitionsIn) : [];
  const changes = Object.entries(values).flatMap(([kind, value]) => {
    if (value === undefined) return [];
    const bound = value === null ? undefined : boundIn(service, kind as LimitKind, value);
    const rules = find(service, all, { name, kind, isKeyed: key === undefined ? change.isKeyed : true });
    for (const rule of bound ? rules : []) check(service, rule, key);
    const stopped = isWhole ? otherVersions(all, rules, definitions) : [];
    const along = bound?.count === 0 ? stopped : stopped.filter(({ set }) => set?.count === 0);
    return [
      ...rules.map((rule) => ({ id: ruleId(rule), bound })),
      ...along.map((rule) => ({ id: ruleId(rule), bound: bound?.count === 0 ? bound : undefined })),
    ];
  });
  if (changes.length === 0 && !endsHold) throw service.error("bad_request", "Give a concurrency or a rate.");
  const held = endsHold ? await endHolds(service, all, name, change) : [];
  const changed: LimitOut[] = [];
  for (const { id, bound } of changes)
    changed.push(limitOut(await changeRule(service, space + id, (rule) => withBound(rule, bound, key))));
  return changes.length > 0 ? changed : held.map(limitOut);
}

/** The same limit in other deployments, where it has got a key or has lost it. A stop and its end apply to these too. */
function otherVersions(all: readonly Rule[], found: readonly Rule[], definitions: readonly DefinitionOut[]): Rule[] {
  const lists = definitions.map((one) => limitsIn(one).map(ruleId));
  const isOther = (rule: Rule, own: Rule) =>
    ruleId(rule) === ruleId({ ...own, isKeyed: !own.isKeyed }) &&
    !rule.isShared &&
    !lists.some((ids) => ids.includes(ruleId(rule)) && ids.includes(ruleId(own)));
  // A rule without `defined` has no definition, so nothing tells whether its workers have both limits. It is left out.
  return all.filter((rule) => rule.defined && !found.includes(rule) && found.some((own) => isOther(rule, own)));
}

async function endHolds(service: StateApi, all: readonly Rule[], name: string, { space, key }: LimitChange) {
  const rules = all.filter((rule) => rule.name === name && (key === undefined || rule.isKeyed));
  if (rules.length === 0)
    throw service.error(
      "not_found",
      `There is no limit ${JSON.stringify(name)}${key === undefined ? "" : " with keys"}.`,
    );
  const Key = key === undefined ? undefined : keyPart(key);
  for (const Limit of rules.map((rule) => space + ruleId(rule)))
    await service.patchState(Limit, { Amend: true, Rest: [{ Limit, Key, For: null }] });
  return rules;
}

function withBound(rule: Rule, bound: Bound | undefined, key: string | undefined): Rule {
  if (key === undefined) return { ...rule, set: bound };
  const written = writtenPart(
    key,
    (rule.keys ?? []).map(([one]) => one),
  );
  return { ...rule, keys: bound ? [...otherKeys(rule, key), [written, bound]] : otherKeys(rule, key) };
}

/**
 * Lists each key once. A key and its fingerprint are the same key. A stored rule can have a value for both, and then
 * the first one counts.
 */
function ownKeys({ keys = [] }: Rule): NonNullable<Rule["keys"]> {
  const texts = keys.map(([key]) => key);
  const parts = keys.map(([key]) => keyPart(key));
  return keys.flatMap(([key, bound], at) =>
    parts.indexOf(keyPart(key)) < at ? [] : [[writtenPart(key, texts), bound] as const],
  );
}

function otherKeys(rule: Rule, key: string): NonNullable<Rule["keys"]> {
  return ownKeys(rule).filter(([one]) => keyPart(one) !== keyPart(key));
}

function boundIn(service: StateApi, kind: LimitKind, value: number | string): Bound {
  const ambiguity = ambiguityOfRate(value);
  if (ambiguity !== undefined) throw service.error("bad_request", `${ambiguity}.`);
  const bound = parseBound(kind, value);
  if (bound) return bound;
  const example = kind === "rate" ? `a rate, such as "2/s", "100/15m"` : "a whole number from 0 on";
  throw service.error("bad_request", `${JSON.stringify(value)} is not ${example} or "none".`);
}

/**
 * Finds the rules that a name means. There can be several, because a workflow and a shared limit can have the same
 * name.
 */
function find(
  service: StateApi,
  all: readonly Rule[],
  { name, kind, isKeyed }: { name: string; kind: string; isKeyed: boolean | undefined },
): Rule[] {
  const named = all.filter((rule) => rule.name === name);
  const ofKind = named.filter((rule) => rule.kind === kind);
  const wanted = isKeyed ?? ofKind.every((rule) => rule.isKeyed || rule.declared.count === null);
  const exact = ofKind.filter((rule) => rule.isKeyed === wanted);
  const found = exact.length > 0 || isKeyed !== undefined ? exact : ofKind;
  if (found.length > 0) return found;
  const text = JSON.stringify(name);
  const scope = wanted ? " for each key" : " for all keys";
  const sort = ofKind.length === 0 ? "" : scope;
  if (named.length > 0) throw service.error("not_found", `${text} has no ${kind} limit${sort}.`);
  const names = [...new Set(all.map((rule) => rule.name))];
  const near = nearest(name, names);
  const offer = near
    ? `Did you mean ${JSON.stringify(near)}?`
    : `There are: ${names.slice(0, offeredMax).join(", ") || "none"}.`;
  throw service.error("not_found", `No worker has declared a limit ${text}. ${offer}`);
}

function check(service: StateApi, rule: Rule, key: string | undefined): void {
  const { name, kind, declared } = rule;
  if (declared.count === null) {
    const advice = rule.set?.count === 0 ? "Reset it to end its stop" : "Deploy one first";
    throw service.error("bad_request", `The workers of ${name} have no ${kind} limit. ${advice}.`);
  }
  if (key !== undefined && otherKeys(rule, key).length >= keysMax)
    throw service.error("too_many", `At most ${keysMax} keys of a limit have a value of their own. Reset one first.`);
}
