/**
 * Finds the bare numbers in a body whose field has another unit in another route: `Timeout` and `For`. They keep their meaning,
 * and the response says how they were read. The response also warns of a rate such as `100/M`, which could mean months.
 */
import { ambiguityOfRate } from "../../protocol/duration.js";
import type { BodyName } from "../contract.js";
import { ranges } from "./query.js";

interface Start {
  readonly Timeout?: unknown;
  readonly Callback?: { readonly Retry?: { readonly For?: unknown } | null } | null;
}

interface Timed extends Start {
  readonly Lock?: unknown;
  readonly For?: unknown;
  readonly Start?: Start | null;
  readonly Rest?: readonly { readonly For: unknown }[] | null;
  readonly Limits?: readonly { readonly Value: unknown }[] | null;
}

/** @returns values for the header `Slct-Warning` */
export function unitWarnings(name: BodyName, body: object): string[] {
  const { Timeout, Callback, Lock, For, Start, Rest, Limits } = body as Timed;
  return [
    ...bare("Timeout", Timeout, name === "DefinitionBody" ? "s" : "ms"),
    ...bare("Start.Timeout", Start?.Timeout, "ms"),
    // The holder of a lease sends back the callback that it has got.
    ...bare("Callback.Retry.For", Lock == null && Callback?.Retry?.For, "ms"),
    ...bare("Start.Callback.Retry.For", Start?.Callback?.Retry?.For, "ms"),
    ...(Rest ?? []).flatMap((rest) => bare("Rest.For", rest.For, "s")),
    // Workers renew their leases in seconds. Only a number beyond the longest lease looks like milliseconds.
    ...bare("For", typeof For === "number" && For > ranges.lease.max && For, "s"),
    ...(name === "DefinitionBody" ? (Limits ?? []) : []).flatMap(({ Value }) => inMinutes("Limits.Value", Value)),
  ];
}

function inMinutes(field: string, rate: unknown): string[] {
  if (typeof rate !== "string" || ambiguityOfRate(rate) === undefined) return [];
  // A header takes only some characters.
  return [`minutes ${field}=${rate.slice(0, 100).replaceAll(/[^\w./]/g, "")}`];
}

function bare(field: string, value: unknown, unit: "s" | "ms"): string[] {
  return typeof value === "number" ? [`no-unit ${field}=${value}${unit}`] : [];
}
