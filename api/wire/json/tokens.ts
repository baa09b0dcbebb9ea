/**
 * Reads JSON tokens from bytes (strings, numbers, words, white space) and counts the limits. reader.ts builds
 * values from them.
 *
 * Each function moves the {@link Scan} forward or refuses the body.
 */
import { SlctError, type ErrorCode } from "../../../protocol/errors.js";

export interface Scan {
  readonly bytes: Buffer;
  readonly depthMax: number;
  /** The maximum of all values, which bounds the time to parse the body. */
  readonly valuesMax: number;
  /** The maximum of fields in one object, because each key is compared with the others. */
  readonly fieldsMax: number;
  /** The maximum of values outside of opaque ones, because slct works on each of them. */
  readonly ownMax: number;
  at: number;
  values: number;
  own: number;
  /** The last string had an escape sequence, so its text differs from its bytes. */
  escaped: boolean;
  /** White space since the opaque value began: start, end, start, end… */
  gaps: number[];
  /** The position in each open list, the outermost first. Lists in opaque values do not count. */
  readonly positions: number[];
  /** Names that are ignored. */
  readonly ignored: Set<string>;
}

/** Reads a key and its colon. The scan then stands at the value. */
export function readKey(scan: Scan): string {
  if (byteAt(scan) !== 0x22) fail(scan, "expected a key");
  const start = scan.at;
  skipString(scan);
  const key = seenKey(scan, start) ?? seeKey(scan, start);
  skipColon(scan);
  return key;
}

/** Skips a key like {@link readKey}, but makes no string. @returns a hash of the bytes of the key */
export function skipKey(scan: Scan): number {
  if (byteAt(scan) !== 0x22) fail(scan, "expected a key");
  const { bytes, at: start } = scan;
  skipString(scan);
  let hash = 0;
  for (let at = start + 1; at < scan.at; at += 1) hash = (Math.imul(hash, 31) + (bytes[at] as number)) & 0x3fffffff;
  skipColon(scan);
  return hash;
}

/** The key that begins at `start`, and that the scan has passed. */
export function keyAt(scan: Scan, start: number): string {
  const { at } = scan;
  scan.at = start;
  const key = readString(scan);
  scan.at = at;
  return key;
}

function skipColon(scan: Scan): void {
  skipSpace(scan);
  if (byteAt(scan) !== 0x3a) fail(scan, "expected ':'");
  scan.at += 1;
  skipSpace(scan);
}

/** Called after an item: true if the list ends there, false if another item follows. */
export function endsAfterItem(scan: Scan, closing: number): boolean {
  skipSpace(scan);
  const next = byteAt(scan);
  if (next !== closing && next !== 0x2c) fail(scan, "expected ',' or the end of the list");
  scan.at += 1;
  if (next === closing) return true;
  skipSpace(scan);
  return false;
}

/**
 * Short ASCII keys that were read before, by a hash of their text, because most bodies have the same keys. V8 finds a
 * property by such a string much faster than by a new one.
 */
const seen = new Array<string>(256).fill("");
const seenLengthMax = 16;

/** The key from `start` up to the scan, with its quotes, if it was read before. */
function seenKey({ bytes, at }: Scan, start: number): string | undefined {
  const key = seen[slotOf(bytes, start, at)] ?? "";
  if (key.length !== at - start - 2) return undefined;
  for (let i = 0; i < key.length; i += 1) if (key.charCodeAt(i) !== bytes[start + 1 + i]) return undefined;
  return key;
}

function seeKey(scan: Scan, start: number): string {
  const key = textOf(scan, start);
  const isAscii = !scan.escaped && key.length === scan.at - start - 2;
  if (isAscii && key.length <= seenLengthMax) seen[slotOf(scan.bytes, start, scan.at)] = key;
  return key;
}

function slotOf(bytes: Buffer, start: number, end: number): number {
  return ((bytes[start + 1] as number) * 7 + (bytes[end - 2] as number) * 3 + end - start) & 0xff;
}

export function readString(scan: Scan): string {
  const start = scan.at;
  skipString(scan);
  return textOf(scan, start);
}

/** The string from `start` up to the scan. */
function textOf(scan: Scan, start: number): string {
  if (scan.escaped) return JSON.parse(scan.bytes.toString("utf8", start, scan.at)) as string;
  return scan.bytes.toString("utf8", start + 1, scan.at - 1);
}

export function skipString(scan: Scan): void {
  const { bytes } = scan;
  const end = bytes.length;
  scan.escaped = false;
  let at = scan.at + 1;
  while (at < end) {
    const byte = bytes[at] as number;
    if (byte === 0x22) {
      scan.at = at + 1;
      return;
    }
    if (byte === 0x5c) {
      scan.escaped = true;
      scan.at = at + 1;
      at += escapeLength(scan);
    } else if (byte < 0x20) {
      scan.at = at;
      fail(scan, "control character in a string");
    } else at += 1;
  }
  scan.at = end;
  fail(scan, "the string does not end");
}

