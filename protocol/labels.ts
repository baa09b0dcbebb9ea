/**
 * The limits of labels, and the one that the SDK adds to a run. The search index knows only the statuses of states, and their labels.
 */

/** The label by which filters find what the status of a state does not tell. */
export const markLabel = "slct";
export const markValues = ["retrying", "cancelled", "terminated", "owed"] as const;
export type Mark = (typeof markValues)[number];

/** The label of the states that keep the signals for missing runs. */
export const keeperLabel = `${markLabel}=undelivered`;

export type Labels = { readonly [name: string]: string };

/**
 * One state has at most this many labels, besides `slct=owed`. Each label adds rows to the search index of every node.
 */
export const labelsMax = 16;

export const labelBytesMax = { name: 64, value: 256 } as const;

const encoder = new TextEncoder();

function fits(text: unknown, bytesMax: number): text is string {
  return typeof text === "string" && !/[\p{Cc}\p{Cs}]/u.test(text) && encoder.encode(text).length <= bytesMax;
}

/** Whether a variable with this name can be a label. */
export function isLabelName(name: string): boolean {
  return fits(name, labelBytesMax.name) && name !== "" && name !== markLabel && !name.includes("=");
}

export function isLabelValue(value: unknown): value is string {
  return fits(value, labelBytesMax.value);
}

/** The labels of the user. */
export function withoutMark(labels: Labels = {}): Labels {
  const { [markLabel]: mark, ...others } = labels;
  return markValues.includes(mark as Mark) ? others : labels;
}

/**
 * The labels with this mark. Returns undefined if the labels stay as they are, because they have the mark already or
 * have no room for it.
 * The mark `owed` always fits, and replaces a user's label named
 *   `slct`
 */
export function withMark(labels: Labels = {}, mark: Mark | undefined): Labels | undefined {
  if (labels[markLabel] === mark) return undefined;
  const own = withoutMark(labels);
  const hasRoom = !(markLabel in own) && Object.keys(own).length < labelsMax;
  if (mark !== undefined && (hasRoom || mark === "owed")) return { ...own, [markLabel]: mark };
  return own === labels ? undefined : own;
}
