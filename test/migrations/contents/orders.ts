/**
 * The contents of `cluster.tar.gz`: runs that wait, runs that a worker holds, runs at a limit, and callbacks.
 * The workflows run with the SDK of every release.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import type * as sdk from "../../../sdk/sdk.ts";
import { waitFor } from "../../e2e/harness.ts";

/** The contents of `cluster.json` beside the archive. */
export interface Recorded {
  /** The nodes, from the shortest log to the longest. The last one was the leader, and has entries that no other has. */
  readonly nodes: readonly [string, string, string];
  /** The hash of the records at the last entry that the release has applied. */
  readonly records: { readonly index: number; readonly hash: string };
  /** The steps that had finished, as `NAME KEY`. */
  readonly finished: readonly string[];
}

/** The recorder starts the runs of one round before each fault. */
export const rounds = ["a", "b", "c"] as const;
export const counts = [1, 2, 3, 4, 5];
/** The worker of the release never finishes this step of a run of `count`. */
export const lastBegun = 4;
/** The first run of a round holds the limit of its key, and the others wait for it. */
export const packs = [1, 2, 3];
/** Workers from 0.3.0 on move a result of this size out of the data of a run. */
export const receiptLength = 3000;

/** @param onStep executes each step, whose name it gets as `NAME KEY` */
export function ordersOf(
  { workflow, Failure }: Pick<typeof sdk, "workflow" | "Failure">,
  onStep: (step: string) => unknown,
) {
  const version = 1;
  const work = (name: string, key: string) => async () => {
    await onStep(`${name} ${key}`);
    return `${name} ${key}`;
  };

  const order = workflow("order", { version }, async (p, key: string) => {
    const receipt = await p.step("reserve", async () => (await work("reserve", key)()).padEnd(receiptLength));
    const payer = await p.recv<string>(`paid-${key}`);
    return [receipt.length, payer, await p.step("ship", work("ship", key))];
  });

  const trip = workflow("trip", { version }, async (p, key: string) => {
    await p.step("book", work("book", key));
    return p.call(order, `trip-${key}`);
  });

  const reminder = workflow("reminder", { version }, async (p, key: string) => {
    await p.step("note", work("note", key));
    await p.sleep("1h");
    return p.step("remind", work("remind", key));
  });

  const count = workflow("count", { version }, async (p, key: string) => {
    const results: string[] = [];
    for (const n of counts) results.push(await p.step(`count-${n}`, work(`count-${n}`, key)));
    return results;
  });

  const concurrency = { key: (key: string) => key.slice(0, 1), limit: 1 };
  const pack = workflow("pack", { version, concurrency, rate: "100/s" }, async (p, key: string) => {
    await p.step("enter", work("enter", key));
    await p.recv(`packed-${key}`);
    return p.step("leave", work("leave", key));
  });

  const booking = workflow("booking", { version }, async (p, key: string) => {
    await p.step("debit", work("debit", key));
    p.defer(() => p.step("refund", () => Promise.reject(new Failure("the account is locked"))));
    await p.recv(`never-${key}`);
  });

  return { order, trip, reminder, count, pack, booking };
}

/** The stored states name this port. No test gets it as a free one, because those are above 10,080. */
const receiverPort = 9471;
export const receiverUrl = `http://127.0.0.1:${receiverPort}/`;

/**
 * Receives callbacks, and ends each state with the value that it has got. It waits while another test has the port.
 * @param onCall the response waits for it
 * @returns a function that closes the receiver
 */
export async function openReceiver(onCall: (id: string) => unknown): Promise<() => void> {
  const server = createServer((request, response) => {
    const respond = async () => {
      const { ID, Results } = (await json(request)) as { ID: string; Results: { Data: unknown }[] };
      await onCall(ID);
      response.setHeader("content-type", "application/json");
      response.end(JSON.stringify({ Data: Results[0]?.Data, Selects: [] }));
    };
    respond().catch(() => response.destroy());
  });
  const listen = () =>
    once(server.listen(receiverPort, "127.0.0.1"), "listening").then(
      () => true,
      () => false,
    );
  await waitFor(`port ${receiverPort}`, listen, 120_000);
  return () => server.close().closeAllConnections();
}
