/**
 * One HTTP request that stands for several, in either form: `POST /batch` or `POST /batch/lines`.
 *
 * A request in a batch is called a member. Every member is safe to repeat, so a member that the batch cannot serve is
 * simply sent again, alone.
 */
import { Cutoff } from "./cutoff.js";
import { isOk, type HttpResponse, type Exchange, type Head, type Sent } from "./exchange.js";

export interface Member {
  /** The JSON of this request in the body of the batch. */
  readonly item: string;
  readonly waits: boolean;
  readonly cutoff: Cutoff;
  /** If this is called without a response, the request has to be sent alone. */
  readonly resolve: (response?: HttpResponse) => void;
  readonly reject: (error: unknown) => void;
}

interface Outcome {
  readonly Status: number;
  readonly Index: number;
  readonly Warning?: string | null | undefined;
}

/** `Body` is the last field of a line, so its text can be cut out without parsing it. */
const bodyMark = ',"Body":';

export class Batch {
  /** The members that have no response yet, by their position. */
  readonly #open: Map<number, Member>;
  readonly #cutoff = new Cutoff();
  /** A member was cut off before its response came. */
  #isDeserted = false;
  #partialLine = "";

  constructor(members: readonly Member[]) {
    this.#open = new Map(members.entries());
    for (const [position, { cutoff }] of this.#open) cutoff.onCut = () => this.#leave(position);
  }

  /**
   * Settles all members, and never rejects.
   *
   * @returns the status of the batch itself, if it has one
   */
  async send(exchange: Exchange, url: string, headers: Sent["headers"], inLines: boolean): Promise<number | undefined> {
    const body = `{"Requests":[${Array.from(this.#open.values(), ({ item }) => item).join()}]}`;
    const onLines = inLines ? (text: string, head: Head) => this.#readLines(text, head) : undefined;
    try {
      const response = await exchange(url, { method: "POST", headers, body, cutoff: this.#cutoff, onLines });
      if (isOk(response) && inLines) this.#readLines(response.text, response);
      else if (isOk(response)) this.#readWhole(response);
      // The members that are left are sent alone. For example, one bad body makes the node refuse a whole batch.
      this.#dismiss();
      return response.status;
    } catch (error) {
      for (const { reject } of this.#open.values()) reject(error);
      this.#cutoff.cut(error);
      return undefined;
    }
  }

  #readWhole(whole: HttpResponse): void {
    const { Answers } = JSON.parse(whole.text) as { Answers: readonly (Outcome & { Body: unknown })[] };
    for (const [position, { Status, Index, Body }] of Answers.entries()) {
      const Warning = position === 0 ? whole.headers.get("slct-warning") : undefined;
      this.#take(position)?.resolve(responseIn(whole, { Status, Index, Warning }, JSON.stringify(Body)));
    }
  }

  #readLines(text: string, head: Head): void {
    const lines = text.split("\n");
    lines[0] = this.#partialLine + lines[0];
    this.#partialLine = lines.pop() ?? "";
    for (const line of lines) {
      if (line === "") continue;
      const at = line.indexOf(bodyMark);
      const outcome = JSON.parse(at < 0 ? line : `${line.slice(0, at)}}`) as Outcome & { Request: number };
      const response = at < 0 ? undefined : responseIn(head, outcome, line.slice(at + bodyMark.length, -1));
      this.#take(outcome.Request)?.resolve(response);
    }
    if (this.#isDeserted) this.#withdrawSoon();
  }

  #take(position: number): Member | undefined {
    const member = this.#open.get(position);
    this.#open.delete(position);
    return member;
  }

  #leave(position: number): void {
    const member = this.#take(position);
    if (member === undefined) return;
    member.reject(member.cutoff.reason);
    this.#isDeserted = true;
    this.#withdrawSoon();
  }

  /**
   * Only the end of the connection withdraws a wait at the node. So this ends the connection, as soon as the members
   * that do not wait have their responses.
   */
  #withdrawSoon(): void {
    void Promise.resolve().then(() => {
      for (const { waits } of this.#open.values()) if (!waits) return;
      this.#dismiss();
      this.#cutoff.cut();
    });
  }

  #dismiss(): void {
    for (const { resolve } of this.#open.values()) resolve();
    this.#open.clear();
  }
}

/** The response that the request would have got alone. */
function responseIn(whole: Head, { Status: status, Index, Warning }: Outcome, text: string): HttpResponse {
  const get = (name: string) => {
    switch (name) {
      case "slct-index":
        return String(Index);
      case "slct-warning":
        return Warning;
      case "content-type":
        return status < 400 ? "application/json" : "application/problem+json";
      case "retry-after":
        return status === 429 || status === 503 ? "1" : undefined;
      default:
        return whole.headers.get(name);
    }
  };
  return { status, headers: { get }, text };
}
