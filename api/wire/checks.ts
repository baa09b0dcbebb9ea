/**
 * Reads request bodies: JSON, names of fields, and the schemas of api/openapi.json. An error says what is wrong, what is there,
 * and what would be right.
 */
import { Ajv, type ErrorObject, type ValidateFunction } from "ajv";
import { schemas, type BodyName, type BodyOf } from "../contract.ts";
import { fieldsOf, typeOf } from "./fields.ts";
import { parseBody, type Envelope, type JsonLimits } from "./json/reader.ts";
import { refuse } from "./values.ts";

let ajv: Ajv | undefined;
const validators = new Map<BodyName, ValidateFunction>();

/** A schema is compiled at its first use, because all of them together would take a fifth of the start of a node. */
export function validatorOf(name: BodyName): ValidateFunction {
  const known = validators.get(name);
  if (known !== undefined) return known;
  ajv ??= newAjv();
  const validate = ajv.compile({ $ref: `slct#/components/schemas/${name}` });
  validators.set(name, validate);
  return validate;
}

/** With `verbose`, errors have the value and its schema. The optimizer and the check of the schemas only cost time. */
function newAjv(): Ajv {
  const quick = { meta: false, validateSchema: false, code: { optimize: false } };
  return new Ajv({ allowUnionTypes: true, strictTypes: false, verbose: true, ...quick })
    .addVocabulary(["components"])
    .addSchema({ $id: "slct", components: { schemas } });
}

export interface ReadBody<N extends BodyName> {
  /** The body has only fields of the schema, by their right names. It is empty if `{}` was sent. */
  readonly body: BodyOf<N>;
  /** The names that are not fields, each with its path in the body. */
  readonly ignored: ReadonlySet<string>;
}

/**
 * @param bytes the whole body; the result may share its memory
 * @throws SlctError `bad_request`, and those of {@link parseBody}
 */
export function readBody<N extends BodyName>(name: N, bytes: Buffer, limits: JsonLimits): ReadBody<N> {
  // The bodies in a batch begin three levels down.
  const own =
    name === "BatchBody" || name === "LinesBody" ? { ...limits, jsonDepthMax: limits.jsonDepthMax + 3 } : limits;
  const { value, ignored } = parseBody(bytes, own, fieldsOf(name));
  return { body: checkBody(name, value), ignored };
}

/**
 * @param place the path of `value` in the body, if it is only a part
 * @throws SlctError `bad_request` with the first mismatch
 */
export function checkBody<N extends BodyName>(name: N, value: Envelope, place?: string): BodyOf<N> {
  const validate = validatorOf(name);
  if (validate(value)) return value as BodyOf<N>;
  const problem = problemOf(validate.errors ?? []);
  return refuse(place === undefined ? problem : `${place} is wrong. ${problem.replace(/^The body/, "It")}`);
}

// --------------------------------------------------------------------------------------------------------- errors

/**
 * A value that may have several types has an error for each of them. The error that counts is the one for the type that
 * the value has. That error lies deeper, or is not about types.
 */
function problemOf(errors: readonly ErrorObject[]): string {
  const levels = ({ instancePath }: ErrorObject) => instancePath.split("/").length;
  const deepest = Math.max(...errors.map(levels));
  const candidates = errors.filter((error) => error.keyword !== "anyOf" && levels(error) === deepest);
  const error = candidates.find(({ keyword }) => keyword !== "type") ?? candidates[0];
  if (error === undefined) return "The body does not have the right form.";
  const where = placeOf(error.instancePath);
  const types = candidates.flatMap(({ params }) => (params as { type?: string | string[] }).type ?? []);
  switch (error.keyword) {
    case "required":
      return `${where} needs ${(error.params as { missingProperty: string }).missingProperty}.`;
    case "type":
      return `${where} must be ${typeNames(types)}. It is ${typeNames([typeOf(error.data)])}.`;
    case "enum":
      return `${where} must be ${oneOf(error.schema as readonly unknown[])}. It is ${shown(error.data)}.`;
    case "const":
      return `${where} must be ${shown(error.schema)}. It is ${shown(error.data)}.`;
    default:
      return `${where} ${error.message ?? "is wrong"}.`;
  }
}

/** `/Selects/0/Cases` → `Selects[0].Cases` */
function placeOf(pointer: string): string {
  if (pointer === "") return "The body";
  return pointer
    .slice(1)
    .replace(/\/(\d+)/g, "[$1]")
    .replaceAll("/", ".");
}

const names: Readonly<Record<string, string>> = {
  string: "text",
  integer: "a whole number",
  number: "a number",
  boolean: "true or false",
  array: "a list",
  object: "an object",
};

/** `null` is not named, because it means the same as a missing field. */
function typeNames(types: readonly string[]): string {
  const named = [...new Set(types)].flatMap((type) => names[type] ?? []);
  return named.length === 0 ? "null" : named.join(" or ");
}

function oneOf(values: readonly unknown[]): string {
  return `one of ${values
    .filter((value) => value !== null)
    .map(shown)
    .join(", ")}`;
}

function shown(value: unknown): string {
  if (typeof value === "object" && value !== null) return typeNames([typeOf(value)]);
  const text = JSON.stringify(value);
  return text.length > 64 ? `${text.slice(0, 64)}…` : text;
}
