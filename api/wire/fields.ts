/**
 * The names that a body may have, at each of its places, and what becomes of all others.
 *
 * Letter case does not count. Fields that only responses have are skipped, because clients send back what they got. A
 * name that is probably a mistake is refused together with the right one, and so is a body without any known name. Any
 * other name is ignored and reported, unless the schema allows no others.
 */
import { schemas, type BodyName, type ResponseName, type Schema } from "../contract.ts";
import { nearest } from "../../protocol/near.ts";
import { refuse } from "./values.ts";

/**
 * How the value of a field is read: as JSON of the user or a list of it, as a single value, or as objects with these
 * names.
 */
export interface Field {
  readonly name: string;
  readonly inside: "opaque" | "opaques" | "plain" | Fields;
}

/** The names at one place of a body. */
export interface Fields {
  /** `Selects[].Cases[]`; empty for the body itself. */
  readonly path: string;
  readonly exact: ReadonlyMap<string, Field>;
  readonly anyCase: ReadonlyMap<string, Field>;
  /** The fields that only responses have, in lower case. */
  readonly ofResponses: ReadonlySet<string>;
  /** No name is ignored. */
  readonly isStrict: boolean;
}

/** For each body, the responses that clients send back in its place. */
const echoes: Readonly<Partial<Record<BodyName, readonly ResponseName[]>>> = {
  PutBody: ["HandOut", "PutAnswer"],
  PatchBody: ["HandOut", "PutAnswer"],
  Spawn: ["HandOut", "PutAnswer"],
  LockBody: ["HandOut", "PutAnswer"],
  HolderBody: ["HandOut", "PutAnswer"],
  PauseBody: ["HandOut", "PutAnswer"],
  PlainSelectBody: ["SelectOut"],
  Select: ["SelectOut"],
  Case: ["CaseOut"],
  Make: ["Channel"],
  BufferBody: ["Channel"],
  CloseItem: ["Channel"],
  CloseBody: ["Channel"],
  MemberBody: ["Member", "Node"],
  AddressBody: ["Member", "Node"],
};

/**
 * Names that are not typos, and yet are meant for a field as long as that field is missing. The list has only optional
 * fields and the address of a callback, because a body without a required field is refused anyway.
 */
const synonyms: readonly (readonly [string, string])[] = [
  // The name is written out.
  ["channel", "Chan"],
  ["variables", "Vars"],
  // The field has this name in another request.
  ["value", "Data"],
  ["data", "Value"],
  ["add", "Selects"],
  ["selects", "Add"],
  ["lease", "For"],
  ["data", "Input"],
  ["version", "CodeVersion"],
  ["data", "Output"],
  ["value", "Output"],
  ["result", "Output"],
  // The field stands one level too high.
  ["cases", "Selects"],
  ["op", "Cases"],
  ["chan", "Cases"],
  // The field has this name in other products.
  ["capacity", "Buffer"],
  ["size", "Buffer"],
  ["timeout", "After"],
  ["url", "URI"],
];

const built = new Map<BodyName, Fields>();

/** The names of a body. */
export function fieldsOf(name: BodyName): Fields {
  const found = built.get(name) ?? build(schemas[name], "", echoes[name]);
  built.set(name, found);
  return found;
}

function build(schema: Schema, path: string, responseNames: readonly ResponseName[] = []): Fields {
  const fields = Object.entries(schema.properties ?? {}).map(([name, property]): Field => {
    const place = `${path}${path === "" ? "" : "."}${name}${"items" in property ? "[]" : ""}`;
    const { items } = property;
    if (items !== undefined && isUnknown(items)) return { name, inside: "opaques" };
    return {
      name,
      inside: isUnknown(property) ? "opaque" : (objectsOf(property, place) ?? "plain"),
    };
  });
  const responses = responseNames.flatMap((name) => Object.keys(schemas[name].properties ?? {}));
  const anyCase = new Map(fields.map((field) => [field.name.toLowerCase(), field]));
  return {
    path,
    exact: new Map(fields.map((field) => [field.name, field])),
    anyCase,
    ofResponses: new Set(responses.map((name) => name.toLowerCase()).filter((name) => !anyCase.has(name))),
    isStrict: schema["additionalProperties"] === false,
  };
}

