/**
 * A schedule: the service starts a report at fixed times, also after a time without workers.
 */
import type { Client } from "slct/client";
import { scheduler, schedules } from "slct/schedules";
import { process as durable } from "slct/sdk";

export const report = durable("report", { version: 1 }, async (p, region: string) => {
  const text = await p.step("make", () => `report for ${region}`);
  await p.send("reports", text);
});

export const processes = [report, ...scheduler.processes];

export async function* demo(client: Client): AsyncGenerator<string> {
  const plans = schedules(client);
  await plans.set("nightly", report, "the board", { cron: "0 2 * * *", timeZone: "Europe/Berlin" });
  await plans.set("often", report, "the impatient", { every: "1s", labels: { team: "sales" } });
  for (let n = 1; n <= 3; n++) yield `${n}: ${(await client.recv<string>("reports", { wait: "10s" })).value as string}`;
  await plans.pause("often");
  await plans.set("often", report, "the impatient", { every: "1h" });
  await plans.resume("often");
  for await (const { name, process, next } of plans.list()) yield `${name}: ${process}${next ? ", planned" : ""}`;
  for (const name of ["nightly", "often"]) await plans.remove(name);
}
