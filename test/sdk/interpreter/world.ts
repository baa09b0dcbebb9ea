/**
 * One run with the least of a service and a worker around it. The test decides when anything happens.
 */
import type { Json, ResultOut } from "../../../protocol/http/responses.ts";
import { formatFor } from "../../../runs/format/format.ts";
import { labelOfBodies } from "../../../runs/format/operation.ts";
import type { CaseBody } from "../../../protocol/http/requests.ts";
import type { RunData, RunningData } from "../../../runs/format/run.ts";
import { commitOf, type Commit } from "../../../sdk/interpreter/commit/commit.ts";
import { takeReady } from "../../../sdk/interpreter/interpreter.ts";
import { remedyFor, type Refusal } from "../../../sdk/interpreter/commit/refusals.ts";
import type { Request } from "../../../sdk/interpreter/commit/request.ts";
import type { Origin } from "../../../sdk/interpreter/origin.ts";
import { outcomeOf } from "../../../sdk/interpreter/run.ts";
import type { DueStep, StepResult } from "../../../sdk/interpreter/steps/steps.ts";
import { Script, type Branches } from "./script.ts";

const head = { id: "order/1", workflow: { name: "order", version: "1" } };
const first = { ...formatFor({}), process: "order", version: "1", seed: "0".repeat(32), input: null };

export type Happening =
  | { readonly kind: "started"; readonly due: DueStep }
  | { readonly kind: "stored"; readonly commit: Commit; readonly keepsLease: boolean }
  | { readonly kind: "refused"; readonly refusal: Refusal["kind"]; readonly remedy: string }
  | { readonly kind: "broken"; readonly message: string };

export class World {
  // ---- the service
  data: RunData = { ...first, turn: 0, journal: [] };
  readonly selects = new Map<string, readonly CaseBody[]>([
    ["start", [{ Op: 4 }]],
    ["cancel", [{ Op: 1, Chan: "cancel" }]],
  ]);
  /** Of those selects, in the order in which they fired. */
  readonly results = new Map<string, ResultOut>();
  readonly closed = new Set<string>();
  #nowMs = 0;
  // ---- the worker
  branches: Branches;
  script: Script;
  /** Operations of the attempts that run. */
  readonly running = new Set<string>();

  constructor(branches: Branches) {
    this.branches = branches;
    this.script = this.replay();
    this.fire("start");
  }

  /** The code with what the service has stored. */
  replay(): Script {
    const registered = new Map([...this.selects].map(([id, cases]) => [id, labelOfBodies(cases)]));
    const origin: Origin = { ...head, data: this.data as RunningData, vars: {}, registered };
    return new Script(origin, this.branches);
  }

  /** The service chooses the only case of a select. */
  fire(Select: string, Data?: Json): void {
    const [{ Op, Chan } = { Op: 4 }] = this.selects.get(Select) ?? [];
    const more = { ...(Chan && { Chan }), ...(Data !== undefined && { Data }) };
    this.results.set(Select, { Select, Case: 0, Op, Ok: true, At: ++this.#nowMs, Index: 0, ...more } as ResultOut);
  }

  deliver(results = [...this.results.values()], isRepeated = false): void {
    this.script.step({ kind: "results", results, isRepeated });
  }

  endAttempt(op: string, result: StepResult): void {
    this.running.delete(op);
    this.script.step({ kind: "attemptEnded", op, result });
  }

  /** The worker dies, and another one takes the run. */
  crash(): void {
    this.running.clear();
    this.script = this.replay();
    this.deliver(undefined, true);
  }

  commit(keepsLease = true): Commit {
    return commitOf(this.script.run, { outgoing: { published: new Map() }, keepsLease, labels: {} });
  }

  /** Does the one thing that is ready. */
  advance(): Happening[] {
    const ready = takeReady(this.script.run);
    if (ready.kind === "broken") return [{ kind: "broken", message: ready.error.message }];
    if (ready.kind === "store") return this.#store(ready.keepsLease);
    const fresh = ready.start.filter(({ step, known }) => !known && !this.running.has(step.op));
    for (const { step } of fresh) this.running.add(step.op);
    for (const { step, known } of ready.start) if (known) this.endAttempt(step.op, known);
    return fresh.map((due) => ({ kind: "started", due }));
  }

  #store(keepsLease: boolean): Happening[] {
    const { run } = this.script;
    const commit = this.commit(keepsLease);
    const happened: Happening[] = [];
    let sent = commit;
    for (const refusal of this.#refusals(commit.request.body)) {
      const remedy = remedyFor(run, sent, refusal);
      happened.push({ kind: "refused", refusal: refusal.kind, remedy: remedy.kind });
      if (remedy.kind === "rewind") {
        this.script = new Script({ ...head, ...remedy.rewind.origin }, this.branches);
        this.deliver([...remedy.rewind.results]);
        return happened;
      }
      if (remedy.kind !== "keepSelect") throw new Error(`no refusal of this service leads to ${remedy.kind}`);
      if (outcomeOf(run)) this.deliver([remedy.result]);
      sent = remedy.commit;
    }
    const { body } = sent.request;
    const gone = [...run.unstored.results.map(({ Select }) => Select), ...(body.Cancel ?? [])];
    for (const id of gone) for (const map of [this.selects, this.results]) map.delete(id);
    for (const { ID = "", Cases } of body.Add ?? []) this.selects.set(ID, Cases ?? []);
    for (const chan of closedBy(body)) this.closed.add(chan);
    this.data = body.Data as RunData;
    this.script.step({ kind: "stored", commit });
    return [...happened, { kind: "stored", commit: sent, keepsLease }];
  }

  #refusals(body: Request["body"]): Refusal[] {
    const closed = closedBy(body).filter((chan) => this.closed.has(chan));
    const resolved = (body.Cancel ?? []).flatMap((id) => this.results.get(id) ?? []);
    return [
      ...closed.map((chan): Refusal => ({ kind: "channel", chan, error: { message: `${chan} is closed` } })),
      ...resolved.map((result): Refusal => ({ kind: "resolved", result })),
    ];
  }
}

export function closedBy({ Close }: Request["body"]): string[] {
  return (Close ?? []).map((one) => (typeof one === "string" ? one : one.Chan));
}
