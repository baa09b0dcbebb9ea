/**
 * The random model. An answer depends on the seed, on the user's last message, and on how often the model has had that request.
 * No two texts and no two inputs are equal, so the rules can follow each of them.
 */
import { APICallError, type LanguageModel } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { Random, streamSeed } from "../random.ts";
import { unreadable, type Case } from "./case.ts";
import type { Gates } from "./gates.ts";
import type { History } from "./history.ts";
import { manners, type Input } from "./tools.ts";

type Request = Parameters<MockLanguageModelV4["doStream"]>[0];
type Streamed = Awaited<ReturnType<MockLanguageModelV4["doStream"]>>;
type Part = Streamed["stream"] extends ReadableStream<infer One> ? One : never;
export type Prompt = Request["prompt"];

/** The model answers this message with a text at once. */
export const farewell = "bye";
const roundsMax = 2;
const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};

export class Model {
  /** The provider then refuses all requests, whatever their content is. */
  hasWrongSetting = false;
  /** The requests that end with {@link farewell}. */
  readonly lastRequests: Prompt[] = [];
  readonly #played: Case;
  readonly #history: History;
  readonly #gates: Gates;
  readonly #counts = new Map<string, number>();
  #texts = 0;
  #orders = 0;

  constructor(played: Case, history: History, gates: Gates) {
    this.#played = played;
    this.#history = history;
    this.#gates = gates;
  }

  /** @param whileAlive never resolves in a worker that was killed */
  of(run: string, whileAlive: () => Promise<void>): Exclude<LanguageModel, string> {
    return new MockLanguageModelV4({ doStream: (request) => whileAlive().then(() => this.#answer(run, request)) });
  }

  #answer(run: string, { prompt, abortSignal }: Request): Streamed {
    const asked = prompt.findLastIndex(({ role }) => role === "user");
    const question = JSON.stringify(prompt[asked]?.content);
    const round = prompt.slice(asked).filter(({ role }) => role === "assistant").length;
    const isFarewell = question.includes(farewell);
    if (isFarewell) this.lastRequests.push(prompt);
    const random = this.#randomFor(`${question} ${round}`);
    const mishap =
      isFarewell || random.chance(0.7) ? undefined : random.pick([401, 401, 503, "breaks", "slow", "slow"]);
    const isRefused = this.hasWrongSetting || JSON.stringify(prompt).includes(unreadable);
    const statusCode = isRefused ? 400 : mishap;
    if (typeof statusCode === "number") {
      this.#history.note(`the model answers ${run} with ${statusCode}`);
      throw new APICallError({ message: "no", url: "", requestBodyValues: {}, statusCode });
    }
    const callsTools = !isFarewell && round < roundsMax && random.chance(round === 0 ? 0.85 : 0.3);
    const calls = Array.from({ length: callsTools ? random.pick([1, 1, 2, 2, 3]) : 0 }, (_, at) =>
      this.#call(random, at),
    );
    const text = `t${++this.#texts}`;
    const told = calls.map(({ toolCallId, toolName, input }) => `${toolCallId} ${toolName} ${input}`);
    this.#history.note(`the model answers ${run}${mishap ? ` (${mishap})` : ""}: ${[text, ...told].join(", ")}`);
    const stream = new ReadableStream<Part>({
      start: async (parts) => {
        parts.enqueue({ type: "text-start", id: "t" });
        parts.enqueue({ type: "text-delta", id: "t", delta: text });
        parts.enqueue({ type: "text-end", id: "t" });
        for (const call of calls) parts.enqueue(call);
        if (mishap === "slow") await this.#gates.pass(`the answer ${text}`, abortSignal);
        const unified = callsTools ? "tool-calls" : "stop";
        if (mishap !== "breaks") parts.enqueue({ type: "finish", finishReason: { unified, raw: unified }, usage });
        parts.close();
      },
    });
    return { stream };
  }

  #call(random: Random, position: number): Extract<Part, { type: "tool-call" }> {
    const order = ++this.#orders;
    const input: Input = { order, manner: random.chance(0.4) ? "quick" : random.pick(manners) };
    const number = { unique: order, "by position": position, constant: 0 }[this.#played.setup.callIds];
    const toolName = random.chance(0.6) ? "refund" : "look";
    this.#history.add({ is: "call", order });
    return { type: "tool-call", toolCallId: `call_${number}`, toolName, input: JSON.stringify(input) };
  }

  #randomFor(request: string): Random {
    const count = (this.#counts.get(request) ?? 0) + 1;
    this.#counts.set(request, count);
    return new Random(streamSeed(this.#played.seed, `${request} ${count}`));
  }
}
