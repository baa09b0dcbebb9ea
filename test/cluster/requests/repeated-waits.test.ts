/** A `PUT ?wait` with a Request-Id is handed its state, and its client is no longer at that node. */
import { setImmediate as settled } from "node:timers/promises";
import { expect, test } from "vitest";
import { SlctError } from "../../../protocol/errors.ts";
import { keys } from "../../../select/keys.ts";
import type { Ref } from "../../../select/types.ts";
import { Engine } from "../engine.ts";
import { createAndWait, openWaits, select } from "./parked.ts";

const put = (ref: Ref) => ({ ...createAndWait("a", ref), requestId: "r" });

async function expectStatus(engine: Engine, status: string) {
  await settled();
  expect(engine.get(keys.state("a"))).toMatchObject({ status });
}

test.each(["at once", "later"])("the lease stays for a repetition if the state came %s", async (when) => {
  const { engine, waits } = openWaits();
  engine.instant = false;
  if (when === "at once") void engine.submit(select("send", { node: "n2", epoch: 1, seq: 1 }));
  const response = waits.submit(put, { waitMs: 1000, signal: AbortSignal.abort() });
  if (when === "later") void engine.submit(select("send"));
  engine.instant = true;
  engine.commit();
  await response;
  await expectStatus(engine, "running");
});

test("it stays if the node has started again", async () => {
  const engine = new Engine();
  await engine.submit(put({ node: "n1", epoch: 1, seq: 1 }));
  openWaits(engine, { epoch: 2 });
  await engine.submit(select("send"));
  await expectStatus(engine, "running");
});

test("it is released if the client has had a response without the state", async () => {
  const { engine, waits } = openWaits();
  const response = waits.submit(put, { waitMs: 1, signal: new AbortController().signal });
  engine.outage = new SlctError("timeout", "slow");
  expect((await response).outcome).toMatchObject({ answer: { kind: "parked" } });
  engine.outage = undefined;
  await engine.submit(select("send"));
  await expectStatus(engine, "pending");
});
