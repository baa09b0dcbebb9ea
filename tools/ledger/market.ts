/**
 * The channels of a case from outside: the clients that use them, and what the API shows of their lines and values.
 */
import { buffers, channelNames, type ChannelName, type Deed, type Side } from "./case.ts";
import type { Change, Holding, Run, Waiter } from "./history.ts";
import { valueOf } from "./program/paths.ts";
import type { Stage } from "./stage.ts";

/** With these errors, a client learns that its send or its receive has had no effect. */
const refusalCodes = ["not_ready", "closed"];

export class Market {
  readonly #stage: Stage;
  /** The last entry of the log that has changed a run, as far as a look has seen. */
  #seenIndex = 0;

  private constructor(stage: Stage) {
    this.#stage = stage;
  }

  static async open(stage: Stage): Promise<Market> {
    for (const chan of channelNames) if (buffers[chan] > 0) await stage.client.makeChannel(chan, buffers[chan]);
    return new Market(stage);
  }

  /** The story continues while a patient client waits. */
  trade({ op, chan, isPatient }: Extract<Deed, { do: "trade" }>): void {
    const trading = op === "send" ? this.#send(chan, isPatient) : this.#receive(chan, isPatient);
    trading.catch((error: unknown) => this.#stage.history.add({ is: "escaped", error }));
  }

  async close(chan: ChannelName): Promise<void> {
    await this.#stage.client.closeChannel(chan).catch(ignoreRefusal);
    this.#stage.history.note(`${chan} is closed`);
  }

  /** Call this only when nothing more happens without time. */
  async look(): Promise<readonly Run[]> {
    const runs = await this.#stage.look();
    const waiters = (await Promise.all(channelNames.map((chan) => this.#waitersAt(chan)))).flat();
    const changes = (await Promise.all(runs.map((run) => this.#newChangesOf(run)))).flat();
    changes.sort((one, other) => one.Index - other.Index);
    this.#seenIndex = changes.at(-1)?.Index ?? this.#seenIndex;
    return this.#stage.history.add({ is: "lines", runs, waiters, changes }).runs;
  }

  /** Receives all values that are left in the channels, and reads those that the runs hold. */
  async drain(): Promise<void> {
    const runs = await this.look();
    for (const chan of channelNames) {
      let hasMore = true;
      while (hasMore) hasMore = await this.#receive(chan);
    }
    const holdings = (await Promise.all(runs.map((run) => this.#holdingsOf(run)))).flat();
    this.#stage.history.add({ is: "drained", holdings });
  }

  async #send(chan: ChannelName, isPatient?: boolean): Promise<void> {
    const { client, history } = this.#stage;
    const value = valueOf(`client${this.#stage.nextNumber()}`, chan);
    history.add({ is: "posted", chan, value });
    const isSent = await client.send(chan, value, waitOf(isPatient)).then(() => true, ignoreRefusal);
    history.add(isSent ? { is: "traded", op: "send", chan, value } : { is: "declined", value });
  }

  async #receive(chan: ChannelName, isPatient?: boolean): Promise<boolean> {
    const { client, history } = this.#stage;
    const got = await client.recv<string>(chan, waitOf(isPatient)).catch(ignoreRefusal);
    if (got?.ok) history.add({ is: "traded", op: "recv", chan, value: got.value });
    return got?.ok === true;
  }

  async #waitersAt(chan: Side["chan"]): Promise<Waiter[]> {
    const { Waiters } = await this.#stage.client.listWaiters(chan);
    return Waiters.flatMap(({ Op, Who }) => (Who.ID === undefined ? [] : { op: Op, chan, run: Who.ID }));
  }

  async #newChangesOf({ ID }: Run): Promise<Change[]> {
    const { Changes } = await this.#stage.client.getHistory(ID);
    const changes = Changes.filter(({ Index }) => Index > this.#seenIndex);
    return changes.reverse().map((change) => ({ ...change, run: ID }));
  }

  async #holdingsOf(run: Run): Promise<Holding[]> {
    const { client } = this.#stage;
    const { Records } = await client.getTimeline(run.ID, { items: true });
    const { Unread = {} } = await client.run(run.ID).get();
    return Records.flatMap(({ Output: value, Status }) => {
      const chan = channelNames.find((one) => typeof value === "string" && value.endsWith(`:${one}`));
      if (chan === undefined) return [];
      return { run, value: value as string, isListed: Status === "unread" && Unread[chan] !== undefined };
    });
  }
}

function waitOf(isPatient: boolean | undefined) {
  return isPatient ? { wait: "30s" } : {};
}

function ignoreRefusal(error: unknown): undefined {
  if (refusalCodes.includes((error as { code?: string }).code ?? "")) return undefined;
  throw error;
}
