/**
 * The one walk through a value: it makes the JSON, refuses what would not come back, and measures. A part that JSON
 * lacks, such as a `Date`, becomes a *form*: an object with the key `$slct`.
 *
 * As in JSON, an object loses its methods and its fields that are `undefined`, and `toJSON` is called.
 */
import { valueDepthMax } from "../../../protocol/large-values.ts";
import { isSpecial, lostName } from "../../../protocol/forms.ts";
import { isBytes } from "../../../protocol/large-values.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { toBase64 } from "./bytes.ts";
import { hasHiddenState, isPlainObject, kindOf, registry } from "./classes.ts";

export const depthMax = valueDepthMax;

export interface Rules {
  /** The most levels of the JSON. */
  readonly depthMax: number;
  /** A part that cannot be stored becomes the form `lost`, so that only its use is refused. */
  readonly mayLose?: boolean;
  /** Methods and classes without a form are refused, instead of being left out. */
  readonly isExact?: boolean;
  /** The value is JSON with forms already. The walk only measures it. */
  readonly isStored?: boolean;
}

export interface Measures {
  /** An upper bound for the bytes of the JSON. It is much cheaper to compute than the text. */
  readonly bytesMax: number;
  /** The number of JSON values. */
  readonly values: number;
  /** The bytes that base64 adds to the JSON. */
  readonly base64Bytes: number;
  /** How many objects have the key `$slct`: forms, bytes and references. */
  readonly forms: number;
}

/** A part of a value cannot be stored. The message names its kind, and never its content. */
export class Unstorable extends Error {
  readonly path: (string | number)[] = [];
}

/** A form or a reference that was not revived, as in a host. Unlike a plain object, it is stored as it was. */
export class Kept {
  constructor(form: object) {
    // An assignment to `__proto__` would set the prototype.
    Object.defineProperties(this, Object.getOwnPropertyDescriptors(form));
  }
}

/** What stands for a lost part has its description under this key. Any other access to it is a use. */
export const lostKey = Symbol.for("slct.lost");

/** @throws Unstorable; what a getter or a `toJSON` throws */
export function walk(value: unknown, rules: Rules): Measures & { readonly json: Json } {
  return new Walk(value, rules);
}

const measuring: Rules = { depthMax: Infinity, isStored: true };

export function measure(json: Json | undefined): Measures {
  return new Walk(json ?? null, measuring);
}

/** In JSON, a character takes at most this many bytes, as in `\u0000`. */
const characterBytesMax = 6;
/** A number and its comma take at most this many bytes. */
const otherBytesMax = 25;

type Fields = Readonly<Record<string, unknown>>;

class Walk implements Measures {
  bytesMax = 0;
  values = 0;
  base64Bytes = 0;
  forms = 0;
  readonly json: Json;
  readonly #rules: Rules;
  /** How many parts so far are no JSON by themselves. */
  #typed = 0;
  #isStored: boolean;

  constructor(value: unknown, rules: Rules) {
    this.#rules = rules;
    this.#isStored = rules.isStored === true;
    this.json = this.#part(value, rules.depthMax);
  }

