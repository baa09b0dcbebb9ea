/**
 * What the two sides of a handover learn of each other: the sender of a received value, and the receipt of a send.
 *
 * Each select has its own channel for a receipt, and the result of the send names it. So a replay finds the receipt of
 * exactly that send, and a send that a repair repeats gets a new one.
 */
import { opAhead, use, type Scope } from "../../interpreter/for-code.ts";
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { localName, receiptChannel } from "../../../protocol/names.ts";
import type { CaseBody } from "../../../protocol/http/requests.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { inRound, secret } from "../../../runs/format/random.ts";
import type { WrittenError } from "../../../runs/format/run.ts";
import { recv, type Case, type Received, type Sent } from "../../values/cases.ts";
import { readError } from "../../values/errors.ts";
import type { Awaiting, ReceivedInRun, SentWithReceipt, Settled } from "../context.ts";
import type { Instance } from "../replay/instance.ts";
import { causedBy } from "../replay/thrown.ts";

/** Adds `from` to the outcome of a receive. */
export function withSender<T, End>(one: Case<Received<T, End>>): Case<ReceivedInRun<T, End>> {
  const read = (result: ResultOut) => {
    const { From } = result;
    // The code may have passed the whole outcome to a child, and a replay compares that input. So a sender that the
    // journal does not have stays out of the JSON.
    const from = { value: From ?? null, enumerable: From !== undefined };
    const add = (outcome: Received<T, End>) =>
      (outcome.ok ? Object.defineProperty(outcome, "from", from) : outcome) as ReceivedInRun<T, End>;
    const outcome = one.read(result);
    return outcome instanceof Promise ? outcome.then(add) : add(outcome);
  };
  return { ...one, read };
}

/** The `Receipt` of a send until its select has a name. */
const unnamed = "";

/**
 * Adds `receiver` to the outcome of a send.
 * @param awaitable lets the code await the wait for the receipt
 */
export function withReceipt(
  one: Case<Sent>,
  instance: Instance,
  awaitable: (receipt: Case<Settled<string | null>>) => Omit<Awaiting<string | null>, "id">,
): Case<SentWithReceipt> {
  return {
    ...one,
    body: (elapsedMs) => ({ ...one.body(elapsedMs), Receipt: unnamed }),
    read: (result) => {
      // The case throws here if its channel is closed.
      void one.read(result);
      const receipt = receiptOf(result, one.label, instance);
      return { ok: true, receiver: Object.assign(awaitable(receipt), { id: result.Receipt ?? "" }) };
    },
  };
}

/** Names the receipts among the cases of the next select. Only one case fires, so they share one channel. */
export function withNamedReceipts(scope: Scope, { run, settings }: Instance, bodies: CaseBody[]): CaseBody[] {
  const hasReceipt = ({ Op, Receipt }: CaseBody) => Op === caseOps.send && Receipt === unnamed;
  if (!bodies.some(hasReceipt)) return bodies;
  const op = opAhead(scope);
  const Receipt = receiptChannel(settings.id, secret(run.data.seed, "receipt", inRound(op, run.data.retried?.round)));
  use(run, scope, op, Receipt);
  return bodies.map((one) => (hasReceipt(one) ? { ...one, Receipt } : one));
}

/** The wait for the receipt of the send that has this result. */
function receiptOf(
  { Select, Receipt }: ResultOut,
  label: string,
  { settings }: Instance,
): Case<Settled<string | null>> {
  const check = () => {
    if (Receipt !== undefined) return;
    const advice = "Await its `receiver` only if `p.since` was true before the send";
    throw new Error(`"${label}" has no receipt, because code without that option has begun it. ${advice}`);
  };
  const space = settings.namespace === undefined ? "" : `${settings.namespace}:`;
  const read = ({ Data }: ResultOut): Settled<string | null> => {
    const { value, error } = (Data ?? {}) as { readonly value?: string | null; readonly error?: WrittenError };
    // The receipt is final, so a retry must send again.
    if (value === undefined) return { ok: false, error: causedBy(readError(error), Select) };
    return { ok: true, value: value && localName(value, space) };
  };
  return { ...recv(Receipt ?? null), check, read };
}
