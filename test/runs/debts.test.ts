/** What a response tells a person about failed compensations. */
import { expect, test } from "vitest";
import { endOf } from "../../runs/format/end.ts";
import { listedMax, repairOut } from "../../runs/requests/repairs/repair.ts";
import { owedOf } from "../../runs/views/problem.ts";

test.for([
  { count: listedMax, Complete: true },
  { count: listedMax + 1, Complete: false },
])("a repair that finishes $count compensations has Complete: $Complete", ({ count, Complete }) => {
  const Owed = Array.from({ length: count }, (_, at) => `order/${at}`);
  expect(repairOut("main/1", {}, { Owed })).toMatchObject({ Owed: Owed.slice(0, listedMax), Complete });
});

test.for([
  [{ is: "step refund" }, "A compensation has failed in step refund: no"],
  [{ isFinal: true }, "A compensation has failed: no. No retry can finish it, so reverse the work by hand."],
  [
    { is: "send stock" },
    "A compensation has failed: no. If a retry does not help, settle operation 4 with any value to skip it.",
  ],
] as const)("the problem of a run that owes %j names its way out", ([fields, Message]) => {
  const error = { message: "no" };
  const owed = { error, op: "4", ...fields };
  const done = endOf({ process: "order", version: "1" }, { status: "failed", result: { error }, owed });
  expect(owedOf({ UpdatedAt: 0 }, done)).toMatchObject({ Message });
});
