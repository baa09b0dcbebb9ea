/** The workloads of slct. They check the content of every response, not only its status. */
import { callbacks } from "./callbacks.ts";
import type { Connection } from "./connection.ts";
import { percentile } from "./statistics.ts";
import { expectResponse, freshPrefix, contains, textOf, type Workload } from "./workload.ts";

export type SlctWorkload = Workload<Connection>;

/** All workloads that run on any number of connections. */
export function workloads(connections: number): SlctWorkload[] {
  return [
    create("create 10 KB", 10 * 1024, connections),
    create("create 256 B", 256, connections),
    createMany(connections),
    rendezvous(connections),
    steps(connections),
    callbacks(connections),
    timers(connections),
    reads("linearizable GET 10 KB", 10 * 1024, connections),
    reads("linearizable GET 256 B", 256, connections),
    mixed(connections),
  ];
}

export function create(name: string, bytes: number, workers: number): SlctWorkload {
  const data = textOf(bytes);
  const prefix = freshPrefix("create");
  return {
    name,
    workers,
    independent: true,
    step: async (connection, worker, round) => {
      const id = `${prefix}-${worker}-${round}`;
      const response = await connection.request("PUT", `/state/${id}`, waitingState(id, data));
      expectResponse(response.status === 201 && response.body.includes('"Status":"waiting"'), name, response.body);
      expectResponse(response.body.includes(`"ID":"${id}"`), name, response.body);
      return 1;
    },
  };
}

export const batchSize = 100;

/** The same creates of 256 bytes, many in each request. */
export function createMany(workers: number): SlctWorkload {
  const name = `batch of ${batchSize}`;
  const data = textOf(256);
  const prefix = freshPrefix("batch");
  return {
    name,
    workers,
    step: async (connection, worker, round) => {
      const ids = Array.from({ length: batchSize }, (_, n) => `${prefix}-${worker}-${round}-${n}`);
      const requests = ids.map((id) => `{"Method":"PUT","Path":"/state/${id}","Body":${waitingState(id, data)}}`);
      const { body } = await connection.request(
        "POST",
        "/batch",
        `{"ShareIndex":true,"Requests":[${requests.join()}]}`,
      );
      const { Answers = [] } = JSON.parse(body.toString()) as { Answers?: { Status: number; Body: { ID: string } }[] };
      // With many connections, a node has more commands open than it takes.
      const isRight = (id: string, n: number) => Answers[n]?.Body.ID === id || Answers[n]?.Status === 503;
      expectResponse(ids.every(isRight), name, body);
      return Answers.filter(({ Status }) => Status === 201).length;
    },
  };
}

function waitingState(id: string, data: string): string {
  return `{"Data":"${data}","Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"${id}"}]}]}`;
}

/** Workers 2n and 2n+1 share a channel: one sends, the other receives. */
export function rendezvous(connections: number): SlctWorkload {
  const data = textOf(256);
  const prefix = freshPrefix("pair");
  return {
    name: "rendezvous 256 B",
    workers: Math.max(2, connections),
    step: async (connection, worker, round) => {
      const chan = `${prefix}-${worker >> 1}`;
      const value = `{"n":${round},"text":"${data}"}`;
      if (worker % 2 === 0) {
        const sent = await connection.request("POST", `/channel/${chan}/send?wait=30`, `{"Data":${value}}`);
        expectResponse(sent.status === 200 && sent.body.includes('"Ok":true'), "send", sent.body);
        return 1;
      }
      const received = await connection.request("POST", `/channel/${chan}/recv?wait=30`);
      expectResponse(received.status === 200 && received.body.includes(`"Data":${value}`), "recv", received.body);
      return 0;
    },
  };
}

/** Each worker polls for its own process and commits it with a default select, which makes it pending again. */
export function steps(connections: number): SlctWorkload {
  const data = textOf(10 * 1024);
  const again = `"Data":"${data}","Selects":[{"ID":"1","Cases":[{"Op":4}]}]`;
  const prefix = freshPrefix("step");
  return {
    name: "process step by poll 10 KB",
    workers: connections,
    step: async (connection, worker, round) => {
      const id = `${prefix}-${worker}.`;
      if (round === 0) {
        const created = await connection.request("PUT", `/state/${id}`, `{${again}}`);
        expectResponse(created.status === 201, "create", created.body);
      }
      const polled = await connection.request("GET", `/state/poll?prefix=${id}&wait=30`);
      const lock = lockIn(polled.body);
      expectResponse(lock !== undefined && polled.body.includes(`"ID":"${id}"`), "poll", polled.body);
      const put = await connection.request("PUT", `/state/${id}`, `{"Lock":"${lock}",${again}}`);
      expectResponse(put.status === 200 && put.body.includes('"Status":"pending"'), "commit", put.body);
      return 1;
    },
  };
}

