/**
 * Reads some fields of a JSON text that is too large to parse, such as the key of a limit in a large input.
 *
 * The reader copies the text, but writes 0 for each value that is not on the way to one of the fields. So lists keep
 * their lengths.
 */
import type { Json } from "./http/responses.ts";

/** The copy may have this many bytes. */
const keptMax = 4 * 1024 * 1024;

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const colon = 0x3a;
const space = 0x20;
const zero = 0x30;
const beginList = 0x5b;
const endList = 0x5d;
const beginObject = 0x7b;
const endObject = 0x7d;

type Paths = readonly (readonly string[])[];

/** An object or a list that is being copied. */
interface Level {
  readonly paths: Paths;
  /** In a list, the position of the current item. */
  index: number | undefined;
  /** In an object, the position in the copy at which the name of the current field begins. */
  nameAt: number;
}

export class FieldReader {
  readonly #kept = new Uint8Array(keptMax);
  #length = 0;
  readonly #levels: Level[] = [];
  /** The part of the current value that the caller needs. The reader skips a value of which it needs nothing. */
  #wanted: Paths;
  /** The number of objects and lists that are open within a value that is left out. */
  #depth = 0;
  #hasZero = false;
  #inString: "no" | "yes" | "escaped" = "no";

  /** @param fields with dots for nested ones */
  constructor(fields: readonly string[]) {
    this.#wanted = fields.map((field) => field.split("."));
  }

  add(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length && this.#length <= keptMax; at++) {
      const byte = chunk[at] as number;
      if (this.#inString !== "no") this.#addToString(byte);
      else if (byte <= space) continue;
      else if (this.#wanted.length > 0 || !this.#leaveOut(byte)) this.#copy(byte);
    }
  }

  /**
   * Returns a value in which the wanted fields are the same as in the whole one. Returns undefined if even that value
   * is too large, or if the text is no JSON.
   */
  end(): Json | undefined {
    return this.#length > keptMax ? undefined : this.#parse(0);
  }

  #addToString(byte: number): void {
    if (this.#wanted.length > 0) this.#keep(byte);
    if (this.#inString === "escaped") this.#inString = "yes";
    else if (byte === backslash) this.#inString = "escaped";
    else if (byte === quote) this.#inString = "no";
  }

  /** @returns false if the value has ended before this byte */
  #leaveOut(byte: number): boolean {
    const isEnd = byte === endList || byte === endObject;
    if (this.#depth === 0 && (isEnd || byte === comma)) return false;
    if (!this.#hasZero) this.#keep(zero);
    this.#hasZero = true;
    if (byte === quote) this.#inString = "yes";
    else if (byte === beginList || byte === beginObject) this.#depth += 1;
    else if (isEnd) this.#depth -= 1;
    return true;
  }

  #copy(byte: number): void {
    const level = this.#levels.at(-1);
    if (byte === colon && level) this.#beginValue(level, this.#parse(level.nameAt) as string);
    this.#keep(byte);
    if (byte === quote) this.#inString = "yes";
    else if (byte === comma && level) this.#beginItem(level);
    else if (byte === beginList || byte === beginObject) {
      const inner = { paths: this.#wanted, index: byte === beginList ? -1 : undefined, nameAt: 0 };
      this.#levels.push(inner);
      this.#beginItem(inner);
    } else if (byte === endList || byte === endObject) this.#wanted = this.#levels.pop()?.paths ?? [];
  }

  #beginItem(level: Level): void {
    level.nameAt = this.#length;
    this.#wanted = level.paths;
    if (level.index === undefined) return;
    level.index += 1;
    this.#beginValue(level, String(level.index));
  }

  #beginValue({ paths }: Level, name: string): void {
    this.#wanted = paths.filter(([first]) => first === name).map((path) => path.slice(1));
    this.#hasZero = false;
  }

  #keep(byte: number): void {
    this.#kept[this.#length] = byte;
    this.#length += 1;
  }

  #parse(from: number): Json | undefined {
    try {
      return JSON.parse(new TextDecoder().decode(this.#kept.subarray(from, this.#length))) as Json;
    } catch {
      return undefined;
    }
  }
}
