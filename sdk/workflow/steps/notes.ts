/**
 * Calls the option `notes` of a step, and checks what it returns. A mistake there only causes a warning: it must not
 * fail or repeat a step that has done its work.
 */
import { plainView } from "../../../protocol/forms.ts";
import { present } from "../../../protocol/frozen/present.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { StepNotes, StepSummary, Stored } from "../../../runs/format/run.ts";
import { summarizeWithinLimit, summaryCopiesMax } from "../../../runs/format/values/step-summary.ts";
import { restore, toStored } from "../../values/stored/json.ts";
import { isRecord } from "../../values/options.ts";
import type { StepCode } from "./step.ts";

/** What the option `notes` says about a result. @throws what that function throws, and if its notes are wrong */
export function notesOf({ options }: StepCode, result: Stored): StepNotes | undefined {
  if (options.notes === undefined) return undefined;
  const given: unknown = options.notes(restore(result) as never) ?? {};
  if (!isRecord(given)) throw new TypeError("the function must return an object, such as `{ hidden: true }`");
  if (typeof given["then"] === "function") {
    // Node.js ends the program if nobody handles a rejection.
    Promise.resolve(given).catch(() => undefined);
    throw new TypeError("the function must not be async");
  }
  const { hidden = false, summary, counts, ...others } = given;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new TypeError(`\`${unknown}\` is not a note: use \`hidden\`, \`summary\` or \`counts\``);
  if (typeof hidden !== "boolean") throw new TypeError("`hidden` must be true or false");
  return present({
    hidden: hidden || undefined,
    summary: summary === undefined ? undefined : checkedSummary(summary, result),
    counts: counts === undefined ? undefined : checkedCounts(counts),
  });
}

function checkedSummary(given: unknown, result: Stored): StepSummary {
  const summary = toStored(given, "`summary`", "not_durable") as StepSummary;
  let built: Json | undefined;
  try {
    built = summarizeWithinLimit(plainView(result.value), summary);
  } catch {
    throw new TypeError('`summary` needs `path`, `join`, `list` or `fields`, such as `{ path: ["score"] }`');
  }
  if (built === undefined)
    throw new TypeError(`the parts of \`summary\` have more than ${summaryCopiesMax} times the size of the result`);
  return summary;
}

/** Further fields are allowed, so that the `usage` of a model fits as it is. */
function checkedCounts(given: unknown): NonNullable<StepNotes["counts"]> {
  if (isRecord(given) && ("inputTokens" in given || "outputTokens" in given)) {
    const { inputTokens = 0, outputTokens = 0 } = given;
    if (isCount(inputTokens) && isCount(outputTokens)) return { inputTokens, outputTokens };
  }
  throw new TypeError("`counts` needs `inputTokens` or `outputTokens`, as whole numbers from 0 on");
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

/** The most step names of one workflow that get a warning of their own. Code can build any number of names. */
const warnedStepsMax = 20;
const warnedSteps = new WeakMap<object, Set<string>>();

/** The warning about wrong notes. A worker reports each `key` once. */
export function notesWarning(
  workflow: { readonly name: string },
  { label, reason }: { readonly label: string; readonly reason: string },
): { readonly text: string; readonly key: string } {
  const { name } = workflow;
  const labels = warnedSteps.get(workflow) ?? new Set<string>();
  warnedSteps.set(workflow, labels);
  if (labels.size < warnedStepsMax) labels.add(label);
  const text = `${label} of ${name}: its \`notes\` are ignored: ${reason}`;
  if (labels.has(label)) return { text, key: `${name} notes of ${label}` };
  return { text: `${text}. Further steps of ${name} with wrong notes are not reported`, key: `${name} notes` };
}
