/**
 * Dispatch with several fleets. An order offers its parcel to each fleet that can carry it, and exactly one courier gets
 * it. Urgent orders go first, both sides learn who the other is, and a cancelled order goes to nobody.
 */
import { channel, typed, workflow, type Client, type Failure } from "slct/sdk";

interface Parcel {
  readonly what: string;
  readonly kilos: number;
  readonly mayTip?: boolean;
}

const bike = { name: "bike", kilosMax: 10, jobs: channel<string>("jobs/bike") };
const van = { name: "van", kilosMax: 500, jobs: channel<string>("jobs/van") };
const fleets = [bike, van];

export const order = workflow(
  "parcel",
  { version: 1, signals: { tip: typed<number>() }, vars: typed<{ tip: number }>() },
  async (p, { what, kilos, mayTip = false }: Parcel) => {
    p.vars.tip = 0;
    const late = p.deadline("2h");
    for (;;) {
      const r = await p.select({
        fleet: fleets.map(({ jobs, kilosMax }) => kilos <= kilosMax && p.send(jobs, what, { receipt: true })),
        tip: mayTip && p.inbox("tip"),
        late,
      });
      if (r.tag === "late") return `${what}: nobody came`;
      if (r.tag === "fleet") return `${what}: ${await r.receiver} by ${fleets[r.index]?.name}, tip ${p.vars.tip}`;
      // The next select keeps the place of this one in each line.
      p.vars.tip += r.value;
    }
  },
);

export const courier = workflow("driver", { version: 1 }, async (p, fleet: "bike" | "van") => {
  const r = await p.select({ job: p.recv({ bike, van }[fleet].jobs), home: p.after("8h") });
  if (r.tag === "home" || !r.ok) return "no job";
  return p.step("drive", () => `${p.info.key} delivers ${r.value} for ${r.from}`);
});

export const workflows = [order, courier];

export async function* demo(client: Client): AsyncGenerator<string> {
  async function place(id: string, parcel: Parcel, priority = 0) {
    const run = await client.start(order, parcel, { id, priority, ifEnded: "restart" });
    await run.vars({ until: "tip" });
    return run;
  }
  async function shift(id: string, fleet: "bike" | "van") {
    return (await client.start(courier, fleet, { id, ifEnded: "restart" })).result();
  }

  const sofa = await place("1", { what: "a sofa", kilos: 80 });
  const piano = await place("2", { what: "a piano", kilos: 300, mayTip: true });
  const letter = await place("3", { what: "a letter", kilos: 1 });
  const medicine = await place("4", { what: "medicine", kilos: 1 }, 10);
  await sofa.cancel();
  await piano.tell("tip", 20);
  await piano.vars({ until: ({ tip }) => tip === 20 });

  yield await shift("ada", "van");
  yield await shift("bob", "van");
  yield await shift("cem", "bike");
  for (const run of [piano, letter, medicine]) yield await run.result();
  yield await sofa.result().catch(({ code }: Failure) => `a sofa: ${code}`);
}
