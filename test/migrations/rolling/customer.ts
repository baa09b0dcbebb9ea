/** A client of shop.ts. It checks each result, and adds the side effects that must happen to the file `expected`. */
import { deepStrictEqual, rejects } from "node:assert";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setInterval } from "node:timers/promises";
import type { Client } from "../../../sdk/client.ts";
import { receiptLength, shopOf, tickEveryMs, type Shop } from "./shop.ts";
import type { Release } from "./builds.ts";

/** Lets runs that wait go on, and checks their ends. */
type Finish = () => Promise<unknown>;

/** Brings a run to its middle. `newId` gives an ID, and notes the side effects that must happen with it. */
export type Story = (newId: (...effects: readonly string[]) => string) => Promise<Finish>;

export type Command = "startLoad" | "stopLoad" | "begin" | "finish" | "burst" | "schedule" | "unschedule";

const loadEveryMs = 400;
/** So many calls at once share requests. */
const burstSize = 24;
/** Workers store an input of this size in the journal. */
const largeLength = 6000;

export class Customer implements Record<Command, () => unknown> {
  readonly #release: Release;
  readonly #client: Client;
  readonly #dir: string;
  readonly #shop: Shop;
  readonly #open: Finish[] = [];
  readonly #kinds = [
    () => this.#order(),
    () => this.#invoice(),
    () => this.#trip(),
    () => this.#reports(),
    () => this.#pack(),
    () => this.#pack(),
  ];
  #count = 0;
  #isLoading = false;
  #load: Promise<void> | undefined;

  constructor(release: Release, client: Client, dir: string, further: readonly Story[]) {
    this.#release = release;
    this.#client = client;
    this.#dir = dir;
    this.#shop = shopOf(release, dir);
    this.#kinds.push(...further.map((story) => () => story((...effects) => this.#newId(...effects))));
  }

  /** Runs one workflow after the other, of each kind in turn. A wrong result ends the process. */
  startLoad(): void {
    const repeat = async () => {
      const kinds = this.#kinds;
      // A fixed rate leaves CPU for the processes that start meanwhile.
      const beats = setInterval(loadEveryMs);
      while (this.#isLoading)
        await Promise.all([kinds[this.#count % kinds.length]?.().then((finish) => finish()), beats.next()]);
      await beats.return?.();
    };
    this.#isLoading = true;
    this.#load = repeat();
  }

  async stopLoad(): Promise<void> {
    this.#isLoading = false;
    await this.#load;
  }

  /** Brings a run of every kind to its middle, where it waits or has failed. */
  async begin(): Promise<void> {
    this.#open.push(await this.#beginAll(this.#kinds));
  }

  /** Ends the runs that began last. */
  async finish(): Promise<void> {
    await this.#open.pop()?.();
  }

  async burst(): Promise<void> {
    const one = async () => {
      const id = this.#newId("ping", "pong");
      deepStrictEqual(await (await this.#client.start(this.#shop.ping, id)).result(), [`ping ${id}`, `pong ${id}`]);
    };
    await Promise.all(Array.from({ length: burstSize }, one));
  }

  schedule(): Promise<void> {
    const times = { every: tickEveryMs, overlap: "allow", missed: "all" } as const;
    return this.#release.schedules(this.#client).set("clock", this.#shop.tick, null, times);
  }

  unschedule(): Promise<void> {
    return this.#release.schedules(this.#client).remove("clock");
  }

  #newId(...effects: readonly string[]): string {
    const id = `${process.pid}-${++this.#count}`;
    appendFileSync(join(this.#dir, "expected"), effects.map((name) => `${name} ${id}\n`).join(""));
    return id;
  }

  async #beginAll(kinds: readonly (() => Promise<Finish>)[]): Promise<Finish> {
    const open = await Promise.all(kinds.map((begin) => begin()));
    return () => Promise.all(open.map((finish) => finish()));
  }

  async #order(): Promise<Finish> {
    const [client, id] = [this.#client, this.#newId("reserve", "ship")];
    const run = await client.start(this.#shop.order, id, { id });
    const read = async (from: number, last?: string) => {
      const words: string[] = [];
      for await (const { value } of client.subscribe<string>(run.id, "news", { from })) {
        words.push(value);
        if (value === last) break;
      }
      return words.join("");
    };
    deepStrictEqual(await read(0, "c"), "abc");
    // These two wait while a node or a worker is replaced.
    const end = Promise.all([read(1), run.result()]);
    return async () => {
      await run.tell("paid", "ada");
      deepStrictEqual(await end, ["bcde", [receiptLength, "ada", `ship ${id}`]]);
    };
  }

  async #invoice(): Promise<Finish> {
    const [client, id] = [this.#client, this.#newId("print", "refuse", "charge")];
    const run = await client.start(this.#shop.invoice, id, { id });
    await rejects(run.result(), { message: `refuse ${id}` });
    return async () => {
      writeFileSync(join(this.#dir, `account-${id}`), "");
      await run.retry();
      deepStrictEqual(await run.result(), `charge ${id}`);
    };
  }

  async #trip(): Promise<Finish> {
    const [flows, id] = [this.#release.flows(this.#client), this.#newId("flight", "hotel")];
    const run = await flows.execute(this.#shop.trip, id);
    return async () => {
      await this.#client.send(`confirm-${id}`, "yes", { wait: "2m" });
      deepStrictEqual((await flows.result(run))["hotel"]?.body.decode(), `hotel ${id}`);
    };
  }

  /** One run holds a limit, and one waits for it. The second gets its signal before it has begun. */
  async #reports(): Promise<Finish> {
    const client = this.#client;
    const job = { tenant: this.#newId("open 1", "close 1", "open 2", "close 2"), text: "x".repeat(largeLength) };
    const first = await client.start(this.#shop.report, { ...job, n: 1 });
    await first.vars({ until: "opened" });
    const runs = [await client.start(this.#shop.report, { ...job, n: 2 }), first];
    return async () => {
      for (const run of runs) await run.tell("go", null);
      for (const run of runs) deepStrictEqual(await run.result(), largeLength);
    };
  }

  async #pack(): Promise<Finish> {
    const id = this.#newId("enter", "leave");
    const run = await this.#client.start(this.#shop.pack, id, { id });
    return async () => deepStrictEqual(await run.result(), `leave ${id}`);
  }
}
