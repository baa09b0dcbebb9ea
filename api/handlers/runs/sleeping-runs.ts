/**
 * Wakes a run that does not listen to a signal, if new code would move it. That code may have added the signal to its select.
 *
 * The node reads only its own records for this. So a signal costs no further request, and a further write only before a
 * move. The signal is stored in any case, so the sender's write succeeds even if the waking fails.
 */
import type { Node } from "../../../cluster/node.ts";
import { SlctError } from "../../../protocol/errors.ts";
import { isRunData } from "../../../runs/format/format.ts";
import { isInboxOf, ownerOf, prefixOf, typeOf } from "../../../protocol/names.ts";
import { isEnvelope, startSelect, wakeSelect } from "../../../runs/format/run.ts";
import type { WorkersOut } from "../../../protocol/http/runs.ts";
import { wouldMove } from "../../../protocol/serves.ts";
import type { PatchCommand, PutCommand } from "../../../select/command.ts";
import type { Raw } from "../../../select/types.ts";
import { local } from "../../exchange.ts";

const decoder = new TextDecoder();

/** The channels to which this write may have sent a signal. A workflow makes the inbox with each of its signals. */
export function signalledBy(command: PutCommand | PatchCommand): string[] {
  const sent = command.kind === "put" && command.send ? [command.send] : [];
  return [...sent, ...(command.make ?? [])].map(({ chan }) => chan);
}

/** Call this after a send to `chan` was applied. */
export async function wakeForSignal(node: Node, chan: string): Promise<void> {
  const id = ownerOf(chan);
  if (id === undefined || !isInboxOf(id, chan)) return;
  try {
    await wakeIfMoved(node, id, chan);
  } catch (error) {
    if (!(error instanceof SlctError)) throw error;
  }
}

async function wakeIfMoved(node: Node, id: string, chan: string): Promise<void> {
  const unread = (await node.chan(chan, local)).record?.chan.count ?? 0;
  const { state, data } = (unread > 0 && (await node.state(id, local)).record) || {};
  if (state?.status !== "waiting" || state.selects.some((select) => select.id === startSelect)) return;
  const question = { kind: "workers", name: prefixOf(typeOf(id)), limit: 0, olderMs: 0 } as const;
  const { Workers } = (await node.inspect(question, local)).record as WorkersOut;
  if (!wouldMove(Workers, id, undefined)) return;
  const stored = parsed(data);
  // A codec hides the version. Then only the first unread signal wakes the run.
  const isDue = isRunData(stored) ? wouldMove(Workers, id, stored.version) : isEnvelope(stored) && unread === 1;
  if (!isDue) return;
  const add = [{ id: wakeSelect, choice: "random", cases: [{ op: "default" }] }] as const;
  await node.submit({ kind: "patch", id, digest: "", amend: true, add, ifVersion: state.version });
}

function parsed(data: Raw | undefined): unknown {
  return data && JSON.parse(decoder.decode(data));
}
