/**
 * What the cluster knows of a workflow or an activity: its timeout, its priority and its limits. Workers declare such a
 * definition, and a start without code reads it. All definitions of one type are in one state.
 */
import type { Json } from "./http/responses.ts";
import { isForm, plainView } from "./forms.ts";
import { isOpaque } from "./large-values.ts";
import { keyPart, limitType, ruleId, type Bound, type LimitKind, type LimitName } from "./frozen/limits.ts";
import { countMax, parseBound } from "./limits.ts";
import { namespaceOf, partOf } from "./frozen/names.ts";
import { replacedIn } from "./names.ts";
import type { RunNeed } from "./http/requests.ts";
import { isOlder } from "./serves.ts";

/** One version of a workflow, or one activity of a queue. */
export interface DefinitionOut {
  /** The name of the workflow, or the queue of the activity. */
  readonly Type: string;
  /** Only a workflow has a version. */
  readonly Version?: string | undefined;
  readonly Activity?: string | undefined;
  /**
   * The time for a whole run, in seconds.
   * @jsonType number
   */
  readonly Timeout?: number | undefined;
  readonly Priority?: number | undefined;
  /** The worker applies a schema, which can convert or refuse an input. */
  readonly Schema?: boolean | undefined;
  /** The nodes refuse values for its runs that no codec has encoded. */
  readonly RequireCodec?: boolean | undefined;
  readonly Limits: readonly DefinedLimit[];
  /** Limits that an operator has stopped, and that this definition lacks. Its runs wait there until the stop ends. */
  readonly Stops?: readonly Stop[] | undefined;
}

/** A limit that an operator has set to 0. */
export interface Stop {
  /** The ID of the limit's state, without the namespace. */
  readonly Limit: string;
  /** The field of the input that has the limit's key. */
  readonly Field?: string | undefined;
  /** Only these keys are stopped. */
  readonly Keys?: readonly string[] | undefined;
}

export interface DefinitionsOut {
  readonly Definitions: readonly DefinitionOut[];
}

/** One limit of a definition. */
export interface DefinedLimit {
  readonly Kind: LimitKind;
  /** All definitions with this name share the limit. */
  readonly Name?: string | undefined;
  /** Such as `5`, `100/15m` or `none`. */
  readonly Value: string;
  readonly Key?: InputPart | undefined;
  readonly Weight?: InputPart | undefined;
  /** What a new run does at a full limit. Default: it waits. */
  readonly Full?: "drop" | "replace" | undefined;
  /** With false, only the first attempt of a task counts for the rate of its activity. Default: every attempt counts. */
  readonly Attempts?: boolean | undefined;
}

/**
 * A field of the input, with dots for a nested one, and its value if an input lacks it. `code`: only a function of the worker or
 * the caller can compute it.
 */
export type InputPart = "code" | { readonly Field: string; readonly Default?: Json | undefined };

/** One definition has at most this many limits. */
export const limitsMax = 16;
/** A type keeps this many versions. One more removes the version that was declared first. */
export const versionsMax = 16;
export const activitiesMax = 256;

// ------------------------------------------------------------------------------------------------------------- storing

export const definitionPrefix = `${limitType}/~def/`;

/** @param type may have a namespace, which the ID then has too */
export function definitionId(type: string): string {
  const space = namespaceOf(type);
  return space + definitionPrefix + type.slice(space.length);
}

/** `Data` of the state of a type. The last declaration is the last in the list, and `Type` has no namespace. */
export interface StoredDefinitions {
  readonly definitions: 1;
  readonly list: readonly DefinitionOut[];
  readonly declarers?: readonly Declarers[] | undefined;
}

/** The workers that have declared the limits of one definition: see runs/requests/limits/declarers.ts. */
export interface Declarers extends DefinitionName {
  /** Fingerprints of the limits that the definition has had before. */
  readonly replaced: readonly string[];
  /**
   * The last workers that have declared the definition's current limits. `atMs` is the time of the last declaration.
   */
  readonly workers: readonly string[];
  readonly atMs: number;
}

