/**
 * Runs a scenario many times and injects faults: workers die around every commit, requests are lost, their order
 * changes, and so does the choice among ready cases. When a run fails, the plan of its faults is shortened and printed,
 * so that it can be repeated.
 *
 * Every run has its own test cluster.
 */
import type { Duration } from "../../sdk/values/duration.ts";
import type { WorkerOptions } from "../../sdk/worker/options.ts";
import { queuesOf } from "../../sdk/library/activity.ts";
import type { AnyDefinition } from "../../sdk/workflow/definition.ts";
import { randomPlan, readPlan, simplerPlans, writePlan, type Plan } from "./plan.ts";
import { Run } from "./run.ts";
import { createTestCluster, type TestCluster } from "./test-cluster.ts";

type Runs = NonNullable<WorkerOptions["workflows"]>;

/** The scenario of an exploration, and how often it runs. `interceptors` and `namespace` are those of its workers. */
export interface ExploreOptions extends Pick<WorkerOptions, "interceptors" | "namespace"> {
  /** One test execution: it starts runs, talks to them, and checks the results. */
  readonly scenario: (cluster: TestCluster) => Promise<unknown>;
  /** Activities that the workflows call. */
  readonly activities?: WorkerOptions["activities"];
  /** Each cluster has a store for large values. Default: false. */
  readonly largeValues?: boolean;
  /** Also lets steps throw, once or at every attempt: all of them, or those with these names. Default false. */
  readonly failSteps?: boolean | readonly string[];
  /**
   * Also cancels runs that the scenario has started, at any commit. A `run.cancel` of the scenario comes later
   * then, or too late. Default false.
   */
  readonly cancel?: boolean;
  /**
   * The workflows of the next deployment. Each worker that replaces a dead one has these, so they are deployed at every write.
   * The exploration fails if a step gets the idempotency key of another one.
   */
  readonly deploy?: Runs[number] | Runs;
  /** Number of runs with random faults, in addition to one run for each single fault. Default 50. */
  readonly runs?: number;
  /** Seed of the first random run; default 1. */
  readonly seed?: number;
  /** Repeats only this plan, which a failure has printed. */
  readonly plan?: string;
  /** Limit for the virtual time of one run; default one year. */
  readonly within?: Duration;
  /** @internal The code and the scenario are in another program, and that scenario moves the time. */
  readonly isRemote?: boolean;
}

/** Result of an exploration in which every run succeeded. */
export interface Explored {
  readonly runs: number;
  /** Number of commits in a test execution without faults. */
  readonly putBacks: number;
}

/** The most runs with one death, and with one other fault. Later in a run there are only random faults. */
const systematicMax = 400;
/** The most runs that look for a shorter plan. */
const shorterMax = 200;
/** The most workers in one run, with those that replace dead ones. */
const workersMax = 1000;
/** The lease is short, so that the death of a worker takes little virtual time: the next worker waits for its end. */
const lease = "1s";
/** The most warnings of workers that an error shows. */
const warningsMax = 10;

/**
 * Runs a scenario many times, while workers die and requests are lost.
 * ```ts
 * await explore(order, {
 *   scenario: async ({ client }) => expect(await (await client.start(order, input)).result()).toBe("shipped"),
 * });
 * ```
 * @param workflow the workflows of the scenario. A function makes new ones for every test execution
 * @throws Error of the scenario, with the shortest plan of faults that was found for it
 */
export async function explore(
  workflow: Runs[number] | Runs | (() => Runs),
  options: ExploreOptions,
): Promise<Explored> {
  const play = (plan: Plan) => playOnce(plan, [typeof workflow === "function" ? workflow() : workflow].flat(), options);
  const first = await play(readPlan(options.plan ?? "0"));
  const isAlone = options.plan !== undefined;
  if (first.error !== undefined) throw failed(isAlone ? "as asked for" : "with nothing gone wrong", first);
  let runs = 1;
  for (const plan of isAlone ? [] : plansFor(first, options)) {
    runs += 1;
    const run = await play(plan);
    if (run.error !== undefined) throw failed(`after ${runs} runs`, await shorten(run, play));
  }
  return { runs, putBacks: first.commits };
}