/** Whether any JSON is allowed. */
function isUnknown(schema: Schema): boolean {
  return Object.keys(schema).every((keyword) => keyword === "description");
}

/** The names in the objects that a field may be: directly, in a list, or among other types. */
function objectsOf(property: Schema, path: string): Fields | undefined {
  const { $ref, items, anyOf, properties } = property;
  if (properties !== undefined) return build(property, path);
  if (items !== undefined) return objectsOf(items, path);
  const name = $ref?.split("/").at(-1) as BodyName | undefined;
  if (name !== undefined) return build(schemas[name], path, echoes[name]);
  return anyOf?.map((one) => objectsOf(one, path)).find((found) => found !== undefined);
}

// ---------------------------------------------------------------------------------------------------- other names

/** The name of its type in a JSON schema. */
export function typeOf(value: unknown): string {
  if (Array.isArray(value)) return "array";
  return value === null ? "null" : typeof value;
}

/** An object that has other names than those of its fields. */
export interface Oddity {
  readonly fields: Fields;
  /** The position in each list that contains it, the outermost first. */
  readonly positions: readonly number[];
  /** The fields of the object. */
  readonly given: object;
  /** The other names in the object, as they were written. */
  readonly others: ReadonlySet<string>;
}

/**
 * @returns the names that are ignored, with their place
 * @throws SlctError `bad_request` for a name that is probably a mistake, and if no name is known
 */
export function judgeNames({ fields, positions, given, others }: Oddity): string[] {
  const { path, exact, ofResponses } = fields;
  const echoed = [...others].map((name) => name.toLowerCase()).filter((name) => ofResponses.has(name));
  const isKnown = Object.keys(given).length > 0 || echoed.some((name) => identities.has(name));
  // Only a whole response may have `Selects` in a PATCH. Otherwise the client wants to add selects, and must use `Add`.
  const isWhole = isKnown && echoed.includes("status");
  if (isWhole && echoed.length === others.size) return [];
  const where = inside(path, positions);
  const meant = meantNames(fields, given);
  const unknown = [...others].filter((name) => {
    const lower = name.toLowerCase();
    if (ofResponses.has(lower) && (isWhole || !meant.has(lower))) return false;
    const right = meant.get(nearest(name, meant.keys()) ?? "");
    if (right !== undefined) refuse(`${quoted(name)}${where} is not a field. Use ${quoted(right)}.`);
    return true;
  });
  if (!isKnown || fields.isStrict) {
    const possible = exact.size === 0 ? "This request takes none" : `Possible are ${[...exact.keys()].join(", ")}`;
    refuse(`${[...others].slice(0, 3).map(quoted).join(", ")}${where}: no field has this name. ${possible}.`);
  }
  return unknown.map((name) => [...path.split(/[[\].]+/), name].filter((part) => part !== "").join("."));
}

/** The right name for each one that may be meant. */
function meantNames({ exact }: Fields, given: object): Map<string, string> {
  const meant = new Map([...exact.keys()].map((name) => [name, name]));
  for (const [synonym, right] of synonyms) {
    if (exact.has(right) && !(right in given)) meant.set(synonym, right);
  }
  return meant;
}

/** A response that is sent back has one of these fields. */
const identities: ReadonlySet<string> = new Set(["id", "chan"]);

function inside(path: string, positions: readonly number[]): string {
  if (path === "") return "";
  let list = 0;
  return ` in ${path.replace(/\[\]/g, () => `[${positions[list++] ?? ""}]`)}`;
}

function quoted(name: string): string {
  return JSON.stringify(name.length > 64 ? `${name.slice(0, 64)}…` : name);
}