export function definitionsIn(data: unknown): readonly DefinitionOut[] {
  const { definitions, list } = (data ?? {}) as Partial<StoredDefinitions>;
  return definitions === 1 && list instanceof Array ? list : [];
}

export type DefinitionName = Pick<DefinitionOut, "Version" | "Activity">;

export function isNamed(definition: DefinitionOut, { Version, Activity }: DefinitionName): boolean {
  return definition.Version === Version && definition.Activity === Activity;
}

/**
 * The definition of the activity, or the highest version of the workflow. If versions have no order, the one that was
 * declared last counts.
 */
export function newestOf(list: readonly DefinitionOut[], activity: string | undefined): DefinitionOut | undefined {
  const versions = list.filter(({ Activity }) => Activity === activity);
  return versions.findLast(({ Version = "" }) => !versions.some((other) => isOlder(Version, other.Version ?? "")));
}

/** Whether runs of the definition differ from runs without one. */
export function hasOptions({ Timeout, Priority, RequireCodec, Limits }: DefinitionOut): boolean {
  return Timeout !== undefined || Priority !== undefined || RequireCodec === true || Limits.length > 0;
}

// -------------------------------------------------------------------------------------------------------------- limits

/** A limit of a definition, with the name that its rule has. */
export interface NamedLimit extends LimitName {
  readonly bound: Bound;
  readonly defined: DefinedLimit;
}

/** The name under which a definition owns its limits: the workflow, or `queue:activity`. */
export function ownerOf({ Type, Activity }: Pick<DefinitionOut, "Type" | "Activity">): string {
  return Activity === undefined ? Type : `${Type}:${Activity}`;
}

/** The message for the sender of a plain value, if the definition has `RequireCodec`. */
export function codecRequiredText(definition: DefinitionOut): string {
  const advice = "Give the client its codec, or the command --codec. To allow plain senders, set requireCodec: false";
  return `${ownerOf(definition)} requires a codec, and this value is not encoded. ${advice}.`;
}

/** A second limit of the same sort without a name is called `report#2`. */
export function namedLimits(owner: string, limits: readonly DefinedLimit[]): NamedLimit[] {
  const all: NamedLimit[] = [];
  for (const defined of limits) {
    const { Kind: kind, Name, Key, Value } = defined;
    const limit = { kind, name: Name ?? owner, isShared: Name !== undefined, isKeyed: Key !== undefined };
    const isTaken = () => all.some((other) => ruleId(other) === ruleId(limit));
    for (let n = 2; !limit.isShared && isTaken(); n++) limit.name = `${owner}#${n}`;
    all.push({ ...limit, bound: parseBound(kind, Value) ?? { count: null }, defined });
  }
  return all;
}

export function limitsIn(definition: DefinitionOut): NamedLimit[] {
  return namedLimits(ownerOf(definition), definition.Limits);
}

