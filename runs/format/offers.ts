/**
 * An offer is a select of a run that sends or receives at a shared channel.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { isSharedChannel } from "../../protocol/frozen/names.ts";

interface Shape {
  readonly Op: unknown;
  readonly Chan?: unknown;
}

/** Whether this case or result of the run `id` is a send or a receive at a shared channel. */
export function isSharedCase(id: string, { Op, Chan }: Shape): boolean {
  if (Op !== caseOps.send && Op !== caseOps.recv) return false;
  return isSharedChannel(id, Chan, Op === caseOps.send ? "send" : "recv");
}

export function hasOffer(
  id: string,
  selects: readonly { readonly Cases?: readonly Shape[] | null | undefined }[],
): boolean {
  return selects.some(({ Cases }) => Cases?.some((one) => isSharedCase(id, one)));
}
