/**
 * A barrier: no party continues before all have arrived, in each of several rounds.
 */
import { workflow, type Client } from "slct/sdk";

export interface Meeting {
  readonly name: string;
  readonly parties: number;
  readonly rounds: number;
}

/** Counts the parties. When all have arrived, it closes the channel of this round, which releases all its receivers. */
export const barrier = workflow("barrier", { version: 1 }, (p, { name, parties, rounds }: Meeting) =>
  p.loop({ round: 0, here: 0 }, async ({ round, here }, p) => {
    if (round === rounds) return p.done();
    await p.recv(`${name}-arrive`);
    if (here + 1 < parties) return { round, here: here + 1 };
    p.close(`${name}-gate-${round}`, round);
    return { round: round + 1, here: 0 };
  }),
);

export const party = workflow(
  "party",
  { version: 1 },
  async (p, { name, rounds, pace }: Meeting & { pace: string }) => {
    for (let round = 0; round < rounds; round++) {
      await p.sleep(pace);
      await p.step("arrive", () => void seen.push(`arrives in ${round}`));
      await p.send(`${name}-arrive`, p.info.key);
      // A closed channel also lets parties through that come later.
      await p.select({ open: p.recv(`${name}-gate-${round}`) });
      await p.step("go on", () => void seen.push(`goes on from ${round}`));
    }
  },
);

export const seen: string[] = [];
export const workflows = [barrier, party];

export async function* demo(client: Client): AsyncGenerator<string> {
  const name = `barrier-${crypto.randomUUID().slice(0, 8)}`;
  const meeting = { name, parties: 3, rounds: 2 };
  const gate = await client.start(barrier, meeting);
  const paces = ["100ms", "500ms", "1s"];
  const parties = await Promise.all(paces.map((pace) => client.start(party, { ...meeting, pace })));
  for (const one of [gate, ...parties]) await one.result();
  for (const round of [0, 1]) {
    const last = seen.lastIndexOf(`arrives in ${round}`);
    const first = seen.indexOf(`goes on from ${round}`);
    yield `round ${round}: ${first > last ? "nobody went on before all had come" : "somebody went on too early"}`;
  }
}
