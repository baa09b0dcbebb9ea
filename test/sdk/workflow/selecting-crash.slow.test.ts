/** A step and a message race in a select while workers die. */
import { expect, expectTypeOf, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";

test("a step that ends, or a message that comes at the same moment: one wins, and the message is not lost", async () => {
  const winners = new Set<string>();
  const render = workflow("render", { version: 1 }, async (p, stop: string) => {
    const first = await p.select({ done: p.step("render", () => "pdf"), stop: p.recv<number>(stop) });
    expectTypeOf(first.tag).toEqualTypeOf<"done" | "stop">();
    if (first.tag === "stop") return ["stop", first.ok && first.value];
    if (first.ok) expectTypeOf(first.value).toEqualTypeOf<string>();
    return ["done", first.ok && first.value, await p.recv<number>(stop)];
  });
  await explore(render, {
    runs: 20,
    scenario: async ({ client }) => {
      for (let requests = 0; requests < 5; requests++) {
        const started = await client.start(render, `stop-${requests}`);
        for (let n = 0; n < requests; n++) await client.getState(started.id);
        await client.send(`stop-${requests}`, 17, { wait: "1m" });
        const result = await started.result();
        winners.add(String(result[0]));
        expect(result).toEqual(result[0] === "stop" ? ["stop", 17] : ["done", "pdf", 17]);
      }
    },
  });
  expect([...winners].sort()).toEqual(["done", "stop"]);
});
