/**
 * What a node needs to keep links to nodes of earlier releases. docs/upgrades.md lists the formats of their frames.
 */
import { alarmKinds, type Frame } from "../../links.js";

/** Nodes of 0.1.0 name no cluster version in their greeting. */
export const unnamedVersion = 1;

/** Nodes of 0.2.0 send no header `slct-ban` with this refusal, only its reason. */
export function isOtherDataOfEarlierNode(reason: string): boolean {
  return reason === "another cluster of the same name";
}

/** The newest format of each frame that a member reads. */
export type Formats = Readonly<Record<"status" | "pulses", number>>;

/**
 * The frame for a member that reads only these formats. Such a member would close the link at a field or an alarm that it
 * does not know.
 */
export function inFormats(frame: Frame, formats: Formats): Frame {
  if (frame.kind === "pulses" && formats.pulses === 1)
    return { ...frame, pulses: frame.pulses.map(({ worker }) => ({ worker, prefixes: [""] })) };
  if (frame.kind !== "status" || formats.status > 2) return frame;
  const lastKnown = alarmKinds.indexOf(formats.status === 1 ? "open" : "tokens_differ");
  const alarms = frame.status.alarms.filter(({ kind }) => alarmKinds.indexOf(kind) <= lastKnown);
  const status = { ...frame.status, alarms };
  delete status.backup;
  if (formats.status === 1) delete status.tokens;
  return { ...frame, status };
}
