/**
 * A receipt tells a sender who has got its value. The result of the send cannot, because the value may still return and go
 * to another receiver. So the sender names a channel, which the engine closes like a promise.
 */
import { splitId } from "../../protocol/frozen/names.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { isKnown, openChan } from "../channels/chan.ts";
import { applyClose } from "../channels/commands.ts";
import { rawOf } from "../json.ts";
import type { Txn } from "../txn.ts";
import { plainRequest } from "../types.ts";
import type { ChanId, SelectSpec } from "../types.ts";
import type { Receipt } from "./work.ts";

/** The channels for the receipts of these selects. Their state owns them, so that they are deleted with it. */
export function receiptsIn(selects: readonly SelectSpec[]): ChanId[] {
  const receipts: ChanId[] = [];
  for (const { cases } of selects)
    for (const one of cases) if (one.op === "send" && one.receipt !== undefined) receipts.push(one.receipt);
  return receipts;
}

/** A channel without a record has been deleted with its sender, and a close would leave it behind for ever. */
export function settleReceipt(txn: Txn, one: Receipt): void {
  if (isKnown(openChan(txn, one.receipt)))
    applyClose(txn, { chan: one.receipt, value: rawOf(outcomeOf(one)), ifOpen: true });
}

function outcomeOf(one: Receipt): Json {
  if ("receiver" in one) return { value: one.receiver === plainRequest ? null : one.receiver };
  const { id } = splitId(one.unreadBy);
  const message = `${id} has received the value, but has ended before its code had dealt with it`;
  return { error: { code: "unread", message, details: { ID: id } } };
}
