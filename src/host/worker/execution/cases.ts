/**
 * Turns the cases of a command into those of a select, and their outcome into an event.
 */
import type { ResultOut } from "../../../../protocol/http/responses.ts";
import type { Asked, Awaiting } from "../../../../sdk/workflow/context.ts";
import { withSender } from "../../../../sdk/workflow/operations/handovers.ts";
import type { OwnContext } from "../../../../sdk/workflow/replay/instance.ts";
import { screening } from "../../../../sdk/workflow/operations/received.ts";
import { after, at, otherwise, receiving, sending, type Case } from "../../../../sdk/values/cases.ts";
import { take, type Place } from "../../../../sdk/values/take.ts";
import { wrongName, type Branches } from "./branches.ts";
import type { WorkerAnswer, WireCase } from "../protocol/messages.ts";
import { fromWire } from "../protocol/values.ts";

/** What any case can give. */
export interface Selected extends Partial<Omit<Asked<unknown, unknown>, "ok">> {
  readonly tag: string;
  readonly ok: boolean;
  readonly closed?: true;
  readonly error?: Error;
  readonly from?: string | null;
  readonly receiver?: Awaiting<unknown>;
}

/** @param onResult is called with the result of the select if this case fires. @throws SlctError */
export function caseOf(
  wire: WireCase,
  { p, branches }: { readonly p: OwnContext; readonly branches: Branches },
  onResult: (result: ResultOut) => void,
): Case<unknown> {
  const one = plainCaseOf(wire, p, branches);
  return Object.assign({}, one, {
    read: (result: ResultOut) => {
      onResult(result);
      return one.read(result);
    },
  });
}

function plainCaseOf(wire: WireCase, p: OwnContext, branches: Branches): Case<unknown> {
  // A refused value is not kept, as with a declared signal.
  if (wire.Inbox !== undefined) return screening(p.inbox(wire.Inbox));
  if (wire.Request !== undefined) return p.request(wire.Request);
  if (wire.Recv !== undefined) return withSender(receiving(wire.Recv, {}, p.instance.values.bare));
  if (wire.Send !== undefined && wire.Receipt) return p.send(wire.Send, fromWire(wire.Value), { receipt: true });
  if (wire.Send !== undefined) return sending(wire.Send, () => wire.Value ?? null);
  if (wire.ResultOf !== undefined) return p.run(wire.ResultOf).result();
  if (wire.After !== undefined) return after(wire.After);
  if (wire.At !== undefined) return at(wire.At);
  if (wire.Take !== undefined) return take(...wire.Take.map(needOf));
  if (wire.Result === undefined) return otherwise();
  const { result, refusal } = branches.operation(wire.Result) ?? {};
  if (refusal) throw refusal;
  if (result === undefined) throw wrongName(`${wire.Result} is no call, child or promise, or its iteration has ended`);
  // The call now counts as awaited. The select gets only a copy of its case, and so cannot note that by itself.
  p.instance.unawaited.unusedCalls.delete(result);
  return result;
}

function needOf({ Limit, Key, Weight }: NonNullable<WireCase["Take"]>[number]) {
  return { limit: Limit, ...(Key !== undefined && { key: Key }), ...(Weight !== undefined && { weight: Weight }) };
}

export function isTimer({ After, At }: WireCase): boolean {
  return (After ?? At) !== undefined;
}

/** Whether the case has taken a value out of a channel. Any other case would fire again after a refusal. */
export function hasReceived({ Inbox, Request, Recv }: WireCase, { ok }: Selected): boolean {
  return ok && (Inbox ?? Request ?? Recv) !== undefined;
}

export function answerOf(
  wire: WireCase,
  { tag, value, headers, by, from, closed }: Selected,
): Omit<WorkerAnswer, "Op"> {
  const Value = wire.Take ? (value as Place).name : value;
  return { Case: Number(tag), Value, Headers: headers, By: by ?? undefined, From: from ?? undefined, Closed: closed };
}
