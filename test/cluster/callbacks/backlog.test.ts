import { expect, test } from "vitest";
import { Backlog } from "../../../cluster/callbacks/backlog.ts";
import { Receivers } from "../../../cluster/callbacks/receivers.ts";
import type { State } from "../../../select/types.ts";

test("a URL gets the states with a higher priority first", () => {
  const backlog = new Backlog("n1");
  backlog.share(["n1"]);
  for (const [pendingSeq, priority] of [0, 2, 2].entries())
    backlog.set(`${pendingSeq}`, { pendingSeq, priority, callback: { type: 1, uri: "http://shop.test/" } } as State);
  const receivers = new Receivers({ slots: 64, firstMs: 1, maxMs: 1, factor: 1, random: () => 0 });
  expect([...backlog.take(receivers, 0, 3).slots.keys()]).toEqual(["1", "2", "0"]);
});
