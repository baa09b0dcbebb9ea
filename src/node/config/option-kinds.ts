/**
 * The kinds of option values. Each one parses a text, or throws an error that tells what would be right.
 */
import { baseUrl, isPeerAddress, memberIdPattern } from "../../../api/wire/addresses.ts";
import { parseDuration } from "../../../protocol/duration.ts";
import type { Address } from "../../../raft/types.ts";

/** One option. If `read` throws, the message of the error completes "must be …". */
export interface Option<T> {
  readonly read: (text: string) => T;
  /** The default as text. If absent, the option is required. */
  readonly default?: string;
  /** The option has a default, but a node cannot start with that default unless another option is changed. */
  readonly isNeeded?: true;
  /** Unit or format, for the table of options. */
  readonly unit: string;
  /** The flag may be written without a value, which means `yes`. */
  readonly bare?: true;
  readonly about: string;
}

/** An invalid secret. Messages must not show its value. */
export class SecretError extends Error {
  override readonly name = "SecretError";
}

interface Numeric {
  readonly default: number;
  readonly min: number;
  readonly max: number;
  readonly about: string;
}

export function name(about: string): Option<string> {
  const read = (written: string) => {
    if (!memberIdPattern.test(written)) throw new Error("1–64 letters, digits, dots, dashes or underscores");
    return written;
  };
  return { read, unit: "name", about };
}

export function text(declared: Pick<Option<string>, "default" | "unit" | "about">): Option<string> {
  const read = (written: string) => {
    if (written === "") throw new Error("a text");
    return written;
  };
  return { ...declared, read };
}

/** A file, or none. */
export function path(declared: Pick<Option<string>, "about">): Option<string | undefined> {
  return { ...declared, read: (written) => written || undefined, default: "", unit: "path" };
}

/** The URL of an object store, or none. The store checks it. */
export function url(declared: Pick<Option<string>, "about">): Option<string | undefined> {
  return { ...path(declared), unit: "URL" };
}

/** Read as milliseconds. */
export function duration(declared: Readonly<Record<"default" | "min" | "about", string>>): Option<number> {
  const { min, about } = declared;
  const read = (written: string) => {
    const ms = parseDuration(written) ?? NaN;
    if (!(ms >= (parseDuration(min) ?? 0))) throw new Error(`a time of at least ${min} with a unit, such as 36h or 7d`);
    return ms;
  };
  return { read, default: declared.default, unit: "time", about: `${about} (at least ${min})` };
}

/** `host:port`, or nothing. */
export function address(declared: Pick<Option<string>, "about">): Option<string | undefined> {
  const read = (written: string) => {
    if (written === "") return undefined;
    const port = Number(/^[^\s/]+:(\d{1,5})$/.exec(written)?.[1] ?? NaN);
    if (!(port > 0 && port <= 65_535)) throw new Error("host:port");
    return written;
  };
  return { ...declared, read, default: "", unit: "host:port" };
}

export function integer(unit: string, declared: Numeric & { readonly advice?: string }): Option<number> {
  const { min, max, about, advice } = declared;
  const read = (written: string) => {
    const value = /^\d{1,15}$/.test(written) ? Number(written) : NaN;
    if (!(value >= min && value <= max))
      throw new Error(`a whole number in ${min}–${max}${advice ? ` (${advice})` : ""}`);
    return value;
  };
  return { read, default: String(declared.default), unit, about: `${about} (${min}–${max})` };
}

export function bytes(declared: Numeric): Option<number> {
  return integer("bytes", declared);
}

export function decimal(declared: Numeric): Option<number> {
  const { min, max, about } = declared;
  const read = (written: string) => {
    const value = /^\d{1,9}(\.\d{1,9})?$/.test(written) ? Number(written) : NaN;
    if (!(value >= min && value <= max)) throw new Error(`a number in ${min}–${max}`);
    return value;
  };
  return { read, default: String(declared.default), unit: "factor", about: `${about} (${min}–${max})` };
}

export function choice<const T extends string>(
  values: readonly T[],
  declared: { default: NoInfer<T>; about: string },
): Option<T> {
  const read = (written: string) => {
    const value = values.find((candidate) => candidate === written);
    if (value === undefined) throw new Error(`one of ${values.join(", ")}`);
    return value;
  };
  return { ...declared, read, unit: values.join(" · ") };
}

export function flag(about: string): Option<boolean> {
  const read = (written: string) => {
    if (written !== "yes" && written !== "no") throw new Error("yes or no");
    return written === "yes";
  };
  return { read, default: "no", unit: "yes · no", about, bare: true };
}

export function list<T>(declared: {
  item: (text: string) => T;
  default: string;
  isNeeded?: true;
  unit: string;
  about: string;
}): Option<readonly T[]> {
  const { item, ...rest } = declared;
  const items = (written: string) => written.split(/[\s,]+/).filter((part) => part !== "");
  return { ...rest, read: (written) => items(written).map(item) };
}

export function member(written: string): Address {
  const [id = "", peer = "", url = ""] = written.split(/=(.+?:\d+)=/);
  const api = baseUrl(url);
  if (!memberIdPattern.test(id) || !isPeerAddress(peer) || api === undefined)
    throw new Error(`a list of id=host:port=url, not "${written}"`);
  return { id, peer, api };
}

export function hostName(written: string): string {
  if (!/^[\w.-]{1,253}$/.test(written)) throw new Error(`a list of host names without port and path, not "${written}"`);
  return written;
}

export function secret(written: string): string {
  const encoded = /^whsec_([A-Za-z0-9+/]+={0,2})$/.exec(written)?.[1] ?? "";
  const keyBytes = Buffer.from(encoded, "base64").length;
  if (keyBytes < 24 || keyBytes > 64) throw new SecretError('a list of keys "whsec_" + base64 of 24–64 bytes');
  return written;
}