export function isOwnLimit({ name, isShared }: LimitName, owner: string): boolean {
  return !isShared && [owner, partOf(owner)].includes(name.replace(/#\d+$/, ""));
}

/** Why a definition cannot have these limits, or undefined if it can. */
export function mistakeIn(limits: readonly DefinedLimit[], isActivity: boolean): string | undefined {
  if (limits.length > limitsMax) return `a definition has at most ${limitsMax} limits`;
  for (const { Kind, Value, Weight, Full, Attempts } of limits) {
    const { count = 0 } = parseBound(Kind, Value) ?? {};
    if (count === 0 && Kind === "rate") return `not a rate, such as "2/s" or "100/15m": ${JSON.stringify(Value)}`;
    if (count === 0) return `concurrency is a whole number from 1 on, not ${Number(Value)}`;
    if (Full === "replace" && (Kind === "rate" || Weight))
      return "only a concurrency without a weight can replace runs";
    if (Attempts && Kind !== "rate") return "attempts count only for a rate";
    if (Attempts && !isActivity) return "only the attempts of an activity can count for a rate";
  }
  const ids = namedLimits("", limits).map(ruleId);
  const twice = limits.find((_, at) => ids.indexOf(ids[at] as string) < at);
  return twice && `the limit ${twice.Name} is there twice`;
}

// --------------------------------------------------------------------------------------------------------------- needs

/** The key and the weight of one run. A weight that is no number counts as 1. */
export interface Share {
  readonly key: string | undefined;
  readonly weight: unknown;
}

export function needOf(limit: NamedLimit, { key, weight }: Share): RunNeed {
  const { bound, defined } = limit;
  const Limit = ruleId(limit);
  const Key = key === undefined ? undefined : keyPart(key);
  const names = replacedIn(`${Limit}/${Key}`, [key, limit.name]);
  return {
    Limit,
    Key,
    Weight: defined.Weight && (typeof weight === "number" && weight > 1 ? Math.min(Math.ceil(weight), countMax) : 1),
    Full: defined.Full,
    Default: { Count: bound.count, Period: bound.periodMs && bound.periodMs / 1000 },
    attempts: (defined.Kind === "rate" && defined.Attempts !== false) || undefined,
    names: names.length > 0 ? names : undefined,
  };
}

export function fieldOf(input: unknown, field: string): unknown {
  const ownField = (outer: unknown, name: string): unknown =>
    Object.hasOwn(Object(outer) as object, name) ? (outer as Readonly<Record<string, unknown>>)[name] : undefined;
  const viewOf = (value: unknown) => (isForm(value) ? plainView(value) : value);
  return field.split(".").reduce((outer, name) => viewOf(ownField(outer, name)), viewOf(input));
}

/** The value of a part in this input. Undefined if the part is no field. */
export function partIn(input: unknown, part: InputPart | undefined): unknown {
  if (typeof part !== "object") return undefined;
  const value = fieldOf(input, part.Field);
  return value === undefined ? part.Default : value;
}

/** The fields of an input that the limits and stops of the definition read. */
export function fieldsIn({ Limits, Stops = [] }: Pick<DefinitionOut, "Limits" | "Stops">): string[] {
  const parts = Limits.flatMap(({ Key, Weight }) => [Key, Weight]);
  const ofLimits = parts.flatMap((part) => (typeof part === "object" ? part.Field : []));
  return [...ofLimits, ...Stops.flatMap(({ Field }) => Field ?? [])];
}

/** The string for a key. Every object gives the same string, because an input must not be able to define `toString`. */
export function keyText(value: unknown): string {
  return typeof value === "object" && value !== null ? "[object Object]" : primitiveText(value);
}

function primitiveText(value: unknown): string {
  return String(value);
}

/**
 * The needs of a run, without the code of its definition.
 * @param computed the needs that a caller with that code has computed
 * @returns undefined if a key or a weight needs the code
 */
export function needsOf(
  definition: DefinitionOut,
  input: Json | undefined,
  computed: readonly RunNeed[] = [],
): RunNeed[] | undefined {
  const applied = limitsIn(definition).filter(({ bound }) => bound.count !== null);
  const needs = applied.map((limit) => {
    const { Key, Weight } = limit.defined;
    // Only a worker reads the fields of a large or encoded input.
    const isHidden = isOpaque(input) && (Key ?? Weight) !== undefined;
    if (Key === "code" || Weight === "code" || isHidden) return computed.find(({ Limit }) => Limit === ruleId(limit));
    return needOf(limit, { key: Key && keyText(partIn(input, Key)), weight: partIn(input, Weight) });
  });
  return needs.every((need) => need !== undefined) ? withStopped(needs, definition, input) : undefined;
}

/** Adds the stops that hold this run. While one does, the run is not dropped and replaces no other. */
export function withStopped(
  needs: readonly RunNeed[],
  { Stops = [] }: DefinitionOut,
  input: Json | undefined,
): RunNeed[] {
  const stopped = Stops.flatMap(({ Limit, Field, Keys }): RunNeed[] => {
    const Key = Field === undefined ? undefined : keyPart(keyText(fieldOf(input, Field)));
    const isHeld = Keys === undefined || (Key !== undefined && Keys.includes(Key));
    return isHeld ? [{ Limit, Key, Default: { Count: null } }] : [];
  });
  if (stopped.length === 0) return [...needs];
  return [...stopped, ...needs.map((need) => ({ ...need, Full: undefined }))].slice(0, limitsMax);
}
