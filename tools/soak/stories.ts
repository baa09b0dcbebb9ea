/**
 * What the users and the operator of the soak test do. Each story checks its results, and says which side effects it expects.
 */
import { deepStrictEqual as same, rejects } from "node:assert";
import { rmSync, writeFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { readUIMessageStream, simulateReadableStream, type UIMessage, type UIMessageChunk } from "ai";
import { supersedes, type Client, type Published } from "../../sdk/client.js";
import type { Random } from "../random.js";
import { answers } from "./agent.js";
import { endStep, type Expected } from "./checks.js";
import { addEffect } from "./effects.js";
import { strikeFile, type Workflows } from "./workflows.js";

export interface World extends Workflows {
  readonly client: Client;
  readonly dir: string;
  readonly random: Random;
  readonly expected: Map<string, Expected>;
  /** What the approved orders have added to the till. */
  revenue: number;
}

type Story = (world: World, n: number) => Promise<unknown>;

const atMostOnce = ["charge", "pay"];
const beforeApproval = ["reserve", "pack", "tax"];

/** Waits for the result. No step of the run may begin after that. */
async function finish({ client, dir, expected }: World, run: string, steps: readonly string[]): Promise<unknown> {
  expected.set(run, { steps, optional: atMostOnce, atMostOnce });
  return client.result(run).finally(() => addEffect(dir, { run, step: endStep, key: run }));
}

async function startOrder({ client, order, random }: World, amount: number): Promise<string> {
  const { id } = await client.start(order, { run: `order/${amount}`, amount }, { id: `${amount}` });
  // What follows meets the run at any of its steps, or at its wait.
  await pause(random.below(1500));
  return id;
}

async function sell(world: World, n: number, meanwhile?: (id: string) => Promise<void>): Promise<void> {
  const id = await startOrder(world, n);
  await world.client.tell(id, "approve", "finance");
  world.revenue += n;
  await meanwhile?.(id);
  same(await finish(world, id, [...beforeApproval, "charge", "ship"]), `${2 * n}, approved by finance`);
}

async function chat(world: World, n: number): Promise<void> {
  const { client } = world;
  // The prompt is too large to be sent with each step.
  const { id } = await client.start("agent", "Please refund. ".repeat(400), { id: `${n}` });
  const chunks: UIMessageChunk[] = [];
  for await (const { value } of client.subscribe<UIMessageChunk>(id, "ui")) {
    chunks.push(value);
    if (value.type === "tool-approval-request")
      await client.tell(id, `approve-${value.toolCallId}`, true, { requestId: value.toolCallId });
  }
  let message: UIMessage | undefined;
  for await (message of readUIMessageStream({ stream: simulateReadableStream({ chunks }) }));
  same(
    message?.parts.flatMap((part) => (part.type === "text" ? part.text : [])),
    Object.values(answers),
  );
  same(await finish(world, id, ["ask", "refund", "answer"]), answers.answer);
}

/** Starts a run of the Python workflow, which calls a TypeScript one. */
async function startClaim({ client, expected }: World, n: number): Promise<string> {
  const { id } = await client.start("claim", n, { id: `${n}` });
  for (let page = 0; page < 4; page++) expected.set(`${id}/${page}`, { steps: ["scan"] });
  return id;
}

async function payClaim(world: World, n: number): Promise<void> {
  const { client, random } = world;
  const id = await startClaim(world, n);
  for (const team of ["sales", "finance"]) await pause(random.below(1000)).then(() => client.tell(id, "approve", team));
  same(await finish(world, id, ["file", "pack", "pay", "write"]), `${n}, approved by sales and finance`);
  let letter: Published<string>[] = [];
  for await (const word of client.subscribe<string>(id, "letter"))
    letter = [...letter.filter((earlier) => !supersedes(word, earlier)), word];
  same(letter.map(({ value }) => value).join(" "), "Your claim is paid");
}

const atOnce = (count: number, one: (n: number) => Promise<unknown>) => Promise.all([...Array(count).keys()].map(one));

export const stories: Readonly<Record<string, Story>> = {
  order: sell,
  agent: chat,
  python: payClaim,

  async "cancel in Python"(world, n) {
    const id = await startClaim(world, n);
    await world.client.vars(id, { until: (vars) => vars["isScanned"] });
    await world.client.cancel(id);
    await rejects(finish(world, id, ["file", "pack", "withdraw"]), { code: "cancelled" });
  },

  async retry(world, n) {
    const strike = strikeFile(world.dir, `order/${n}`);
    writeFileSync(strike, "");
    await sell(world, n, async (id) => {
      await rejects(world.client.result(id), { code: "strike" });
      rmSync(strike);
      same(await world.client.retry(id), true);
    });
  },

  async fork(world, n) {
    await sell(world, n);
    await world.client.fork(`order/${n}`, { from: "ship", id: `${n}b` });
    same(await finish(world, `order/${n}b`, ["ship"]), `${2 * n}, approved by finance`);
  },

  async terminate(world, n) {
    const id = await startOrder(world, n);
    world.expected.set(id, { steps: beforeApproval, optional: beforeApproval });
    await world.client.terminate(id, "fraud");
    await rejects(world.client.result(id), { code: "terminated" });
    await rejects(world.client.tell(id, "approve", "finance"), { code: "ended" });
  },

  async cancel(world, n) {
    const { id } = await world.client.start(world.booking, null, { id: `${n}` });
    await world.client.vars(id, { until: (vars) => vars["isBooked"] });
    await world.client.cancel(id);
    await rejects(finish(world, id, ["book", "release"]), { code: "cancelled" });
  },

  concurrency: (world, n) =>
    atOnce(4, async (at) => {
      const tenant = `tenant-${at % 3}`;
      const { id } = await world.client.start(world.report, tenant, { id: `${tenant}/${n}-${at}` });
      await finish(world, id, ["open", "close"]);
    }),

  rate: (world, n) =>
    atOnce(5, async (at) =>
      finish(world, (await world.client.start(world.mail, null, { id: `${n}-${at}` })).id, ["send"]),
    ),

  batch: (world, n) =>
    atOnce(7, async (at) => {
      const row = `row/${n}-${at}`;
      world.expected.set(row, { steps: ["insert"] });
      await pause(world.random.below(2000));
      await world.rows.add(world.client, "table", row);
    }),
};
