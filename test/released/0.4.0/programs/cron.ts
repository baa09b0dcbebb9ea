/**
 * A schedule: the service starts a report at fixed times, also after a time without workers.
 */
import { scheduler, schedules } from "slct/schedules";
import { workflow, type Client } from "slct/sdk";

export const report = workflow("report", { version: 1 }, async (p, region: string) => {
  const text = await p.step("make", () => `report for ${region}`);
  await p.send("reports", text);
});

export const workflows = [report, ...scheduler.workflows];

export async function* demo(client: Client): AsyncGenerator<string> {
  const plans = schedules(client);
  // With `wait: false`, an API can start before its workers.
  await plans.set("nightly", report, "the board", { cron: "0 2 * * *", timeZone: "Europe/Berlin", wait: false });
  await plans.set("often", report, "the impatient", { every: "1s", labels: { team: "sales" } });
  for (let n = 1; n <= 3; n++) yield `${n}: ${(await client.recv<string>("reports", { wait: "10s" })).value as string}`;
  await plans.pause("often");
  await plans.set("often", report, "the impatient", { every: "1h" });
  await plans.resume("often");
  for await (const { name, process, next } of plans.list()) yield `${name}: ${process}${next ? ", planned" : ""}`;
  for (const name of ["nightly", "often"]) await plans.remove(name);
}
