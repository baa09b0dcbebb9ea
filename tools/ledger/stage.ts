/**
 * What the people of a story share: the cluster, its workers, the bank, and a client with which they look at the runs.
 */
import type { Client } from "../../sdk/client.ts";
import type { Workflow } from "../../sdk/sdk.ts";
import { createTestCluster, type TestCluster } from "../../src/testing/testing.ts";
import { codecOf, workflowsOf } from "./program/application.ts";
import type { Build, Sdk } from "./program/types.ts";
import { Bank } from "./bank.ts";
import type { Case } from "./case.ts";
import { Fleet, type Releases } from "./fleet.ts";
import { History, type Output, type Run } from "./history.ts";
import { Observer, withPaths } from "./observer.ts";
import type { Input, Outside } from "./program/statements.ts";
import { loseResponse } from "./worker.ts";

export type Outcome<T> =
  { readonly value: T; readonly error?: never } | { readonly value?: never; readonly error: Error };

/** The part of a stage that needs no virtual time. The soak test implements it with real nodes. */
export interface Venue extends Pick<Stage, VenueField | VenueMethod> {
  readonly fleet: Pick<Fleet, "version">;
}

type VenueField = "played" | "history" | "bank" | "client" | "main" | "losesResponse";
type VenueMethod = "nextNumber" | "look" | "outcomeOf" | "letRunsContinue" | "awaitFailure";

/** The nodes remember a request for longer than this. */
const repeatedWithinMs = 300_000;
const responseSecondsMax = 90;
/** This interval is shorter than the retention time, so each run is seen after its end. */
const lookEveryHours = 96;

/** A client only starts runs, and never executes their code. */
const nowhere: Outside = {
  callBank: () => Promise.reject(new Error("a client has executed a step")),
  report: () => undefined,
};

export class Stage {
  readonly played: Case;
  readonly sdk: Sdk;
  readonly cluster: TestCluster;
  readonly history: History;
  readonly bank: Bank;
  readonly fleet: Fleet;
  readonly client: Client;
  /** The next write of the client loses its response. */
  losesResponse = false;
  readonly #observer: Observer;
  #numbers = 0;
  #lastChange: { readonly url: string; readonly init: RequestInit; readonly atMs: number } | undefined;

  constructor(played: Case, releases: Releases) {
    this.played = played;
    this.sdk = releases.today;
    this.cluster = createTestCluster({ seed: played.seed });
    this.history = new History(this.cluster.time.now);
    this.bank = new Bank(this.history);
    this.#observer = new Observer(this.history);
    this.fleet = new Fleet(releases, this);
    const fetch = (url: string, init: RequestInit) => this.#send(url, init);
    this.client = this.cluster.newClient({ ...codecOf(this.sdk, played.program), fetch, onWarning: () => undefined });
  }

  /** The newest version of the code, for a client. */
  get build(): Build {
    return {
      sdk: this.sdk,
      program: this.played.program,
      version: this.fleet.version,
      hasBug: false,
      outside: nowhere,
    };
  }

  get main(): Workflow<Input, Output> {
    return workflowsOf(this.build)[0] as Workflow<Input, Output>;
  }

  /** A request of a program without an SDK. */
  async http(method: string, path: string, body: object): Promise<void> {
    const headers = { "content-type": "application/json", "request-id": `http-${this.nextNumber()}` };
    const response = await this.#send(`http://memory${path}`, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(await response.text());
  }

  /** Sends the last accepted change again, if a proxy could still do that. No time passes between the two looks. */
  async repeat(): Promise<void> {
    const last = this.#lastChange;
    if (last === undefined || this.cluster.time.now() - last.atMs > repeatedWithinMs) return;
    await this.cluster.advance(0);
    const before = await this.look();
    await this.cluster.complete(this.cluster.fetch(last.url, last.init), { within: 0 });
    await this.cluster.advance(0);
    const request = `${last.init.method} ${new URL(last.url).pathname}`;
    this.history.add({ is: "repeated", request, before, after: await this.look() });
  }

  /** A number that no other signal, request, fork or restart has. */
  nextNumber(): number {
    return ++this.#numbers;
  }

  /** Lists the runs of the program by their paths, and reads the output of those that have completed. */
  async look(): Promise<readonly Run[]> {
    const { Runs } = await this.client.listRuns({ limit: 1000 });
    return this.#observer.record(this.client, withPaths(Runs));
  }

  /** The operator comes back later, when the runs have got further. */
  async letRunsContinue(): Promise<void> {
    await this.cluster.advance("45m");
  }

  /** Time passes until a call of the bank has failed, for at most an hour. */
  async awaitFailure(): Promise<void> {
    await this.cluster.complete(this.bank.nextFailure(), { within: "1h" }).catch(() => undefined);
  }

  /** Lets time pass, and looks at the runs in between. */
  async wait(hours: number): Promise<readonly Run[]> {
    await this.cluster.advance(Math.min(hours, lookEveryHours) * 3_600_000);
    const runs = await this.look();
    return hours > lookEveryHours ? this.wait(hours - lookEveryHours) : runs;
  }

  /** Time passes only if the call needs that. It passes by `advance`, because `complete` lets no long poll expire. */
  async outcomeOf<T>(call: Promise<T>): Promise<Outcome<T>> {
    let outcome: Outcome<T> | undefined;
    const settled = call.then(
      (value) => {
        outcome = { value };
      },
      (error: Error) => {
        outcome = { error };
      },
    );
    await this.cluster.complete(settled, { within: 0 }).catch(() => undefined);
    for (let seconds = 0; seconds < responseSecondsMax && outcome === undefined; seconds++)
      await this.cluster.advance("1s");
    return outcome ?? { error: new Error(`the call has got no response for ${responseSecondsMax} s`) };
  }

  async #send(url: string, init: RequestInit): Promise<Response> {
    const isLost = this.losesResponse && (init.method ?? "GET") !== "GET";
    if (isLost) this.losesResponse = false;
    const response = await this.cluster.fetch(url, init);
    const isChange = new Headers(init.headers).has("request-id") && !url.includes("wait=");
    if (isChange && response.ok)
      this.#lastChange = { url, init: { ...init, signal: null }, atMs: this.cluster.time.now() };
    return isLost ? loseResponse(response) : response;
  }
}

/** The element with this number. The numbers wrap around, so that each number fits each list. */
export function nth<T>(list: readonly T[], number = 0): T | undefined {
  return list[number % list.length];
}
