/**
 * The program of the README: a select across workflows. Run it with `node examples/couriers.ts`.
 */
import { embed } from "slct/embedded";
import { channel, worker, workflow } from "slct/sdk";

const [bike, van] = [channel<string>("bike"), channel<string>("van")];

const order = workflow("order", { version: 1 }, async (p, parcel: string) => {
  // Offer the parcel to both fleets. Exactly one courier gets it, or none.
  const r = await p.select({ bike: p.send(bike, parcel), van: p.send(van, parcel), late: p.after("2h") });
  return r.tag === "late" ? "nobody came" : `sent by ${r.tag}`;
});

const courier = workflow("courier", { version: 1 }, async (p) => {
  // The other side is a select too: no parcel goes to a courier who has gone home.
  const r = await p.select({ job: p.recv(van), home: p.after("8h") });
  if (r.tag === "job" && r.ok) await p.step("drive", () => console.log(`${p.info.key} delivers ${r.value}`));
});

await using node = await embed({ dir: ".slct-data" }); // no server to start
await using _ = worker({ workflows: [order, courier], client: node.client });
const piano = await node.client.start(order, "a piano");
const shift = await node.client.start(courier, null, { id: "van-7", ifEnded: "restart" });
await shift.result();
console.log(await piano.result()); // sent by van