function* plansFor({ commits, possible }: Run, options: ExploreOptions): Generator<Plan> {
  const { runs = 50, seed = 1, failSteps, cancel } = options;
  const others = `s${failSteps ? "e" : ""}${cancel ? "c" : ""}`;
  for (const codes of ["ba", others]) {
    const single = possible.filter((fault) => codes.includes(fault.slice(-1)));
    for (const fault of single.slice(0, systematicMax)) yield { seed: 0, faults: [fault] };
  }
  // Retries hide a lost request and a step that fails once, unless more goes wrong.
  const codes = `badl${others}${failSteps ? "f" : ""}`;
  for (let n = 0; n < runs; n++) yield randomPlan(seed + n, commits, codes);
}

async function playOnce(plan: Plan, given: Runs, options: ExploreOptions): Promise<Run> {
  const { activities = [], interceptors = [], namespace, scenario, within = "365 days", failSteps = true } = options;
  const { isRemote = false } = options;
  const { largeValues } = options;
  let letCancel: (() => void) | undefined;
  // The scenario cancels nothing until the plan does, or nothing else happens.
  const planned = plan.faults.some((fault) => fault.endsWith("c")) && new Promise<void>((go) => (letCancel = go));
  const cluster = createTestCluster({
    seed: plan.seed + 1,
    alwaysReplay: plan.seed % 2 === 1,
    largeValues,
    isRemote,
    interceptors: planned ? [{ client: ({ kind }, next) => (kind === "cancel" ? planned.then(next) : next()) }] : [],
  });
  const silent = () => undefined;
  const logger = { debug: silent, info: silent, error: silent, warn: (text: string) => run.warnings.add(text) };
  let workers = 0;
  const begin = () => {
    const workflows = workers === 0 ? before : after;
    const own = { ...(namespace && { namespace }), ...(isRemote && { guard: "off" as const }) };
    if (workers++ < workersMax) cluster.worker({ workflows, lease, logger, interceptors, ...own });
  };
  const own = cluster.newClient();
  const run = new Run(plan, { begin, cancel: (id) => own.run(id).cancel().then(letCancel), failSteps });
  const wrapped = (own: Runs) => ([...own, ...queuesOf(activities)] as AnyDefinition[]).map((one) => run.wrap(one));
  const before = wrapped(given);
  const after = options.deploy ? wrapped([options.deploy].flat()) : before;
  cluster.onRequest = (request) => run.faultFor(request);
  begin();
  try {
    const running = scenario(cluster);
    if (isRemote) await running;
    else
      await cluster.complete(running, { within }).catch((thrown: unknown) => {
        if (letCancel === undefined) throw thrown;
        letCancel();
        return cluster.complete(running, { within });
      });
  } catch (thrown) {
    run.error = thrown ?? new Error("thrown");
  }
  if (options.deploy) run.error = run.takenKey ?? run.error;
  // If a run is paused, that is why the scenario failed.
  run.error = (await pausedIn(cluster, run.error).catch(() => undefined)) ?? run.error;
  await cluster.close();
  return run;
}

async function pausedIn({ client }: TestCluster, cause?: unknown): Promise<Error | undefined> {
  const { States } = await client.listStates({ status: "paused" });
  return States.map(({ ID, PausedReason = "" }) => new Error(`run ${ID} is paused: ${PausedReason}`, { cause }))[0];
}

/** Looks for the shortest plan that still fails. */
async function shorten(run: Run, play: (plan: Plan) => Promise<Run>): Promise<Run> {
  let best = run;
  let simpler = simplerPlans(run.plan);
  for (let left = shorterMax; left > 0 && simpler.length > 0; left--) {
    const [one, ...others] = simpler as [Plan, ...Plan[]];
    const again = await play(one);
    if (again.error !== undefined) best = again;
    simpler = again.error === undefined ? others : simplerPlans(one);
  }
  return best;
}

function failed(when: string, { plan, error: cause, told, warnings }: Run): Error {
  const reason = cause instanceof Error ? cause.message : String(cause);
  const others = [...warnings].filter((text) => !text.includes(reason)).slice(0, warningsMax);
  const schedule = plan.seed === 0 ? [] : [`${plan.seed}: requests come in another order, or another ready case fires`];
  const lines = [...schedule, ...told, reason, ...others.map((text) => `warning: ${text}`)].join("\n");
  return new Error(`exploration failed ${when}; plan: "${writePlan(plan)}" plays it again\n${lines}`, { cause });
}
