/** A replay gives workflow code the values that it had before, and repeats no effect. A run that cannot ensure this is paused. */
import { randomBytes } from "node:crypto";
import { DatabaseSync } from "node:sqlite";
import { test } from "vitest";
import { workflow, type RunContext } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { client, cluster, useStage, work } from "./stage.ts";

useStage();

/** The output of the run, or else its status, if its worker is replaced during its sleep. */
async function afterRestart(code: (p: RunContext) => Promise<unknown>): Promise<unknown> {
  const order = workflow("order", { version: 1 }, code);
  const worker = work(order);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  await worker.stop();
  work(order);
  await cluster.advance("2h");
  const { Output, Status } = await run.get();
  return Output ?? Status;
}

/** nanoid, and uuid up to version 11, fill such a pool for many IDs at once. */
const pool = randomBytes(64);
let used = 0;
/** lodash copies the function like this when it loads. */
const { random } = Math;

test.fails.each<[string, () => unknown]>([
  ["a pool of random bytes", () => pool.toString("hex", used, (used += 16))],
  ["a copy of Math.random", random],
])("A value from %s is the same after a restart.", async (_, draw) => {
  const isSame = await afterRestart(async (p) => {
    const drawn = draw();
    const booked = await p.step("book", () => drawn);
    await p.sleep("1h");
    return drawn === booked;
  });
  rule(isSame).toBeOneOf([true, "paused"]);
});

test.fails("Workflow code does not write to a file or to SQLite again in a replay.", async () => {
  using database = new DatabaseSync(":memory:");
  database.exec("create table orders (id)");
  const rows = await afterRestart(async (p) => {
    database.exec("insert into orders values (1)");
    await p.sleep("1h");
    return database.prepare("select id from orders").all().length;
  });
  rule(rows).toBeOneOf([1, "paused"]);
});

test.fails.each<[string, object]>([
  ["a list, such as the match of a regular expression", /b/.exec("ab")!],
  [
    "an error that is not enumerable, such as the issues of zod",
    Object.defineProperty(new Error(), "index", { value: 1 }),
  ],
])("The result of a step keeps a field of %s.", async (_, value) => {
  const index = await afterRestart(async (p) => Reflect.get(await p.step("read", () => value), "index") as unknown);
  rule(index).toBeOneOf([1, "paused"]);
});