  #part(value: unknown, depthLeft: number): Json {
    this.values += 1;
    this.bytesMax += otherBytesMax;
    if (typeof value === "string") {
      this.bytesMax += value.length * characterBytesMax;
      return value;
    }
    if (typeof value === "boolean" || value === null) return value;
    if (typeof value === "number" && isJsonNumber(value)) return value;
    if (this.#isStored) return this.#stored(value);
    if (typeof value !== "object") return this.#primitive(value, depthLeft);
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Array.prototype) return this.#items(value as unknown[], depthLeft);
    if (prototype === Object.prototype && !("toJSON" in value)) return this.#object(value as Fields, depthLeft);
    return this.#instance(value, prototype as object | null, depthLeft);
  }

  /** Measures JSON, and makes no copy of it. */
  #stored(json: unknown): Json {
    if (Array.isArray(json)) for (const item of json) this.#part(item, Infinity);
    else if (typeof json === "object")
      for (const name in json) {
        if (name === "$slct") this.#countForm(json);
        this.bytesMax += name.length * characterBytesMax;
        this.#part((json as Fields)[name], Infinity);
      }
    return json as Json;
  }

  /** Measures a form whose parts are JSON already. */
  #finished(form: object, isTyped: boolean): Json {
    if (isTyped) this.#typed += 1;
    this.#isStored = true;
    this.#stored(form);
    this.#isStored = false;
    return form as Json;
  }

  #countForm(form: unknown): void {
    const { $slct, value } = form as Fields;
    this.forms += 1;
    if (isBytes(form)) this.base64Bytes += form.base64.length / 4;
    else if ($slct === "buffer" && typeof value === "string") this.base64Bytes += value.length / 4;
  }

  #primitive(value: unknown, depthLeft: number): Json {
    if (value === undefined) return this.#form("undefined", { value: null }, depthLeft);
    if (typeof value === "bigint") return this.#form("bigint", { value: String(value) }, depthLeft);
    if (typeof value !== "number") return this.#refuse(`a ${typeof value}`, depthLeft);
    return this.#form("number", { value: Object.is(value, -0) ? "-0" : String(value) }, depthLeft);
  }

  #items(items: readonly unknown[], depthLeft: number): Json[] {
    if (depthLeft <= 0) throw this.#tooDeep();
    const copy: Json[] = [];
    try {
      while (copy.length < items.length) copy.push(this.#part(items[copy.length], depthLeft - 1));
    } catch (error) {
      throw within(copy.length, error);
    }
    return copy;
  }

  #fields(fields: Fields, depthLeft: number, copy: Record<string, Json> = {}): Record<string, Json> {
    if (depthLeft <= 0) throw this.#tooDeep();
    let name = "";
    try {
      for (name in fields) {
        // Within `for … in`, V8 resolves this call without a lookup. It does not do that for `Object.hasOwn`.
        const given = Object.prototype.hasOwnProperty.call(fields, name) ? fields[name] : undefined;
        if (given === undefined || (typeof given === "function" && !this.#rules.isExact)) continue;
        this.bytesMax += name.length * characterBytesMax;
        setField(copy, name, this.#part(given, depthLeft - 1));
      }
    } catch (error) {
      throw within(name, error);
    }
    return copy;
  }

  /** An object of the user that looks like a form is escaped. The text of `escaped` cannot hold forms, but a `dict` can. */
  #object(fields: Fields, depthLeft: number): Json {
    const typed = this.#typed;
    const copy = this.#fields(fields, depthLeft);
    if (copy["$slct"] === undefined || !isSpecial(copy)) return copy;
    if (this.#typed > typed) return this.#finished({ $slct: "dict", value: Object.entries(copy) }, true);
    return this.#finished({ $slct: "escaped", json: JSON.stringify(fields) }, false);
  }

  #form(name: string, fields: Fields, depthLeft: number): Json {
    this.#typed += 1;
    this.values += 1;
    this.bytesMax += otherBytesMax + name.length;
    const form = this.#fields(fields, depthLeft, { $slct: name });
    this.#countForm(form);
    return form;
  }

  #instance(value: object, prototype: object | null, depthLeft: number): Json {
    const lost = (value as { readonly [lostKey]?: string })[lostKey];
    if (lost !== undefined) return this.#refuse(lost, depthLeft);
    if (value instanceof Kept) return this.#finished({ ...value }, true);
    const own = prototype && registry.byPrototype.get(prototype);
    if (own) return this.#form("class", { name: own.name, value: own.write(value) ?? null }, depthLeft);
    const builtIn = builtInFormOf(value);
    if (builtIn) return this.#form(...builtIn, depthLeft);
    const { toJSON } = value as { readonly toJSON?: unknown };
    const kind = kindOf(value);
    if (kind === "Date") return this.#refuse("an invalid Date", depthLeft);
    if (this.#rules.isExact && (toJSON ?? !(isPlainObject(value) || Array.isArray(value))))
      throw new Unstorable("an instance");
    const written: unknown = typeof toJSON === "function" ? toJSON.call(value) : value;
    if (written !== value && depthLeft <= 0) throw this.#tooDeep();
    if (written !== value) return this.#part(written ?? null, depthLeft - 1);
    if (Array.isArray(value)) return this.#items(value, depthLeft);
    if (kind === "Error" || value instanceof Error) return this.#form("error", errorFields(value as Error), depthLeft);
    if (isPlainObject(value) && (kind === "Object" || kind === "Module")) return this.#object(value, depthLeft);
    const name = (value.constructor as { readonly name?: string } | undefined)?.name || kind;
    if (kind !== "Object") return this.#refuse(`an instance of ${name}`, depthLeft);
    if (hasHiddenState(prototype))
      return this.#refuse(`an instance of ${name} with private fields or getters`, depthLeft);
    return this.#object(value as Fields, depthLeft);
  }

  #refuse(what: string, depthLeft: number): Json {
    if (this.#rules.mayLose) return this.#form(lostName, { value: what }, depthLeft);
    throw new Unstorable(what);
  }

  /** The walk ends here even if it may lose parts, because it could take very long to follow all ways around a cycle. */
  #tooDeep(): Unstorable {
    return new TooDeep(`a cycle, or more than ${this.#rules.depthMax} levels`);
  }
}

/** Its path would be as long as the limit, so it has none. */
class TooDeep extends Unstorable {}

function within(key: string | number, error: unknown): unknown {
  if (error instanceof Unstorable && !(error instanceof TooDeep)) error.path.unshift(key);
  return error;
}

/** The service refuses a whole number beyond 2^53, unless it is written with an exponent, as from 1e21 on. */
function isJsonNumber(value: number): boolean {
  const size = Math.abs(value);
  return size === 0 ? 1 / value > 0 : size <= Number.MAX_SAFE_INTEGER || (size >= 1e21 && size < Infinity);
}

function builtInFormOf(value: object): readonly [name: string, fields: Fields] | undefined {
  switch (kindOf(value)) {
    case "Date":
      return Number.isNaN((value as Date).getTime()) ? undefined : ["date", { value: (value as Date).toISOString() }];
    case "Uint8Array": {
      const base64 = toBase64(value as Uint8Array);
      return "readUInt8" in value ? ["buffer", { value: base64 }] : ["bytes", { base64 }];
    }
    case "Map":
      return ["map", { value: [...(value as Map<unknown, unknown>)] }];
    case "Set":
      return ["set", { value: [...(value as Set<unknown>)] }];
    case "URL":
      return ["url", { value: (value as URL).href }];
    default:
      return undefined;
  }
}

/** The plain view has the name, the message and the own fields. The stack would differ in a replay, so it is left out. */
function errorFields(error: Error): Fields {
  const { name, message } = error;
  const hidden = (field: string): unknown =>
    Object.getOwnPropertyDescriptor(error, field)?.enumerable === false ? Reflect.get(error, field) : undefined;
  return { value: { ...error, name, message }, cause: hidden("cause"), errors: hidden("errors") };
}

/** An assignment to `__proto__` would set the prototype. */
export function setField(fields: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== "__proto__") fields[name] = value;
  else Object.defineProperty(fields, name, { value, enumerable: true, writable: true, configurable: true });
}
