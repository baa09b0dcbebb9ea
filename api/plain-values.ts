/**
 * Refuses a write with a plain value for a run whose definition has `RequireCodec`.
 *
 * It looks at commands, so it applies to the routes for runs, and to clients and workers of all releases. It reads only the records of
 * this node, and parses a value only if its definition requires a codec.
 */
import type { Node } from "../cluster/node.js";
import { definitionId, definitionsIn, newestOf, codecRequiredText } from "../protocol/definitions.js";
import type { DefinitionOut } from "../protocol/definitions.js";
import { SlctError } from "../protocol/errors.js";
import { isProcessData } from "../protocol/format.js";
import { isHistoryLink } from "../protocol/history.js";
import { resultChannel } from "../protocol/frozen/names.js";
import { isHidden } from "../protocol/large-values.js";
import { carriesMessages, ownerOf, typeOf } from "../protocol/names.js";
import { isEnvelope, taskOf } from "../protocol/run.js";
import { selectsOf, type Command } from "../select/command.js";
import type { CaseSpec, Raw } from "../select/types.js";
import { local, type Exchange } from "./exchange.js";

/** JSON that a write gives to a run. */
interface Delivery {
  readonly id: string;
  readonly json: Raw | undefined;
  readonly kind: "start" | "message";
}

const decoder = new TextDecoder();

/** @throws SlctError `bad_request` with the reason `codec_required` */
export async function refusePlainValues({ api }: Exchange, command: Command): Promise<void> {
  const byType = new Map<string, readonly DefinitionOut[]>();
  for (const delivery of deliveriesOf(command)) {
    const type = typeOf(delivery.id);
    // The rule also holds for a token that may not read the definition.
    const definitions = byType.get(type) ?? (await definitionsOf(api.unguardedNode ?? api.node, type));
    byType.set(type, definitions);
    const refusing = definitions.some(({ RequireCodec }) => RequireCodec) && refusingOne(definitions, delivery);
    if (refusing) throw new SlctError("bad_request", codecRequiredText(refusing), { reason: "codec_required" });
  }
}

async function definitionsOf(node: Node, type: string): Promise<readonly DefinitionOut[]> {
  return definitionsIn(parsed((await node.state(definitionId(type), local)).record?.data));
}

function deliveriesOf(command: Command): Delivery[] {
  if (command.kind === "select") return sendsIn(command.cases);
  if (command.kind === "close") return closeOf(command);
  if (command.kind !== "put" && command.kind !== "patch") return [];
  const { spawn = [], close = [] } = command;
  const created = command.kind === "put" && command.lock === undefined ? [command, ...spawn] : spawn;
  const runs = created.filter(({ id, own }) => own?.includes(resultChannel(id)));
  const selects = [...selectsOf(command), ...spawn.flatMap((one) => one.selects)];
  return [
    ...runs.map(({ id, data }) => ({ id, json: data, kind: "start" as const })),
    ...(command.kind === "put" && command.send ? messageTo(command.send.chan, command.send.data) : []),
    ...selects.flatMap(({ cases }) => sendsIn(cases)),
    ...close.flatMap(closeOf),
  ];
}

function sendsIn(cases: readonly CaseSpec[]): Delivery[] {
  return cases.flatMap((one) => (one.op === "send" ? messageTo(one.chan, one.data) : []));
}

function closeOf({ chan, value }: { readonly chan: string; readonly value?: Raw | undefined }): Delivery[] {
  return value === undefined ? [] : messageTo(chan, value);
}

function messageTo(chan: string | null | undefined, json: Raw | undefined): Delivery[] {
  const id = carriesMessages(chan) ? ownerOf(String(chan)) : undefined;
  return id === undefined ? [] : [{ id, json, kind: "message" }];
}

/** The highest version of a workflow counts. Undefined if that accepts the delivery. */
function refusingOne(definitions: readonly DefinitionOut[], { json, kind }: Delivery): DefinitionOut | undefined {
  const given = parsed(json);
  if (isEnvelope(given)) return undefined;
  const run = kind === "start" && isProcessData(given) && !("result" in given) ? given : undefined;
  const task = run && taskOf(run);
  const definition = newestOf(definitions, task?.activity);
  const value = kind === "start" ? (task ?? run)?.input : valueIn(given);
  return definition?.RequireCodec && isPlain(value) ? definition : undefined;
}

/** Undefined if it has no value, like a rejection. A node writes those too, when it terminates an object. */
function valueIn(message: unknown): unknown {
  if (typeof message !== "object" || message === null) return message;
  if ("value" in message) return message.value;
  if ("handler" in message) return (message as { readonly input?: unknown }).input;
  return "error" in message ? undefined : message;
}

/** A host starts the run of a batch with a list of encoded values. */
function isPlain(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0 || !value.every(isHidden);
  return value !== undefined && !isHidden(value) && !isHistoryLink(value);
}

function parsed(json: Raw | undefined): unknown {
  return json && JSON.parse(decoder.decode(json));
}
