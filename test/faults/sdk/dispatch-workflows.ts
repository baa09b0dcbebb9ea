/**
 * Orders and couriers that meet at channels. A courier books each parcel at the service outside.
 */
import { workflow } from "slct/sdk";
import { book, retry } from "../../../tools/chaos/storm-workflows.ts";

export const order = workflow("order", { version: 1 }, async (p, { n, fleets }: { n: number; fleets: string[] }) => {
  const sends = Object.fromEntries(fleets.map((fleet) => [fleet, p.send(fleet, n)]));
  const { tag } = await p.select({ ...sends, late: p.after("15s") });
  return tag === "late" ? "late" : "sent";
});

export const courier = workflow("courier", { version: 1 }, (p, { url, fleet }: { url: string; fleet: string }) =>
  p.loop(0, async (trips, p) => {
    const n = await p.recv<number>(fleet);
    // A cancellation would abort a booking that the service outside has refused once.
    await p.scope((p) => p.step("book", (key) => book({ url, n }, String(n), key), { retry }), { cancel: "ignore" });
    return trips + 1;
  }),
);
