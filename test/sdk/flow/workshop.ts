/**
 * Work for flows in tests: done at once, or by hand when the test says so; what was done is written down.
 */
import { activity, flowWorkflows, flows, implement, step } from "../../../sdk/sdk.ts";
import {
  Failure,
  type FlowCallOptions,
  type Flows,
  type FlowStep,
  type FlowStepOptions,
  type Implementation,
  type Json,
  type StepInput,
  type WorkerOptions,
} from "../../../sdk/sdk.ts";
import { createTestCluster, type TestCluster } from "../../../src/testing/testing.ts";

const work = activity<StepInput, Json>("work", "do", { retry: { attempts: 2, first: "1s" } });
const compensation = activity<StepInput, Json>("work", "compensate", { retry: { attempts: 1 } });
const hand = activity<StepInput, Json>("work", "by-hand");

export class Workshop {
  readonly cluster: TestCluster = createTestCluster();
  readonly all: Flows = flows(this.cluster.client);
  /** What was done, in order: `a`, `compensate a: "a done"`. */
  readonly log: string[] = [];
  /** The idempotency keys of work that was done at once. */
  readonly keys: string[] = [];
  /** Work that waits until the test says how it ends, by step. */
  readonly open = new Map<string, { readonly token: string; readonly input: StepInput }>();
  /** All that can be done here. */
  readonly activities: readonly Implementation[] = [
    implement(work, (input, a) => {
      this.log.push(input.step);
      this.keys.push(a.idempotencyKey);
      const { bad } = (input.request.body ?? {}) as { bad?: string };
      if (bad === input.step) throw new Failure("sold out", { code: "sold_out" });
      return `${input.step} done`;
    }),
    implement(
      compensation,
      ({ step, response }) => void this.log.push(`compensate ${step}: ${JSON.stringify(response?.body)}`),
    ),
    implement(hand, (input, a) => {
      this.log.push(input.step);
      this.open.set(input.step, { token: a.token, input });
      return a.pending();
    }),
  ];

  /** Begins to work. */
  serve(options: FlowCallOptions & Pick<WorkerOptions, "workflows" | "activities" | "warn"> = {}): this {
    const { workflows = [], activities = [], warn, ...calls } = options;
    this.cluster.worker({
      workflows: [...flowWorkflows(calls), ...workflows],
      activities: [...this.activities, ...activities],
      cached: 0,
      ...(warn && { warn }),
    });
    return this;
  }

  /** Ends work that waits. */
  async end(id: string, value: unknown = `${id} done`): Promise<void> {
    await this.cluster.untilQuiescent();
    await this.cluster.client.resolve(this.open.get(id)?.token ?? "", value);
    await this.cluster.untilQuiescent();
  }

  /** What an execution gives, decoded. */
  async bodies(id: string): Promise<Record<string, Json>> {
    const result = await this.all.result(id);
    return Object.fromEntries(Object.entries(result).map(([name, { body }]) => [name, body.decode()]));
  }
}

export function done(id: string, options: Partial<FlowStepOptions> = {}): FlowStep {
  return step(id, { endpoint: work, compensate: compensation, ...options });
}

export function byHand(id: string, options: Partial<FlowStepOptions> = {}): FlowStep {
  return step(id, { endpoint: hand, compensate: compensation, ...options });
}
