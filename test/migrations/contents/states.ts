/**
 * The contents of `node.tar.gz` and `backup.gz`, and functions that write them with a release.
 *
 * The names are in many scripts, and the longest have 512 bytes, which is the limit. All waits end in the year 2100.
 */
import { invariant } from "../../../protocol/frozen/invariant.ts";
import { namesOfPeople } from "../../../tools/names.ts";
import type { ProcessCluster } from "../../e2e/harness.ts";

export const farAhead = "2100-01-01T00:00:00Z";

const channels = namesOfPeople(248, 62);
/** Each state waits for a value from a channel of its own. Every other `data` is larger than 1 KiB. */
export const states = namesOfPeople(512, 128).map((name, position) => ({
  name,
  chan: channels[position] ?? `${position}`,
  data: { name, text: "é世".repeat(position % 2 === 0 ? 20 : 400) },
}));

/** A channel with values in its buffer. The last one was sent with a Request-Id. */
export const stock = {
  chan: "склад 倉庫 📦",
  values: [1, "zwei", { три: "𠮷野家" }, "四".repeat(1000), "once"],
  requestId: "Lieferung-17",
};
export const closed = { chan: "fertig ✅ 完了", value: "alles" };
/** A state that a client holds. Its `Data` is the lock. */
export const held = "held";

export const pathOf = (id: string): string => `/state/${encodeURIComponent(id)}`;
export const channelOf = (chan: string): string => `/channel/${encodeURIComponent(chan)}`;

/** Creates the states of one half. */
export async function writeStates(cluster: ProcessCluster, half: 0 | 1): Promise<void> {
  const middle = Math.floor(states.length / 2);
  const some = half === 0 ? states.slice(0, middle) : states.slice(middle);
  await Promise.all(
    some.map(({ name, chan, data }) => {
      const Selects = [
        { ID: "answer", Cases: [{ Op: "recv", Chan: chan }] },
        { ID: "late", Cases: [{ Op: "time", At: farAhead }] },
      ];
      return write(cluster, "PUT", pathOf(name), { Data: data, Selects });
    }),
  );
}

/** Fills one channel, closes the other, and takes the state that is held. */
export async function writeOthers(cluster: ProcessCluster): Promise<void> {
  await write(cluster, "PUT", channelOf(stock.chan), { Buffer: 10 });
  for (const [position, Data] of stock.values.entries()) {
    const isLast = position === stock.values.length - 1;
    const requestId = isLast ? stock.requestId : `${stock.requestId}-${position}`;
    await write(cluster, "POST", `${channelOf(stock.chan)}/send`, { Data }, { "request-id": requestId });
  }
  await write(cluster, "POST", `${channelOf(closed.chan)}/close`, { Value: closed.value });
  await write(cluster, "PUT", pathOf(held), { Selects: [{ ID: "1", Cases: [{ Op: "default" }] }] });
  const { body } = await cluster.call<{ Lock: string }[]>(`/state/poll?prefix=${held}&lease=3600`);
  const Lock = body[0]?.Lock;
  await write(cluster, "PATCH", pathOf(held), { Lock, Data: Lock, Hold: true });
}

/** The prefix of the states and channels with records of cluster version 3. */
export const limited = "limited/";

/** One state holds the only slot of a key, and most of a rate. Others wait for each of them, and for its end. */
export async function writeLimits(cluster: ProcessCluster): Promise<void> {
  const put = (name: string, body: object) => write(cluster, "PUT", pathOf(limited + name), body);
  const take = (...Needs: object[]) => [
    { ID: "go", Cases: [{ Op: "take", Needs, Evict: { Chan: `${limited}evict` } }] },
  ];
  const [slot, rate] = [
    { Limit: `${limited}slots`, Key: "ключ" },
    { Limit: `${limited}rate`, Weight: 2 },
  ];
  await put("slots", { Limit: { Count: 5, Keys: { ключ: { Count: 1 } } } });
  await put("rate", { Limit: { Count: 3, Period: "10000d" } });
  await put("holder", { Selects: take(slot, rate), AtEnd: [{ Chan: `${limited}end`, Value: "over" }] });
  await put("second", { Selects: take(slot) });
  await put("first", { Selects: take(slot), Priority: 1 });
  await put("late", { Selects: take({ ...slot, Key: "other" }, rate) });
  await put("paused", { Selects: [{ ID: "end", Cases: [{ Op: "recv", Chan: `${limited}end` }] }], ResumeOn: "end" });
  await write(cluster, "PUT", `${pathOf(`${limited}paused`)}/pause`, {});
}

export async function spendRate(cluster: ProcessCluster): Promise<void> {
  const Add = [{ ID: "late", Cases: [{ Op: "time", At: farAhead }] }];
  await write(cluster, "PATCH", pathOf(`${limited}holder`), { Force: true, Spend: ["go"], Add });
}

async function write(
  cluster: ProcessCluster,
  method: string,
  path: string,
  body: object,
  headers: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { status, body: response } = await cluster.call(path, { method, body, headers });
  invariant(status === 200 || status === 201, `${method} ${path}: ${status} ${JSON.stringify(response)}`);
}
