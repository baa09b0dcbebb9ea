/**
 * Names the open runs that a refusal may pause. A replay lets a refused use pass if a worker without that check has recorded it.
 * Each open run of the same version can still reach that use, and is paused then.
 */
import type { RunningData } from "../../../runs/format/run.js";
import { lineIn } from "../../values/frames.js";
import type { Problem, Problems, Subject } from "./report.js";

interface Version {
  readonly runs: Subject[];
  /** The refused uses, by their lines. */
  readonly uses: Map<string, Problem>;
}

/** The most uses of one version that are reported. */
const usesMax = 20;

export class Refusals {
  readonly #versions = new Map<string, Version>();

  addRun(run: Subject): void {
    this.#of(run.workflow, run.version).runs.push(run);
  }

  addUse({ process: workflow, version }: RunningData, refusal: string): void {
    const { uses } = this.#of(workflow, version);
    const place = lineIn(refusal);
    const text = `a run is paused if it reaches this use: ${refusal.replace(` (${place})`, "")}`;
    if (uses.size < usesMax) uses.set(place ?? text, { code: "not_repeatable", text, place, isWarning: true });
  }

  report(problems: Problems): void {
    for (const { runs, uses } of this.#versions.values())
      for (const use of uses.values()) for (const run of runs) problems.add(run, use);
  }

  #of(workflow: string, version: string): Version {
    const key = `${workflow} ${version}`;
    const known = this.#versions.get(key) ?? { runs: [], uses: new Map<string, Problem>() };
    this.#versions.set(key, known);
    return known;
  }
}
