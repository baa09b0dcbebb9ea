/**
 * The nodes of a client, and the node with which calls begin.
 *
 * A refusal alone does not change the first node. During an election all healthy nodes refuse, and only the frozen
 * leader would remain.
 */
import { SlctError } from "../../values/errors.ts";

export class Endpoints {
  #inOrder: readonly string[];

  /** @throws SlctError `bad_request` */
  constructor(given: string | readonly string[] | undefined, random: () => number) {
    const all = [given ?? []].flat().map(checkedEndpoint);
    if (all.length === 0) throw new SlctError("bad_request", "A client needs an endpoint: { endpoints: [url, …] }.");
    // Each client begins with a random endpoint, which spreads the load.
    this.#inOrder = rotated(all, Math.floor(random() * all.length));
  }

  /** The endpoints in the order in which a call that begins now tries them. */
  get inOrder(): readonly string[] {
    return this.#inOrder;
  }

  /**
   * Moves on from an endpoint that gave no response. If several calls fail together, only the first one moves on, or
   * they would rotate back to the same endpoint.
   */
  leave(endpoint: string): void {
    if (this.#inOrder[0] === endpoint) this.#inOrder = rotated(this.#inOrder, 1);
  }

  /** Makes this endpoint the only one. */
  moveTo(endpoint: string): void {
    this.#inOrder = [checkedEndpoint(endpoint)];
  }

  /** Makes this endpoint the first one, for example because it has served a call that had failed elsewhere. */
  prefer(endpoint: string): void {
    this.#inOrder = rotated(this.#inOrder, Math.max(0, this.#inOrder.indexOf(endpoint)));
  }
}

function rotated(all: readonly string[], first: number): readonly string[] {
  return [...all.slice(first), ...all.slice(0, first)];
}

function checkedEndpoint(endpoint: string): string {
  const isUrl = /^https?:\/\/[^\s,]+$/i.test(endpoint) && URL.canParse(endpoint);
  if (isUrl) return endpoint.replace(/\/+$/, "");
  const advice = "An endpoint is a URL such as http://127.0.0.1:8081. Give several as a list.";
  throw new SlctError("bad_request", `${JSON.stringify(endpoint)} is no endpoint. ${advice}`);
}
