/** Ways to fill the service with many items. Each has an operation whose cost must not depend on their number. */
import type { Connection } from "../load/connection.ts";
import { expectResponse, textOf, type Workload } from "../load/workload.ts";
import { lockIn } from "../load/workloads.ts";

export interface Scenario {
  readonly name: string;
  /** The size with which all others are compared. */
  readonly smallest: number;
  /** Larger sizes are not measured. */
  readonly largest: number;
  /** Body of a PUT that creates the items from `from` up to, but not including, `to`. */
  readonly batch: (from: number, to: number) => string;
  readonly probe: (connection: Connection, size: number) => Promise<void>;
}

const wait = "wait=30";

function spawn(from: number, to: number, state: (n: number) => string): string {
  return `{"Spawn":[${Array.from({ length: to - from }, (_, n) => state(from + n)).join(",")}]}`;
}

function anyOf(size: number): number {
  return Math.floor(Math.random() * size);
}

async function send(connection: Connection, chan: string): Promise<void> {
  const sent = await connection.request("POST", `/channel/${chan}/send?${wait}`, '{"Data":1}');
  expectResponse(sent.status === 200 && sent.body.includes('"Ok":true'), `send to ${chan}`, sent.body);
}

/** Takes the oldest pending state below `prefix` and commits it with `rest`. */
async function pollAndCommit(connection: Connection, prefix: string, rest: (id: string) => string): Promise<void> {
  const polled = await connection.request("GET", `/state/poll?prefix=${prefix}&${wait}&lease=60`);
  const [lock, id] = [lockIn(polled.body), /"ID":"([^"]+)"/.exec(polled.body.toString("latin1"))?.[1]];
  expectResponse(lock !== undefined && id?.startsWith(prefix) === true, "poll", polled.body);
  const put = await connection.request("PUT", `/state/${id}`, `{"Lock":"${lock}",${rest(id ?? "")}}`);
  expectResponse(put.status === 200 && put.body.includes(`"ID":"${id}"`), "commit", put.body);
}

const receive = (chan: string) => `"Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"${chan}"}]}]`;
const atOnce = `"Data":"${textOf(256)}","Selects":[{"ID":"1","Cases":[{"Op":4}]}]`;

export const scenarios: readonly Scenario[] = [
  {
    name: "parked selects",
    smallest: 10_000,
    largest: 10_000_000,
    batch: (from, to) => spawn(from, to, (n) => `{"ID":"parked-${n}.",${receive(`chan-${n}`)}}`),
    // The probe wakes one state, polls it and lets it wait again.
    probe: async (connection, size) => {
      const n = anyOf(size);
      await send(connection, `chan-${n}`);
      await pollAndCommit(connection, `parked-${n}.`, () => receive(`chan-${n}`));
    },
  },
  {
    name: "pending states",
    smallest: 100,
    largest: 1_000_000,
    batch: (from, to) => spawn(from, to, (n) => `{"ID":"backlog-${n}",${atOnce}}`),
    probe: (connection) => pollAndCommit(connection, "backlog-", () => atOnce),
  },
  {
    name: "channels",
    smallest: 1000,
    largest: 100_000,
    batch: (from, to) => {
      const made = Array.from({ length: to - from }, (_, n) => `{"Chan":"chan-${from + n}","Buffer":1}`);
      return `{"Make":[${made.join(",")}]}`;
    },
    probe: async (connection, size) => {
      const chan = `chan-${anyOf(size)}`;
      await send(connection, chan);
      const received = await connection.request("POST", `/channel/${chan}/recv?${wait}`);
      expectResponse(received.status === 200 && received.body.includes('"Data":1'), "recv", received.body);
    },
  },
  {
    name: "waiters of one channel",
    smallest: 100,
    largest: 1_000_000,
    batch: (from, to) => spawn(from, to, (n) => `{"ID":"waiter-${n}",${receive("hot")}}`),
    probe: async (connection) => {
      await send(connection, "hot");
      await pollAndCommit(connection, "waiter-", () => receive("hot"));
    },
  },
];

/** Sizes from the smallest one, by factors of ten, up to `wanted` or the largest one. */
export function sizesOf({ smallest, largest }: Pick<Scenario, "smallest" | "largest">, wanted: number): number[] {
  const last = Math.min(wanted, largest);
  const sizes: number[] = [];
  for (let size = smallest; size < last; size *= 10) sizes.push(size);
  return [...sizes, last];
}

export function probeOf({ name, probe }: Scenario, size: number, workers: number): Workload<Connection> {
  return {
    name,
    workers,
    independent: true,
    step: async (connection) => {
      await probe(connection, size);
      return 1;
    },
  };
}
