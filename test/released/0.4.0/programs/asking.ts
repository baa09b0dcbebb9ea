/**
 * A licence that answers requests for more seats, and that a list finds by its invoice.
 */
import { z } from "zod";
import { typed, workflow, type Client, type Failure } from "slct/sdk";

export const licence = workflow(
  "licence",
  {
    version: 1,
    signals: { stop: z.null() },
    requests: { addSeats: { input: z.number().int().positive(), output: typed<{ seats: number }>() } },
    vars: typed<{ invoice: string }>(),
    labels: ["invoice"],
  },
  async (p, first: number) => {
    p.vars.invoice = await p.step("bill", () => `INV-${p.info.key}`);
    return p.loop<number, number>(first, async (seats, p) => {
      const r = await p.select({ add: p.request("addSeats"), stop: p.inbox("stop") });
      if (r.tag === "stop") return p.done(seats);
      if (seats + r.value > 10) {
        r.refuse("a licence has at most 10 seats", "full");
        return seats;
      }
      r.reply({ seats: seats + r.value });
      return seats + r.value;
    });
  },
);

export const hire = workflow("hire", { version: 1 }, async (p, key: string) => {
  const { seats } = await p.run(licence, key).ask("addSeats", 1, { wait: "1h" });
  return `seat ${seats}`;
});

export const workflows = [licence, hire];

export async function* demo(client: Client): AsyncIterable<string> {
  await client.start(licence, 3, { id: "7", ifEnded: "restart" });

  const run = client.run(licence, "7");
  const { invoice } = await run.vars({ until: "invoice" });
  const { seats } = await run.ask("addSeats", 2);

  const { Runs } = await client.listRuns({ labels: { invoice } });
  yield `${invoice} belongs to ${Runs[0]?.ID}, with ${seats} seats`;
  yield await run.ask("addSeats", 20).then(String, ({ code, message }: Failure) => `${code}: ${message}`);
  yield await (await client.start(hire, "7")).result();
  await run.tell("stop", null);
  yield `it ends with ${await run.result()} seats`;
}
