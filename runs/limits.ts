/**
 * Reads and changes the rules of limits. A change closes the channel at which all gates of the limit wait.
 */
import type { StateOut, StatesOut } from "../protocol/answers.js";
import {
  boundOf,
  boundText,
  keyPart,
  keysMax,
  parseBound,
  ruleChannel,
  ruleId,
  ruleIn,
  rulePrefix,
} from "../protocol/limits.js";
import type { Bound, DeclaredRule, LimitKind, LimitName, LimitOut, Rule } from "../protocol/limits.js";
import { writtenPart } from "../protocol/names.js";
import { nearest } from "../protocol/near.js";
import { pageMax, statePath } from "../protocol/paths.js";
import type { Service } from "./service.js";
import { create } from "./start.js";
import { get, getChannel, lockState, looksMax, patchState, unless } from "./states.js";

/** Names of limits that an error offers. */
const offeredMax = 20;

export async function listRules(service: Service): Promise<Rule[]> {
  const rules: Rule[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page: StatesOut = await get(service, "/state", { prefix: rulePrefix, data: true, limit: pageMax, cursor });
    rules.push(...page.States.flatMap((state) => ruleIn(state.Data) ?? []));
    cursor = page.Cursor;
  }
  return rules;
}

export function limitOut(rule: Rule): LimitOut {
  const { name, kind, isKeyed, declared, set } = rule;
  const Keys = ownKeys(rule).map(([Key, bound]) => ({ Key, Value: boundText(bound) }));
  const values = { Value: boundText(set ?? declared), Declared: boundText(declared) };
  return { Name: name, Kind: kind, Keyed: isKeyed, ...values, Keys };
}

/**
 * Stores the limits of a worker. Limits that its definitions had and no longer have are lifted.
 * @param owners its workflows and activities
 * @throws `busy`
 */
