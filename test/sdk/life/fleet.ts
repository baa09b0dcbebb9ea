/**
 * The workers of a story, and the faults that hit their requests and those of the client.
 */
import { createClient, type Clock, type Fetch } from "../../../sdk/client.js";
import { worker } from "../../../sdk/sdk.js";
import { chanceOf } from "../../../src/testing/plan.js";
import type { TestCluster } from "../../../src/testing/testing.js";
import { bankOf, codecOf, workflowsOf, type Build, type Code } from "./application.js";
import type { Trouble } from "./story.js";

/** A worker without codes serves only the activity. */
export interface Member {
  readonly build: Build;
  readonly codes?: readonly Code[];
}

const leaseMs = 3000;
/** One delay ends within the lease, and the other one after it. */
const delaysMs = [1500, 4000] as const;
const never = new Promise<never>(() => undefined);
/** Only the test moves time, so requests need no timeouts. */
const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity, pauseMs: 0, pauseMaxMs: 0 };

export class Fleet {
  readonly #cluster: TestCluster;
  /** Learns until when a fault can hold up a run, apart from its lease. */
  readonly #onUpset: (untilMs: number) => void;
  readonly #alive = new Map<AbortController, Member>();
  /** The workers that have a slow write under way. */
  readonly #slow = new Set<AbortController>();
  #trouble: Trouble | undefined;
  #slowUntilMs = 0;
  #started = 0;

  constructor(cluster: TestCluster, onUpset: (untilMs: number) => void) {
    this.#cluster = cluster;
    this.#onUpset = onUpset;
  }

  /** The `fetch` of the story's client. */
  readonly fetch: Fetch = async (url, init) => {
    const fault = this.#faultOf("client", init);
    const answer = await this.#cluster.fetch(url, init);
    return fault ? lose(answer) : answer;
  };

  /** Time does not wait for a slow worker, so that can still be at work when the cluster seems quiet. */
  get hasSlowWorker(): boolean {
    return this.#slow.size > 0;
  }

  /** Replaces a fault that has not happened yet. */
  arm(trouble: Trouble | undefined): void {
    this.#trouble = trouble;
  }

  start(member: Member): void {
    const life = new AbortController();
    const { signal } = life;
    const { time } = this.#cluster;
    const name = `worker-${++this.#started}`;
    const chance = chanceOf(member.build.setting.seed, name);
    const clock: Clock = { now: time.now, after: (ms, run) => time.after(ms, () => signal.aborted || run()) };
    const build: Build = { ...member.build, record: (fact) => void (signal.aborted || member.build.record(fact)) };
    const fetch: Fetch = (url, init) => this.#send(life, url, init);
    const connection = { endpoints: "http://memory", fetch, clock, retry, newSeed: () => chance.hex() };
    this.#alive.set(life, member);
    const started = worker({
      ...(member.codes ? { workflows: workflowsOf(build, member.codes) } : { activities: [bankOf(build)] }),
      client: createClient({ ...connection, ...codecOf(build.setting) }),
      ...codecOf(build.setting),
      ...{ clock, name, lease: leaseMs, guard: "off", warn: () => undefined },
    });
    // A slow write needs time to pass, so time must not wait for its worker.
    const isIdle = () => signal.aborted || this.#slow.has(life);
    this.#cluster.guests.add({
      get running() {
        return isIdle() ? 0 : started.running;
      },
    });
  }

  kill(isHit: (member: Member) => boolean): void {
    for (const [life, member] of this.#alive) {
      if (!isHit(member)) continue;
      this.#alive.delete(life);
      life.abort();
    }
  }

  async #send(life: AbortController, url: string, init: RequestInit): Promise<Response> {
    if (life.signal.aborted) return never;
    const { time } = this.#cluster;
    const fault = this.#faultOf("worker", init);
    const delayMs = fault === "slow write" ? (delaysMs[time.now() % 2000 < 1000 ? 0 : 1] as number) : 0;
    this.#slowUntilMs = Math.max(this.#slowUntilMs, time.now() + delayMs);
    if (fault) this.#onUpset(time.now() + delayMs);
    if (fault === "dies before") this.#restart(life);
    if (delayMs > 0) {
      this.#slow.add(life);
      await new Promise<void>((resolve) => time.after(delayMs, resolve));
      const recover = () => time.now() >= this.#slowUntilMs && this.#slow.clear();
      // A worker that has given the request up pauses before its next one.
      if (init.signal?.aborted) time.after(leaseMs, recover);
      else recover();
    }
    if (life.signal.aborted) return never;

    const signal = AbortSignal.any([life.signal, ...(init.signal ? [init.signal] : [])]);
    const sending = this.#cluster.fetch(url, { ...init, signal });
    await sending.catch(() => undefined);
    if (fault === "dies after" || fault === "worker loses answer") this.#onUpset(time.now());
    if (fault === "dies after") this.#restart(life);
    if (life.signal.aborted) return never;
    return fault === "worker loses answer" ? lose(await sending) : sending;
  }

  #restart(life: AbortController): void {
    const member = this.#alive.get(life);
    this.kill((one) => one === member);
    if (member) this.start(member);
  }

  #faultOf(sender: "client" | "worker", { method = "GET" }: RequestInit): Trouble["fault"] | undefined {
    const trouble = this.#trouble;
    if (trouble === undefined || method === "GET") return undefined;
    if ((trouble.fault === "client loses answer") !== (sender === "client")) return undefined;
    this.#trouble = trouble.skips > 0 ? { ...trouble, skips: trouble.skips - 1 } : undefined;
    return trouble.skips > 0 ? undefined : trouble.fault;
  }
}

async function lose(answer: Response): Promise<never> {
  await answer.text();
  throw new TypeError("fetch failed: the answer is lost");
}
