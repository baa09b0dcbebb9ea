/**
 * What the naive model expects of a command, and how responses are compared.
 */
import { keys } from "../../../select/keys.ts";
import type { ErrorCode } from "../../../protocol/errors.ts";
import type { Command } from "../../../select/command.ts";
import type { EngineResponse } from "../../../select/outcome.ts";
import type { PutResponse, Ref, Result } from "../../../select/types.ts";
import { demand } from "./model-error.ts";
import type { ModelResult } from "./records.ts";
import { textOf } from "./world.ts";

/** The command must be refused with one of these codes, or accepted with a response that passes `expect`. */
export type Verdict =
  { readonly refuse: ReadonlySet<ErrorCode> } | { readonly expect: (response: EngineResponse) => void };

export const accept = (expect: (response: EngineResponse) => void = () => undefined): Verdict => ({ expect });
export const refuse = (...codes: readonly ErrorCode[]): Verdict => ({ refuse: new Set(codes) });

export const sameRef = (a: Ref, b: Ref): boolean => a.node === b.node && a.epoch === b.epoch && a.seq === b.seq;

export function sameHolders(a: readonly Ref[], b: readonly Ref[] | undefined): boolean {
  return a.length === b?.length && a.every((ref) => b.some((one) => sameRef(ref, one)));
}

/** Writes JSON with sorted keys, so that equal values give equal strings. */
export function canon(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, one: unknown) {
    // A `Buffer` has turned itself into an object by now.
    const original = this[key];
    if (original instanceof Uint8Array) return `raw:${Buffer.from(original).toString()}`;
    if (typeof one !== "object" || one === null || Array.isArray(one)) return one;
    return Object.fromEntries(Object.entries(one).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}

/** The part of a response that a repeated request must get again. */
export function memoOf(response: EngineResponse): string {
  return response.kind === "handOuts" ? canon(response.handOuts) : canon(response);
}

export function putOf(response: EngineResponse): PutResponse {
  if (response.kind === "put") return response;
  const put = "put" in response ? response.put : undefined;
  demand(put, `a PUT responded with ${response.kind}`);
  return put;
}

export function sameResult(mine: ModelResult, engine: Result): boolean {
  const data = mine.data === engine.data || (mine.data ?? "null") === (textOf(engine.data) ?? "null");
  return (
    data &&
    mine.case === engine.case &&
    mine.op === engine.op &&
    mine.ok === engine.ok &&
    (mine.closed ?? false) === (engine.closed ?? false) &&
    mine.error === engine.error &&
    mine.atMs === engine.atMs &&
    mine.index === engine.index
  );
}

/** The key under which the response to `command` is remembered; undefined without a Request-Id. */
export function memoryKey(command: Command): string | undefined {
  if (!("requestId" in command) || command.requestId === undefined) return undefined;
  let target = "";
  if ("id" in command) target = command.id;
  else if ("chan" in command) target = command.chan;
  return keys.request(command.kind === "select" ? command.route : command.kind, target, command.requestId);
}
