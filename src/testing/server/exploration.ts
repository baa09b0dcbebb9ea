/**
 * `explore` for workflows and a scenario in another program. That program asks for one play after the other.
 *
 * The workers of the plays are in this process. They all use the session of the program, which outlasts their deaths.
 */
import { SlctError } from "../../../protocol/errors.ts";
import { present } from "../../../protocol/frozen/present.ts";
import type { Connect } from "../../host/worker/session/connect.ts";
import type { Host } from "../../host/worker/host.ts";
import type { AnyDefinition } from "../../../sdk/workflow/definition.ts";
import type { Instance, OwnContext } from "../../../sdk/workflow/replay/instance.ts";
import { explore } from "../explore.ts";
import { readPlan } from "../plan.ts";
import type { TestCluster } from "../test-cluster.ts";
import type { Bodies } from "./bodies.ts";
import type { Gateway } from "./gateway.ts";

type Verdict = Bodies["explore/next"];

/** The next test execution, or the end. `Cause` is the execution whose error `Failed` describes. */
type Progress = { readonly Play: number } | { readonly Runs: number } | { readonly Failed: string; Cause?: number };

interface Stage {
  readonly host: Host;
  readonly gateway: Gateway;
  readonly largeValues: boolean;
  readonly connectTo: (cluster: TestCluster) => Connect;
  readonly definitionsOf: (worker: string) => readonly AnyDefinition[];
}

export class Exploration {
  readonly first: Promise<Progress>;
  isOver = false;
  readonly #stage: Stage;
  /** The instances of the current test execution. A dead worker does not close its own, so they are closed here. */
  readonly #instances = new Set<Instance>();
  readonly #playOf = new WeakMap<object, number>();
  #tell: (progress: Progress) => void = () => undefined;
  #judge: ((verdict: Verdict) => void) | undefined;
  #cluster: TestCluster | undefined;
  #plays = 0;

  /** @throws SlctError `bad_request`, `not_found` */
  constructor({ Worker, Deploy, Runs, Seed, Plan, FailSteps, Cancel }: Bodies["explore"], stage: Stage) {
    this.#stage = stage;
    checkPlan(Plan);
    const tracked = (worker: string) => stage.definitionsOf(worker).map((one) => this.#tracked(one));
    const workflows = tracked(Worker);
    const deploy = Deploy === undefined ? undefined : tracked(Deploy);
    const given = present({ deploy, runs: Runs, seed: Seed, plan: Plan, failSteps: FailSteps, cancel: Cancel });
    this.first = this.#progress();
    const { largeValues } = stage;
    void explore(workflows, { ...given, largeValues, isRemote: true, scenario: (cluster) => this.#play(cluster) })
      .then(
        ({ runs }) => ({ Runs: runs }),
        (error: Error) => ({ Failed: error.message, ...present({ Cause: this.#causeOf(error) }) }),
      )
      .then((end) => {
        this.isOver = true;
        this.#tell(end);
      });
  }

  get isPlaying(): boolean {
    return this.#judge !== undefined;
  }

  next(verdict: Verdict): Promise<Progress> {
    this.#judge?.(verdict);
    this.#judge = undefined;
    return this.#progress();
  }

  /** The current play never ends. */
  abandon(): void {
    void this.#cluster?.close();
  }

  #progress(): Promise<Progress> {
    return new Promise((resolve) => (this.#tell = resolve));
  }

  async #play(cluster: TestCluster): Promise<void> {
    const { host, gateway, connectTo } = this.#stage;
    const Play = ++this.#plays;
    // The steps of a dead worker continue in the program, and must not reach into the next test execution.
    cluster.guests.add({
      get running() {
        return host.openQuestions;
      },
    });
    gateway.turnTo((this.#cluster = cluster));
    // The workers of activities do not die.
    const play = new AbortController();
    for (const session of host.sessions)
      if (session.kind === "activities") await session.serveAlso(connectTo(cluster), play.signal);
    const verdict = await new Promise<Verdict>((resolve) => {
      this.#judge = resolve;
      this.#tell({ Play });
    });
    await cluster.untilQuiescent();
    play.abort();
    gateway.turnTo();
    for (const { remote } of this.#instances) remote?.closed();
    this.#instances.clear();
    if (verdict.Error === undefined) return;
    const error = new Error(verdict.Error);
    this.#playOf.set(error, Play);
    throw error;
  }

  #causeOf(error: unknown): number | undefined {
    return error instanceof Error ? (this.#playOf.get(error) ?? this.#causeOf(error.cause)) : undefined;
  }

  #tracked(definition: AnyDefinition): AnyDefinition {
    const run: AnyDefinition["run"] = (p, input) => {
      this.#instances.add((p as OwnContext).instance);
      return definition.run(p, input);
    };
    return { ...definition, run };
  }
}

function checkPlan(plan = "0"): void {
  try {
    readPlan(plan);
  } catch {
    throw new SlctError("bad_request", `${JSON.stringify(plan)} is not a plan. Copy one from a failed exploration.`);
  }
}
