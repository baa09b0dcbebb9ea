/**
 * An offer is a select of a run that sends or receives at a shared channel.
 */
import { caseOps } from "../../protocol/case-ops.js";
import { isSharedChannel } from "../../protocol/frozen/names.js";

/** Whether this case or result of the run `id` is a send or a receive at a shared channel. */
export function isSharedCase(id: string, { Op, Chan }: { readonly Op: unknown; readonly Chan?: unknown }): boolean {
  if (Op !== caseOps.send && Op !== caseOps.recv) return false;
  return isSharedChannel(id, Chan, Op === caseOps.send ? "send" : "recv");
}