/** Length of the escape sequence whose second character is at the scan: 2 or 6 bytes. */
function escapeLength(scan: Scan): number {
  switch (byteAt(scan)) {
    case 0x22:
    case 0x5c:
    case 0x2f:
    case 0x62:
    case 0x66:
    case 0x6e:
    case 0x72:
    case 0x74:
      return 2;
    case 0x75:
      if (/^[0-9a-fA-F]{4}$/.test(scan.bytes.toString("latin1", scan.at + 1, Math.min(scan.at + 5, scan.bytes.length))))
        return 6;
  }
  return fail(scan, "unknown escape");
}

export function skipNumber(scan: Scan, first: number): void {
  const start = scan.at;
  if (first === 0x2d) scan.at += 1;
  if (byteAt(scan) === 0x30) scan.at += 1;
  else skipDigits(scan);
  const digits = scan.at - start;
  const integer = byteAt(scan) !== 0x2e && (byteAt(scan) | 0x20) !== 0x65;
  if (byteAt(scan) === 0x2e) {
    scan.at += 1;
    skipDigits(scan);
  }
  const exponent = (byteAt(scan) | 0x20) === 0x65;
  if (exponent) {
    scan.at += 1;
    if (byteAt(scan) === 0x2b || byteAt(scan) === 0x2d) scan.at += 1;
    skipDigits(scan);
  }
  // Fifteen digits always fit into a double. Three hundred without an exponent never overflow.
  if (integer ? digits <= 15 : !exponent && digits < 300) return;
  const value = Number(scan.bytes.toString("latin1", start, scan.at));
  if (integer ? !Number.isSafeInteger(value) : !Number.isFinite(value)) {
    fail(scan, `a number that a double cannot hold${integer ? " exactly" : ""}`, "unsafe_number");
  }
}

function skipDigits(scan: Scan): void {
  const start = scan.at;
  for (let byte = byteAt(scan); byte >= 0x30 && byte <= 0x39; byte = byteAt(scan)) scan.at += 1;
  if (scan.at === start) fail(scan, "unexpected character");
}

export function skipWord(scan: Scan, word: "true" | "false" | "null"): void {
  for (let i = 0; i < word.length; i += 1) {
    if (byteAt(scan) !== word.charCodeAt(i)) fail(scan, "unexpected character");
    scan.at += 1;
  }
}

/** Programs send no white space, so this check is small enough for V8 to inline it. */
export function skipSpace(scan: Scan): void {
  if (byteAt(scan) <= 0x20) skipGap(scan);
}

function skipGap(scan: Scan): void {
  const start = scan.at;
  for (let byte = byteAt(scan); byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09; byte = byteAt(scan)) {
    scan.at += 1;
  }
  if (scan.at > start) scan.gaps.push(start, scan.at);
}

/** 0 at the end of the body. No token may contain that byte, so every function refuses it. */
export function byteAt(scan: Scan): number {
  return scan.at < scan.bytes.length ? (scan.bytes[scan.at] as number) : 0;
}

export function countValue(scan: Scan): void {
  scan.values += 1;
  if (scan.values > scan.valuesMax) tooMany(scan, scan.valuesMax, "values");
}

export function countOwn(scan: Scan): void {
  scan.own += 1;
  if (scan.own > scan.ownMax) tooMany(scan, scan.ownMax, "values outside of Data");
}

export function checkFields(scan: Scan, count: number): void {
  if (count > scan.fieldsMax) tooMany(scan, scan.fieldsMax, "members of one object");
}

function tooMany(scan: Scan, max: number, what: string): never {
  fail(scan, `more than ${max} ${what}`, "too_many");
}

export function checkDepth(scan: Scan, depth: number): void {
  if (depth > scan.depthMax) throw new SlctError("too_deep", `The body is nested deeper than ${scan.depthMax}.`);
}

export function fail(scan: Scan, why: string, code: ErrorCode = "bad_json"): never {
  const where = scan.at >= scan.bytes.length ? "at its end" : `in ${positionOf(scan)}`;
  throw new SlctError(code, `The JSON is not acceptable ${where}: ${why}.`);
}

/** The line and the column of the scan, as editors count them. */
function positionOf({ bytes, at }: Scan): string {
  let line = 1;
  let start = 0;
  for (let i = 0; i < at; i += 1) {
    if (bytes[i] !== 0x0a) continue;
    line += 1;
    start = i + 1;
  }
  return `line ${line}, column ${bytes.toString("utf8", start, at).length + 1}`;
}