/**
 * Creates states with a timer of 100 ms. One worker in eight polls for those that fired, and the latency is that of its
 * polls. `firedLateP99Ms` is by log time, `knownLateP99Ms` by the wall clock of this process.
 */
export function timers(connections: number): SlctWorkload {
  const workers = Math.max(2, connections);
  const collectors = Math.max(1, workers >> 3);
  const firedMs: number[] = [];
  const knownMs: number[] = [];
  const prefix = `${freshPrefix("timer")}-`;
  const body = '{"Selects":[{"ID":"1","Cases":[{"Op":3,"After":100}]}]}';
  return {
    name: "timers 100 ms",
    workers,
    step: async (connection, worker, round) => {
      if (worker >= collectors) {
        const made = await connection.request("PUT", `/state/${prefix}${worker}-${round}`, body);
        expectResponse(made.status === 201 && made.body.includes('"Status":"waiting"'), "timer", made.body);
        return 0;
      }
      const fired = await connection.request("GET", `/state/poll?prefix=${prefix}&wait=1&max=100&lease=3600`);
      const states = JSON.parse(fired.body.toString()) as FiredState[];
      const nowMs = Date.now();
      for (const { Selects, Results } of states) {
        const dueMs = Selects[0]?.Cases[0]?.At ?? Infinity;
        const lateMs = (Results[0]?.At ?? 0) - dueMs;
        expectResponse(lateMs >= 0, "timer (early)", lateMs);
        firedMs.push(lateMs);
        knownMs.push(nowMs - dueMs);
      }
      return states.length;
    },
    figures: () => ({ firedLateP99Ms: percentile(firedMs, 0.99), knownLateP99Ms: percentile(knownMs, 0.99) }),
  };
}

interface FiredState {
  readonly Selects: readonly { readonly Cases: readonly { readonly At: number }[] }[];
  readonly Results: readonly { readonly At: number }[];
}

export function reads(name: string, bytes: number, connections: number): SlctWorkload {
  const id = freshPrefix("read");
  const data = textOf(bytes);
  const wanted = Buffer.from(`"Data":"${data}"`);
  return {
    name,
    workers: connections,
    readsOnly: true,
    independent: true,
    setup: async (connection) => {
      const body = `{"Data":"${data}","Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"${id}"}]}]}`;
      const made = await connection.request("PUT", `/state/${id}`, body);
      expectResponse(made.status === 201, "create", made.body);
    },
    step: async (connection) => {
      const got = await connection.request("GET", `/state/${id}`);
      expectResponse(got.status === 200 && contains(got.body, wanted), "get", got.body);
      return 1;
    },
  };
}

/** Four operations for each process: create, read, poll and finish it. */
export function mixed(connections: number): SlctWorkload {
  const data = textOf(1024);
  const prefix = freshPrefix("mixed");
  return {
    name: "mixed 1 KB",
    workers: connections,
    independent: true,
    step: async (connection, worker, round) => {
      const id = `${prefix}-${worker}-${round}.`;
      const body = `{"Data":"${data}","Selects":[{"ID":"1","Cases":[{"Op":4}]}]}`;
      const made = await connection.request("PUT", `/state/${id}`, body);
      expectResponse(made.status === 201 && made.body.includes('"Status":"pending"'), "create", made.body);
      const got = await connection.request("GET", `/state/${id}`);
      expectResponse(got.status === 200 && got.body.includes('"Status":"pending"'), "get", got.body);
      const polled = await connection.request("GET", `/state/poll?prefix=${id}&wait=30`);
      const lock = lockIn(polled.body);
      expectResponse(lock !== undefined && polled.body.includes(data), "poll", polled.body);
      const put = await connection.request("PUT", `/state/${id}`, `{"Lock":"${lock}","Data":"end"}`);
      expectResponse(put.status === 200 && put.body.includes('"Status":"done"'), "commit", put.body);
      return 4;
    },
  };
}

export function lockIn(body: Buffer): string | undefined {
  return /"Lock":"([^"]+)"/.exec(body.toString("latin1"))?.[1];
}
