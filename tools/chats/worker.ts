/**
 * The worker of the chat. The workers of the test cluster hold time while a step executes, and this one lets it pass.
 */
import type { UIMessage } from "ai";
import { runAgent } from "../../sdk/ai.ts";
import { worker, workflow } from "../../sdk/sdk.ts";
import type { Stage } from "./stage.ts";
import { toolApproval, toolsOf } from "./tools.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };
/** A run that has got an event needs fewer turns of the event loop than these to send its next request. */
const reactionTurns = 8;

export class ChatWorker {
  /** The worker dies after so many further writes. */
  writesLeft = Infinity;
  readonly #stage: Stage;
  readonly #life = new AbortController();
  readonly #onLastWrite: () => void;
  #busyTurns = 0;

  constructor(stage: Stage, onLastWrite: () => void) {
    this.#stage = stage;
    this.#onLastWrite = onLastWrite;
    const { cluster, history, played } = stage;
    const clock = { now: cluster.time.now, after: (ms: number, run: () => void) => this.#after(ms, run) };
    const client = cluster.newClient({ clock, fetch: (url, init) => this.#send(url, init) });
    const cache = played.setup.alwaysReplays ? { cached: 0 } : {};
    const started = worker({ workflows: [this.#workflow()], client, clock, logger, guard: "off", ...cache });
    started.stopped.catch((error: unknown) => history.add({ is: "escape", error }));
    const activeRuns = () => (this.#busyTurns-- > 0 ? started.running : 0);
    cluster.guests.add({
      get running() {
        return activeRuns();
      },
    });
  }

  /**
   * Kills the worker. Its code may continue in this process, but reaches neither the cluster nor the model nor a tool.
   */
  kill(): void {
    this.#life.abort();
  }

  #workflow() {
    const stage = this.#stage;
    const { toolCallConcurrency, approvalTimeoutMs } = stage.played.setup;
    return workflow("chat", { version: 1 }, async (p, messages: UIMessage[]) => {
      await runAgent(p, {
        model: stage.model.of(p.info.id, this.#whileAlive),
        tools: toolsOf(p.info.id, this.#whileAlive, stage),
        messages,
        toolApproval,
        toolCallConcurrency,
        approvalTimeout: `${approvalTimeoutMs}ms`,
      });
    });
  }

  readonly #whileAlive = (): Promise<void> => {
    if (this.#life.signal.aborted) return new Promise(() => undefined);
    this.#busyTurns = reactionTurns;
    return Promise.resolve();
  };

  #after(ms: number, run: () => void): () => void {
    return this.#stage.cluster.time.after(ms, () => {
      if (this.#life.signal.aborted) return;
      this.#busyTurns = reactionTurns;
      run();
    });
  }

  async #send(url: string, init: RequestInit): Promise<Response> {
    await this.#whileAlive();
    const signal = AbortSignal.any([this.#life.signal, ...(init.signal ? [init.signal] : [])]);
    const sending = this.#stage.cluster.fetch(url, { ...init, signal });
    await sending.catch(() => undefined);
    const isWrite = init.method === "PUT" || init.method === "PATCH";
    if (isWrite && --this.writesLeft === 0 && !this.#life.signal.aborted) this.#onLastWrite();
    await this.#whileAlive();
    return sending;
  }
}
