import { expect, test } from "vitest";
import { changesByHand } from "../../runs/format/internal.ts";

const secret = "0".repeat(32);

test.for([
  ["jobs", "send receive close"],
  ["jobs/result", "send receive close"],
  ["order/1/c/3", "send receive close"],
  ["order/1/~in/approve", "send"],
  [`order/1/p/3/${secret}`, "send"],
  [`order/1/p/3/${secret}/heartbeat`, ""],
  ["order/1/~in/?total", ""],
  ["order/1/result", ""],
  ["shop:order/1/cancel", ""],
  ["cart/1/in", ""],
  ["slct.limit/export", ""],
] as const)("by hand, %s allows: %s", ([chan, changes]) => expect(changesByHand(chan).join(" ")).toBe(changes));
