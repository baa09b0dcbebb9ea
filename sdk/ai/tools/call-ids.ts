/**
 * Gives tool calls the IDs that people and browsers see. The model keeps its own.
 *
 * A decision names this ID. Models repeat their IDs and make them easy to guess, so each call of an agent that may ask
 * a person gets a random suffix. The ID is stored with the tool and the input in the answer of the model, and never
 * changes.
 */
import { randomHex } from "../../client/http/request.ts";
import type { Options } from "../agent/types.ts";

/** Other IDs would make the name of an inbox too long, or hard to type. */
const usable = /^[\w.:-]{1,80}$/;
const suffixBytes = 8;

export function withSuffix(id: string): string {
  return `${id}-${randomHex(suffixBytes)}`;
}

/** The IDs of one attempt of a model call. */
export class CallIds {
  readonly #mayAsk: boolean;
  readonly #latest = new Map<string, string>();
  readonly #complete = new Set<string>();

  constructor({ toolApproval, tools = {} }: Options) {
    this.#mayAsk = toolApproval !== undefined || Object.values(tools).some((tool) => tool.needsApproval);
  }

  /**
   * Call this at the start of a tool call, and when the call is whole. After a whole call, the same ID means another
   * call.
   */
  begin(id: string, isWhole: boolean): void {
    const isRepeated = this.#complete.delete(id);
    if (isRepeated || !this.#latest.has(id)) {
      const stem = usable.test(id) ? id : "call";
      this.#latest.set(id, this.#mayAsk || isRepeated || stem !== id ? withSuffix(stem) : id);
    }
    if (isWhole) this.#complete.add(id);
  }

  of(id: string): string {
    return this.#latest.get(id) ?? id;
  }
}
