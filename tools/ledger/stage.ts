/**
 * What the people of a story share: the cluster, its workers, the bank, and a client with which they look at the runs.
 */
import type { Client, RunSummaryOut } from "../../sdk/client.js";
import type { Workflow } from "../../sdk/sdk.js";
import { createTestCluster, type TestCluster } from "../../src/testing/testing.js";
import { codecOf, workflowsOf, type Sdk } from "./application.js";
import { Bank } from "./bank.js";
import { isWorkflowName, type Case } from "./case.js";
import { Fleet, type Releases } from "./fleet.js";
import { History, type Output, type Run } from "./history.js";
import type { Input, Outside } from "./statements.js";
import { loseResponse } from "./worker.js";

export type Outcome<T> =
  { readonly value: T; readonly error?: never } | { readonly value?: never; readonly error: Error };

const responseSecondsMax = 90;
/** This interval is shorter than the retention time, so each run is seen after its end. */
const lookEveryHours = 96;

/** A client only starts runs, and never executes their code. */
const nowhere: Outside = {
  callBank: () => Promise.reject(new Error("a client has executed a step")),
  report: () => undefined,
};

export class Stage {
  readonly played: Case;
  readonly sdk: Sdk;
  readonly cluster: TestCluster;
  readonly history: History;
  readonly bank: Bank;
  readonly fleet: Fleet;
  readonly client: Client;
  /** The next write of the client loses its response. */
  losesResponse = false;
  readonly #readOutputs = new Set<string>();
  #numbers = 0;

  constructor(played: Case, releases: Releases) {
    this.played = played;
    this.sdk = releases.today;
    this.cluster = createTestCluster({ seed: played.seed });
    this.history = new History(this.cluster.time.now);
    this.bank = new Bank(this.history);
    this.fleet = new Fleet(releases, this);
    const fetch = (url: string, init: RequestInit) => this.#send(url, init);
    this.client = this.cluster.newClient({ ...codecOf(this.sdk, played.program), fetch, onWarning: () => undefined });
  }

  /** The workflow `main` in the newest version. */
  get main(): Workflow<Input, Output> {
    const build = { sdk: this.sdk, program: this.played.program, version: this.fleet.version };
    return workflowsOf({ ...build, hasBug: false, outside: nowhere })[0] as Workflow<Input, Output>;
  }

  /** A number that no other signal, request, fork or restart has. */
  nextNumber(): number {
    return ++this.#numbers;
  }

  /** Lists the runs of the program by their paths, and reads the output of those that have completed. */
  async look(): Promise<readonly Run[]> {
    const { Runs } = await this.client.listRuns({ limit: 1000 });
    const listed = Runs.flatMap(withPath).sort(byPath);
    const runs = await Promise.all(listed.map((run) => this.#withError(run)));
    for (const run of runs) if (run.Status === "completed" && isWorkflowName(run.Type)) await this.#readOutput(run);
    return this.history.add({ is: "look", runs }).runs;
  }

  /** Lets time pass, and looks at the runs in between. */
  async wait(hours: number): Promise<readonly Run[]> {
    await this.cluster.advance(Math.min(hours, lookEveryHours) * 3_600_000);
    const runs = await this.look();
    return hours > lookEveryHours ? this.wait(hours - lookEveryHours) : runs;
  }

  /** Time passes only if the call needs that. It passes by `advance`, because `complete` lets no long poll expire. */
  async outcomeOf<T>(call: Promise<T>): Promise<Outcome<T>> {
    let outcome: Outcome<T> | undefined;
    const settled = call.then(
      (value) => {
        outcome = { value };
      },
      (error: Error) => {
        outcome = { error };
      },
    );
    await this.cluster.complete(settled, { within: 0 }).catch(() => undefined);
    for (let seconds = 0; seconds < responseSecondsMax && outcome === undefined; seconds++)
      await this.cluster.advance("1s");
    return outcome ?? { error: new Error(`the call has got no response for ${responseSecondsMax} s`) };
  }

  /** A codec hides the error of a run from the list. */
  async #withError(run: Run): Promise<Run> {
    if (run.Codec === undefined || run.Type !== "main" || run.Status !== "failed") return run;
    const { Error } = await this.client.getRun(run.ID);
    return Error === undefined ? run : { ...run, Error };
  }

  async #readOutput(run: Run): Promise<void> {
    const identity = `${run.ID} ${run.CreatedAt} ${run.Version}`;
    if (this.#readOutputs.has(identity)) return;
    this.#readOutputs.add(identity);
    const wasTold = this.history.all("told").some((told) => told.run.ID === run.ID);
    const records = wasTold ? (await this.client.getTimeline(run.ID)).Records : [];
    const unread = records.filter(({ Status }) => Status === "unread").map(({ Output }) => Output);
    const { Output = null } = await this.client.getRun(run.ID);
    this.history.add({ is: "completed", run, output: Output as Output, unread });
  }

  async #send(url: string, init: RequestInit): Promise<Response> {
    const isLost = this.losesResponse && (init.method ?? "GET") !== "GET";
    if (isLost) this.losesResponse = false;
    const response = await this.cluster.fetch(url, init);
    return isLost ? loseResponse(response) : response;
  }
}

/** The element with this number. The numbers wrap around, so that each number fits each list. */
export function nth<T>(list: readonly T[], number = 0): T | undefined {
  return list[number % list.length];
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