export async function declareLimits(
  service: Service,
  limits: readonly (LimitName & { readonly bound: Bound })[],
  owners: readonly string[],
): Promise<DeclaredRule[]> {
  const known = new Map((await listRules(service)).map((rule) => [ruleId(rule), rule]));
  const earlier = [...known.values()].filter(
    ({ isShared, name }) => !isShared && owners.includes(name.replace(/#\d+$/, "")),
  );
  const all = [...earlier.map((rule) => ({ ...rule, bound: { count: null } })), ...limits];
  const declared = [...new Map(all.map((limit) => [ruleId(limit), limit]))].map(async ([id, limit]) => {
    return { rule: await declare(service, limit, limit.bound, known.get(id)), isNew: !known.has(id) };
  });
  return Promise.all(declared);
}

/** A new value replaces what an operator has set for all keys. */
async function declare(service: Service, limit: LimitName, declared: Bound, known?: Rule): Promise<Rule> {
  const changed = (rule: Rule) => boundText(rule.declared) !== boundText(declared);
  if (known && !changed(known)) return known;
  const { kind, name, isShared, isKeyed } = limit;
  const made = !known && (await createRule(service, { format: 1, number: 1, kind, name, isShared, isKeyed, declared }));
  const keysOf = (rule: Rule) => (declared.count === null ? undefined : rule.keys);
  const next = (rule: Rule) => (changed(rule) ? { ...rule, declared, set: undefined, keys: keysOf(rule) } : rule);
  return made || changeRule(service, ruleId(limit), next);
}

/** @returns undefined if it exists */
async function createRule(service: Service, first: Rule): Promise<Rule | undefined> {
  const id = ruleId(first);
  // Somebody may have deleted the state. Its gates wait for the next number.
  let { number } = first;
  while ((await getChannel(service, ruleChannel(id, number)))?.Closed) number += 1;
  const Data = { ...first, number };
  const body = { Data, Selects: [{ ID: "rule" }], Close: [{ Chan: ruleChannel(id, number), Value: Data }] };
  return (await create(service, id, body)) ? Data : undefined;
}

async function changeRule(service: Service, id: string, change: (rule: Rule) => Rule): Promise<Rule> {
  for (let looks = 0; looks < looksMax; looks++) {
    const held = await lockState(service, id, {}).catch(unless("lock_error"));
    if (held === undefined) {
      const { Status, Version } = await get<StateOut>(service, statePath(id));
      if (Status === "running") await get(service, statePath(id), { after: Version, wait: 2 });
      continue;
    }
    const rule = held.Data as unknown as Rule;
    const next = change(rule);
    const Data = { ...next, number: rule.number + 1, ...(isLowered(rule, next) && { loweredAt: held.UpdatedAt }) };
    const patch = next !== rule && { Data, Close: [{ Chan: ruleChannel(id, Data.number), Value: Data }] };
    await patchState(service, id, { Lock: held.Lock, ...patch });
    return patch ? Data : rule;
  }
  throw service.error("busy", `${id} changes all the time.`);
}

function isLowered(before: Rule, after: Rule): boolean {
  const keys = [...(before.keys ?? []), ...(after.keys ?? [])].map(([key]) => keyPart(key));
  return [undefined, ...keys].some((key) => {
    const [old, now] = [boundOf(before, key), boundOf(after, key)];
    return (now.count ?? Infinity) < (old.count ?? Infinity) || (now.periodMs ?? 0) > (old.periodMs ?? 0);
  });
}

export interface LimitChange {
  /** Null: that of the definition. */
  readonly values: { readonly [Kind in LimitKind]?: number | string | null | undefined };
  /** Only for this key. */
  readonly key?: string | undefined;
  /** Of two limits with this name, the one that counts for each key. */
  readonly isKeyed?: boolean | undefined;
}

/** Checks all values before it changes one. @throws `bad_request`, `not_found`, `too_many`, `busy` */
export async function setLimit(service: Service, name: string, change: LimitChange): Promise<LimitOut[]> {
  const { values, key } = change;
  const all = await listRules(service);
  const changes = Object.entries(values).flatMap(([kind, value]) => {
    if (value === undefined) return [];
    const bound = value === null ? undefined : boundIn(service, kind as LimitKind, value);
    const rules = find(service, all, { name, kind, isKeyed: key === undefined ? change.isKeyed : true });
    for (const rule of bound ? rules : []) check(service, rule, key);
    return rules.map((rule) => ({ id: ruleId(rule), bound }));
  });
  if (changes.length === 0) throw service.error("bad_request", "Give a concurrency or a rate.");
  const changed: LimitOut[] = [];
  for (const { id, bound } of changes)
    changed.push(limitOut(await changeRule(service, id, (rule) => withBound(rule, bound, key))));
  return changed;
}

function withBound(rule: Rule, bound: Bound | undefined, key: string | undefined): Rule {
  if (key === undefined) return { ...rule, set: bound };
  const written = writtenPart(
    key,
    (rule.keys ?? []).map(([one]) => one),
  );
  return { ...rule, keys: bound ? [...otherKeys(rule, key), [written, bound]] : otherKeys(rule, key) };
}

/** A key and its fingerprint are the same key. Clients of 0.3.0 can store a value for both, and then the first one counts. */
function ownKeys({ keys = [] }: Rule): NonNullable<Rule["keys"]> {
  const [texts, parts] = [keys.map(([key]) => key), keys.map(([key]) => keyPart(key))];
  return keys.flatMap(([key, bound], at) =>
    parts.indexOf(keyPart(key)) < at ? [] : [[writtenPart(key, texts), bound] as const],
  );
}

function otherKeys(rule: Rule, key: string): NonNullable<Rule["keys"]> {
  return ownKeys(rule).filter(([one]) => keyPart(one) !== keyPart(key));
}

function boundIn(service: Service, kind: LimitKind, value: number | string): Bound {
  const bound = parseBound(kind, value);
  if (bound) return bound;
  const example = kind === "rate" ? `a rate, such as "2/s", "100/15m"` : "a whole number from 0 on";
  throw service.error("bad_request", `${JSON.stringify(value)} is not ${example} or "none".`);
}

/** A workflow and a shared limit can have the same name. */
function find(
  service: Service,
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
  const sort = ofKind.length === 0 ? "" : wanted ? " for each key" : " for all keys";
  if (named.length > 0) throw service.error("not_found", `${text} has no ${kind} limit${sort}.`);
  const names = [...new Set(all.map((rule) => rule.name))];
  const near = nearest(name, names);
  const offer = near
    ? `Did you mean ${JSON.stringify(near)}?`
    : `There are: ${names.slice(0, offeredMax).join(", ") || "none"}.`;
  throw service.error("not_found", `No worker has declared a limit ${text}. ${offer}`);
}

function check(service: Service, rule: Rule, key: string | undefined): void {
  const { name, kind, declared } = rule;
  if (declared.count === null)
    throw service.error("bad_request", `The workers of ${name} have no ${kind} limit. Deploy one first.`);
  if (key !== undefined && otherKeys(rule, key).length >= keysMax)
    throw service.error("too_many", `At most ${keysMax} keys of a limit have a value of their own. Reset one first.`);
}
