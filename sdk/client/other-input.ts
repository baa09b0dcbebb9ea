/**
 * Notices a start that has had no effect although its input is new, because a run with its ID exists. Earlier releases
 * have accepted such a start, so it gets only a warning.
 */
import { hasForm } from "../../protocol/large-values.js";
import { isRunData } from "../../runs/format/format.js";
import { isHistoryLink } from "../../runs/format/history.js";
import { runOf, taskOf, type StoredData } from "../../runs/format/run.js";
import { inputKey } from "../../runs/format/spill.js";
import { decode, type Codecs } from "../values/codec.js";
import { decodeValues } from "../values/encoded-values.js";
import type { Spawn } from "../values/start.js";
import { inOrder } from "./start-only.js";
import type { StateCalls } from "./states.js";

/** The read only serves a warning, so it must not delay its caller for long. */
const readMsMax = 1000;

/** Whether the run with this ID certainly has another input. It never rejects, and gives false if it cannot tell. */
export async function hasOtherInput(
  { id, data, to }: Spawn,
  calls: Pick<StateCalls, "getState">,
  codecs: Codecs,
): Promise<boolean> {
  // The object takes the input of a message, and the SDK's own runs have inputs that no user has chosen.
  if (to !== undefined || id.startsWith("slct.")) return false;
  try {
    const state = await calls.getState(id, { journal: false, timeoutMs: readMsMax });
    const stored: unknown = await decodeValues(codecs, await decode(codecs, state.Data));
    const known = isRunData(stored) ? runOf(stored) : undefined;
    return known !== undefined && isComparable(known, data) && textOf(known) !== textOf(data);
  } catch {
    return false;
  }
}

/** A schema may have transformed only one of the inputs, and a large value has another key after each upload. */
function isComparable(known: StoredData, given: StoredData): boolean {
  const isPlain = ({ input, spilled }: StoredData) =>
    input !== undefined && spilled?.[inputKey] === undefined && !hasForm(input) && !isHistoryLink(input);
  const isSameForm = (known.raw === "outside") === (given.raw === "outside") && known.version === given.version;
  return isSameForm && isPlain(known) && isPlain(given);
}

/** The input of a task also has the limits of its activity, which a deployment may change. */
function textOf(data: StoredData): string {
  const task = taskOf(data);
  return JSON.stringify(task ? [task.activity, task.input] : data.input, inOrder);
}
