/**
 * Saved flows and registered steps. Each is a keyed object, so two writers at the same time cannot mix their changes.
 *
 * The values are in `vars`, where every client can read them without a worker.
 */
import type { Json } from "../../protocol/answers.js";
import { object } from "../library/object.js";
import { checkSteps, readSaved, readStep } from "./step.js";

/** The steps of a saved flow: steps, or IDs of registered ones. */
export interface SavedSteps {
  readonly steps: readonly Json[];
}

export const savedFlows = object(
  "flow.saved",
  { version: 1 },
  {
    initial: () => null,
    handlers: {
      /** @throws Failure if the steps are invalid */
      save: (o, { steps }: SavedSteps): null => {
        o.vars["steps"] = checkSteps(readSaved(steps));
        return null;
      },
    },
  },
);

export const registeredSteps = object(
  "flow.registered",
  { version: 1 },
  {
    initial: () => null,
    handlers: {
      register: (o, step: Json): null => {
        o.vars["step"] = readStep(step);
        return null;
      },
    },
  },
);
