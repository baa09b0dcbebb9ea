/**
 * Adds to a history what the API shows of the runs of a program.
 */
import type { Client, RunSummaryOut } from "../../sdk/client.ts";
import { isWorkflowName } from "./case.ts";
import type { History, Output, Run } from "./history.ts";

export class Observer {
  readonly #history: History;
  readonly #readOutputs = new Set<string>();

  constructor(history: History) {
    this.#history = history;
  }

  /** Records a look at these runs, and reads the output of those that have completed. */
  async record(client: Client, listed: readonly Run[]): Promise<readonly Run[]> {
    const runs = await Promise.all(listed.map((run) => withError(client, run)));
    for (const run of runs)
      if (run.Status === "completed" && isWorkflowName(run.Type)) await this.#readOutput(client, run);
    return this.#history.add({ is: "look", runs }).runs;
  }

  async #readOutput(client: Client, run: Run): Promise<void> {
    const identity = `${run.ID} ${run.CreatedAt} ${run.Version}`;
    if (this.#readOutputs.has(identity)) return;
    this.#readOutputs.add(identity);
    const wasTold = this.#history.all("told").some((told) => told.run.ID === run.ID);
    const records = wasTold ? (await client.getTimeline(run.ID)).Records : [];
    const unread = records.filter(({ Status }) => Status === "unread").map(({ Output }) => Output);
    const { Output = null, Vars = {} } = await client.run(run.ID).get();
    this.#history.add({ is: "completed", run, output: Output as Output, vars: Vars, unread });
  }
}

/** The runs of a list that belong to a program, in the order of their paths. */
export function withPaths(runs: readonly RunSummaryOut[]): Run[] {
  return runs.flatMap(withPath).sort(byPath);
}

/** A codec hides the error of a run from the list. */
async function withError(client: Client, run: Run): Promise<Run> {
  if (run.Codec === undefined || run.Type !== "main" || run.Status !== "failed") return run;
  const { Error } = await client.run(run.ID).get();
  return Error === undefined ? run : { ...run, Error };
}

function withPath(run: RunSummaryOut): Run[] {
  const { path, life = "" } = run.Labels ?? {};
  if (run.Type === "main") return [{ ...run, path: run.ID.slice("main/".length) + life }];
  return path === undefined ? [] : [{ ...run, path }];
}

function byPath(one: Run, other: Run): number {
  if (one.path === other.path) return one.CreatedAt - other.CreatedAt;
  return one.path < other.path ? -1 : 1;
}
