/**
 * A short form of values that nobody has made for JSON, such as the fields of a thrown error.
 *
 * The short form leaves out functions, deep objects and long strings. So records stay small, and the service accepts
 * them.
 */
import type { Json } from "../../protocol/http/responses.ts";
import type { Fields } from "../../runs/format/run.ts";

/** All names and values of one excerpt may have this many characters together. */
const charsMax = 4096;
const textCharsMax = 1000;

export class Excerpt {
  #charsLeft = charsMax;

  /** The fields of an object, except those in `known`. Never throws. */
  fields(object: object, depthLeft: number, known: ReadonlySet<string> = new Set()): Fields {
    const fields: Record<string, Json> = {};
    for (const name of Object.keys(object)) {
      if (known.has(name) || this.#charsLeft <= name.length) continue;
      const value = this.#read(object, name, depthLeft);
      if (value === undefined) continue;
      this.#charsLeft -= name.length;
      fields[wellFormed(name)] = value;
    }
    return fields;
  }

  /** Returns undefined for a value that is left out. */
  value(value: unknown, depthLeft: number): Json | undefined {
    if (this.#charsLeft <= 0) return undefined;
    this.#charsLeft -= 1;
    if (value === null || typeof value === "boolean") return value;
    if (typeof value === "string") return this.text(value);
    if (typeof value === "bigint") return this.text(String(value));
    if (typeof value === "number") return isUnsafe(value) ? `${value}` : value;
    if (typeof value !== "object" || depthLeft === 0) return undefined;
    if (value instanceof Error) return { message: this.text(value.message), ...this.fields(value, 0) };
    if ("toJSON" in value) return this.value((value as { toJSON: () => unknown }).toJSON(), depthLeft - 1);
    if (Array.isArray(value)) return value.flatMap((one) => this.value(one, depthLeft - 1) ?? []);
    return this.fields(value, depthLeft - 1);
  }

  text(text: string): string {
    const cut = wellFormed(text.slice(0, Math.min(textCharsMax, this.#charsLeft)));
    this.#charsLeft -= cut.length;
    return cut;
  }

  #read(object: object, name: string, depthLeft: number): Json | undefined {
    try {
      return this.value((object as Record<string, unknown>)[name], depthLeft);
    } catch {
      return undefined;
    }
  }
}

/** The service refuses integers that are not exact. From 1e21 on they are written with an exponent. */
export function isUnsafe(value: unknown): value is number {
  return Number.isInteger(value) && !Number.isSafeInteger(value) && Math.abs(value as number) < 1e21;
}

/** The service refuses half of a surrogate pair, so this replaces it. */
export function wellFormed(text: string): string {
  return text.replace(/\p{Cs}/gu, "\ufffd");
}
