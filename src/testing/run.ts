/**
 * One run of an exploration: applies the faults of its plan, and keeps what happened.
 */
import { isDoneData, isRunData } from "../../runs/format/format.ts";
import type { RunContext, StepContext } from "../../sdk/workflow/context.ts";
import { callSite } from "../../sdk/workflow/guard/sites.ts";
import { extended, type OwnContext } from "../../sdk/workflow/replay/instance.ts";
import type { AnyDefinition } from "../../sdk/workflow/definition.ts";
import { chanceOf, faultTexts, type FaultCode, type Plan } from "./plan.ts";
import type { Fault, SentRequest } from "./test-cluster.ts";
import { nextTurn } from "./virtual-time.ts";

/** The longest delay of a request, in turns of the event loop. */
const heldTurnsMax = 4;

interface RunOptions {
  /** Starts another worker. */
  readonly begin: () => void;
  readonly cancel: (id: string) => Promise<unknown>;
  /** Names of the steps that may fail, if not all. */
  readonly failSteps: boolean | readonly string[];
}

interface Step {
  /** The ID of its run. */
  readonly id: string;
  readonly name: string;
  readonly isAtMostOnce: boolean;
}

export class Run {
  readonly plan: Plan;
  error: unknown;
  /** A step has got the idempotency key of another one. */
  takenKey: Error | undefined;
  /** Lines of the workers. */
  readonly warnings = new Set<string>();
  commits = 0;
  /** All single faults that a run like this one can have. */
  readonly possible: string[] = [];
  /** What went wrong. */
  readonly told: string[] = [];
  readonly #options: RunOptions;
  readonly #chance;
  #attempts = 0;
  /** Steps that fail at every attempt. */
  readonly #failing = new Set<string>();
  /** The step that each run has done since it was last committed. */
  readonly #done = new Map<string, string>();
  /** The name of the first step that had each idempotency key. */
  readonly #keys = new Map<string, string>();
  /** The lines at which code in another program has called its steps. */
  readonly #places = new Map<string, string | undefined>();
  /** Runs that the scenario has started. */
  readonly #started = new Set<string>();

  constructor(plan: Plan, options: RunOptions) {
    this.plan = plan;
    this.#options = options;
    this.#chance = chanceOf(plan.seed, "schedule");
  }

  async faultFor({ method, path, body = "", worker }: SentRequest): Promise<Fault> {
    const turns = this.plan.seed === 0 ? 0 : Math.floor(this.#chance.next() * (heldTurnsMax + 1));
    for (let turn = 0; turn < turns; turn++) await nextTurn();
    const id = decodeURIComponent(/^\/(?:state|run)\/([^/?]+)/.exec(path)?.[1] ?? "");
    if (method === "PUT" && worker === undefined) this.#started.add(id);
    if (method !== "PATCH" || worker === undefined) return undefined;
    const { Data, Journal } = JSON.parse(body) as { Data: unknown; Journal?: { Add: { is: string }[] } };
    const isOver = isDoneData(Data);
    const journal = isRunData(Data) && "journal" in Data ? Data.journal : Journal?.Add;
    const label = this.#done.get(id) ?? (isOver ? "end" : journal?.at(-1)?.is);
    this.#done.delete(id);
    const codes = this.#started.has(id) && !isOver ? "badlc" : "badl";
    const code = this.#next((this.commits += 1), codes, `"${label}" of ${id}`);
    if (code === "c") await this.#options.cancel(id);
    if (code === "a" || code === "b") this.#options.begin();
    if (code === "b") worker.kill();
    return ({ a: "kill", b: "drop", d: "drop", l: "lose" } as const)[code as "a"];
  }

  /** Returns the same workflow with steps that can fail. */
  wrap(workflow: AnyDefinition): AnyDefinition {
    return { ...workflow, run: (p, input) => workflow.run(this.#contextOf(p), input) };
  }

  #contextOf<P extends RunContext>(p: P): P {
    const own: Pick<RunContext, "step" | "go" | "scope" | "loop" | "map"> = {
      step: (name, run, ...options) => {
        const { id } = p.info;
        if ((p as P & OwnContext).instance.remote) this.#places.set(`"step ${name}" of ${id}`, callSite().place);
        const own = { id, name, isAtMostOnce: options[0]?.retry?.attempts === 1 };
        return p.step(name, (step) => this.#attempt(own, step, async (given) => run(given)), ...options);
      },
      go: (run) => p.go((inner) => run(this.#contextOf(inner))),
      scope: (run, options) => p.scope((inner) => run(this.#contextOf(inner)), options),
      map: (items, each, options) => p.map(items, (item, inner, n) => each(item, this.#contextOf(inner), n), options),
      loop: (carry, body) => p.loop(carry, (next, inner) => body(next, this.#contextOf(inner))),
    };
    const contextOf: OwnContext["contextOf"] = (scope) => this.#contextOf((p as P & OwnContext).contextOf(scope));
    return extended(p, { ...own, contextOf });
  }

  async #attempt<T>(own: Step, step: StepContext, run: (step: StepContext) => Promise<T>): Promise<T> {
    const { id, name, isAtMostOnce } = own;
    const what = `"step ${name}" of ${id}`;
    const owner = this.#keys.get(step.idempotencyKey) ?? name;
    this.#keys.set(step.idempotencyKey, owner);
    if (owner !== name)
      this.takenKey ??= new Error(`${what} has the idempotency key of "step ${owner}": mark the change with p.since`);
    const { failSteps } = this.#options;
    const mayFail = typeof failSteps === "boolean" || failSteps.includes(name);
    // The next worker never executes a step with one attempt. It fails the step, as after the fault `b`.
    const codes = `${isAtMostOnce ? "" : "s"}${mayFail ? "fe" : ""}`;
    const code = this.#next((this.#attempts += 1), codes, what);
    if (code === "e") this.#failing.add(what);
    if (code === "f" || this.#failing.has(what)) throw new Error(`${what} fails in this exploration`);
    // A worker that was taken for dead has lost its lease, so nothing that it publishes is stored.
    const other = code === "s" ? run({ ...step, publish: () => Promise.resolve() }).catch(() => undefined) : undefined;
    const value = await run(step).finally(() => other);
    this.#done.set(id, `step ${name}`);
    return value;
  }

  #next(at: number, codes: string, what: string): FaultCode | undefined {
    const faults = [...codes].map((code) => `${at}${code}`);
    this.possible.push(...faults);
    const fault = faults.find((one) => this.plan.faults.includes(one));
    const code = fault?.at(-1) as FaultCode | undefined;
    const place = this.#places.get(what);
    if (code !== undefined) this.told.push(`${fault}: ${faultTexts[code](place ? `${what} (${place})` : what)}`);
    return code;
  }
}
