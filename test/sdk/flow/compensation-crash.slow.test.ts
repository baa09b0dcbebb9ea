/** The compensations of a flow while workers die. */
import { expect, test } from "vitest";
import { activity, Failure, flow, flows, flowWorkflows, implement, step } from "../../../sdk/sdk.ts";
import type { Json, StepInput } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { failureOf } from "../cluster-fixture.ts";

test("whoever dies meanwhile: what has taken effect is compensated", async () => {
  const charge = activity<StepInput, Json>("bank", "charge");
  const other = activity<StepInput, Json>("bank", "other");
  const effects = new Set<string>();
  await explore(() => flowWorkflows(), {
    runs: 10,
    activities: [
      implement(charge, ({ flow }) => void effects.add(flow)),
      implement(other, () => {
        throw new Failure("no");
      }),
      implement(activity<StepInput>("bank", "refund"), ({ flow }) => void effects.delete(flow)),
    ],
    scenario: async ({ client }) => {
      effects.clear();
      const both = [
        step("charge", { endpoint: charge, compensate: "bank.refund" }),
        step("other", { endpoint: other }),
      ];
      const id = await flows(client).execute(flow("f", both));
      expect((await failureOf(flows(client).result(id))).code).toBe("step_failed");
      expect([...effects]).toEqual([]);
    },
  });
});
