/** Who gets a run whose lease has ended while the cluster was away. */
import { expect, test } from "vitest";
import { keys } from "../../select/keys.ts";
import type { State } from "../../select/types.ts";
import { TestEngine } from "./engine-fixture.ts";

test.for([
  ["in time, so any worker gets the run at once", 1000, undefined],
  ["late, so its holder has a head start", 60_000, 5000],
] as const)("the end of a lease is noticed %s", ([, lateMs, delayMs]) => {
  const engine = new TestEngine();
  const state = () => engine.view.get(keys.state("order/1")) as State;
  const selects = [{ id: "start", choice: "order", cases: [{ op: "default" }] }] as const;
  engine.respond({ kind: "put", id: "order/1", digest: "", resumeOn: "cancel", selects });
  engine.respond({ kind: "lock", id: "order/1", forMs: 30_000 });
  engine.nowMs += 30_000 + lateMs;
  engine.respond({ kind: "expire", keys: [state().lock?.deadlineKey ?? ""] });
  expect(state().delayed?.untilMs).toBe(delayMs && engine.nowMs + delayMs);
  expect(engine.respond({ kind: "lock", id: "order/1", forMs: 30_000 }).kind).toBe("handOuts");
});
