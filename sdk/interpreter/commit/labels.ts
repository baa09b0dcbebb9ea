/**
 * The labels that follow variables. The commit that stores a variable stores its label, so the journal knows nothing of
 * them.
 */
import { plainView } from "../../../protocol/forms.js";
import { isLabelValue, labelBytesMax, labelsMax, withoutMark, type Labels } from "../../../protocol/labels.js";
import type { Run } from "../run.js";
import { storedVars } from "../vars/changes.js";

export interface Relabelled {
  /** The new labels of the state. Undefined if they stay as they are. */
  readonly labels: Labels | undefined;
  /** A warning for each variable that cannot be a label. */
  readonly skipped: readonly string[];
}

/** The SDK needs one label for its own mark, so the variables may use one less than the maximum. */
const ownMax = labelsMax - 1;

/** @param before the labels that the state has */
export function relabel({ origin, vars, stored }: Run, before: Labels): Relabelled {
  const labels: Record<string, string> = { ...before };
  const skipped: string[] = [];
  const names = origin.workflow.labels ?? [];
  for (const name of names) {
    const value = plainView(storedVars({ value: vars[name] ?? null })["value"]) ?? undefined;
    const skip = (why: string) =>
      skipped.push(`workflow ${origin.workflow.name}: the label ${name} is skipped, because ${why}`);
    if (!isLabelValue(value)) {
      // A label that the start has given stays. A label that came from the variable is removed with its value. A fork
      // has copied such labels from its original.
      if (labels[name] === plainView(stored.vars[name]) || origin.data.retried?.forkOf !== undefined)
        delete labels[name];
      if (value !== undefined) skip(`p.vars.${name} is not one line of text with at most ${labelBytesMax.value} bytes`);
    } else if (name in labels || Object.keys(withoutMark(labels)).length < ownMax) labels[name] = value;
    else skip(`the run has ${ownMax} other labels`);
  }
  return { labels: names.some((name) => labels[name] !== before[name]) ? labels : undefined, skipped };
}
