/**
 * Reads arguments that several commands have: numbers, times and machines.
 */
import { isIPv6 } from "node:net";
import { InvalidArgumentError } from "@commander-js/extra-typings";
import type { Address } from "../../../raft/types.ts";
import { ambiguityOf, parseDuration } from "../../../protocol/duration.ts";
import { member } from "../../node/config/option-kinds.ts";
import { UsageError } from "../errors.ts";

export function whole(min: number, max = 999_999_999): (text: string) => number {
  return (text) => {
    if (/^-?\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw new InvalidArgumentError(`Give a whole number from ${min} to ${max}.`);
  };
}

/** Checks a duration. It stays text, so that messages repeat what the user wrote. */
export function time(text: string): string {
  refuseAmbiguous(text);
  if ((parseDuration(text) ?? -1) >= 0) return text;
  throw new InvalidArgumentError("Give a number with a unit, such as 10s or 2h.");
}

function refuseAmbiguous(text: string): void {
  if (ambiguityOf(text) === undefined) return;
  throw new InvalidArgumentError("M could mean minutes or months. Write m for minutes, or days such as 30d.");
}

export function seconds(text: string): number {
  return /^\d+(\.\d+)?$/.test(text) ? Number(text) : (parseDuration(time(text)) ?? 0) / 1000;
}

/** A date of ISO 8601, unix ms, or a duration before now, as unix ms. */
export function instant(text: string): number {
  const ms = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number(text);
  if (ms > 0) return ms;
  refuseAmbiguous(text);
  const agoMs = parseDuration(text);
  if (agoMs !== undefined && agoMs >= 0) return Math.max(0, Math.floor(Date.now() - agoMs));
  throw new InvalidArgumentError("Give a time such as 2027-01-01T00:00Z, or 1h for an hour ago.");
}

/** An empty key usually comes from a shell variable that is not set. Unrelated commands would share it. */
export function key(text: string): string {
  if (text !== "") return text;
  throw new InvalidArgumentError("It must not be empty.");
}

/** Collects `name=value` of an option that can be repeated. */
export function pairs(text: string, before: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [, name, value = ""] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name === undefined) throw new InvalidArgumentError("Write name=value.");
  if (Object.hasOwn(before, name)) throw new InvalidArgumentError(`It has ${name} twice.`);
  return { ...before, [name]: value };
}

/** `ID=HOST:PORT=URL` as in `--members`. The port for other nodes (7001) and the URL (port 8081) are optional. */
export function machineOf(text: string, scheme = "http:"): Address {
  const [id, address = "", ...url] = text.split("=");
  const [, host, port = 7001] = /^(.*?)(?::(\d+))?$/.exec(isIPv6(address) ? `[${address}]` : address) ?? [];
  if (port === "8081" && url.length === 0)
    throw new UsageError(`${text} names the port of the API, not that for other nodes`, `Write ${id}=${host}`);
  try {
    return member(`${id}=${host}:${port}=${url.join("=") || `${scheme}//${host}:8081`}`);
  } catch {
    throw new UsageError(`not a machine: ${text}`, "Write n4=10.0.0.4, or n4=10.0.0.4:7001=http://10.0.0.4:8081");
  }
}
