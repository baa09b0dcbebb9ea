/** The workloads of the meter. Each is a fixed amount of work, whose results it checks. */
import { deepStrictEqual } from "node:assert";
import type { Client } from "slct/client";
import type { DefinitionRef } from "../../sdk/values/reference.ts";
import { cart, order, parent, signalled, steps } from "./workflows.ts";

export interface Target {
  readonly client: Client;
  readonly api: string;
}

export interface Workload {
  /** All figures are for one such unit. */
  readonly unit: "run" | "step" | "child" | "state";
  readonly unitsPerRun: number;
  readonly runs: number;
  readonly atATime: number;
  readonly run: (target: Target) => Promise<void>;
}

export const workloads = {
  run: { unit: "run", unitsPerRun: 1, runs: 2000, atATime: 64, run: gives(steps, { x: 1, n: 1 }, 2) },
  steps: { unit: "step", unitsPerRun: 10, runs: 500, atATime: 64, run: gives(steps, { x: 1, n: 10 }, 11) },
  alone: { unit: "step", unitsPerRun: 500, runs: 2, atATime: 1, run: gives(steps, { x: 1, n: 500 }, 501) },
  order: { unit: "run", unitsPerRun: 1, runs: 1000, atATime: 500, run: gives(order, cart, cart.id) },
  signal: { unit: "run", unitsPerRun: 1, runs: 1000, atATime: 64, run: signal },
  children: { unit: "child", unitsPerRun: 100, runs: 10, atATime: 1, run: gives(parent, 100, 100) },
  state: { unit: "state", unitsPerRun: 1, runs: 1000, atATime: 32, run: state },
} as const satisfies Record<string, Workload>;

export type WorkloadName = keyof typeof workloads;

export async function play({ runs, atATime, run }: Workload, target: Target): Promise<void> {
  let left = runs;
  const loop = async () => {
    while (left-- > 0) await run(target);
  };
  await Promise.all(Array.from({ length: atATime }, loop));
}

let sequence = 0;

function gives<I, O>(workflow: DefinitionRef<I, O>, input: I, expected: O): Workload["run"] {
  return async ({ client }) => {
    const run = await client.start(workflow, input, { id: `r${++sequence}` });
    deepStrictEqual(await run.result(), expected);
  };
}

async function signal({ client }: Target): Promise<void> {
  const run = await client.start(signalled, 1, { id: `r${++sequence}` });
  await run.tell("go", 2);
  deepStrictEqual(await run.result(), 3);
}

const tenKb = {
  items: Array.from({ length: 125 }, (_, id) => ({
    id,
    sku: `sku-${id * 7919}`,
    note: "leave it at the door, and ring twice",
  })),
};

/** The loop of the protocol over plain HTTP: it creates a state of 10 kB, polls it, and puts it back. */
async function state({ api }: Target): Promise<void> {
  const ask = async (method: string, path: string, body?: object): Promise<unknown> => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(api + path, { method, headers, body: body ? JSON.stringify(body) : null });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return response.json();
  };
  const id = `s${++sequence}-`;
  await ask("PUT", `/state/${id}`, { Data: tenKb, Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] });
  const [delivered] = (await ask("GET", `/state/poll?prefix=${id}&wait=30`)) as [{ Data: unknown }];
  deepStrictEqual(delivered.Data, tenKb);
  await ask("PUT", `/state/${id}`, { ...delivered, Selects: [] });
}
