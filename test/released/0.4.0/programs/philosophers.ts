/**
 * Dining philosophers: five runs and five forks. Each fork is a channel with one place. There is no deadlock, and
 * everybody eats.
 *
 * Each philosopher takes the fork with the lower number first, so they cannot all wait for each other in a cycle. `GET
 * /state?chan=fork-…` shows who waits for a fork.
 */
import { typed, workflow, type Client } from "slct/sdk";

interface Seat {
  readonly table: string;
  readonly seat: number;
  readonly seats: number;
  readonly meals: number;
}

export const philosopher = workflow(
  "philosopher",
  { version: 1, vars: typed<{ doing: "thinking" | "hungry" | "eating" }>() },
  async (p, { table, seat, seats, meals }: Seat) => {
    const forks = [seat, (seat + 1) % seats].sort((a, b) => a - b).map((fork) => `fork-${table}-${fork}`);
    for (const fork of forks) p.make(fork, 1);
    return p.loop<number, string>(0, async (eaten, p) => {
      if (eaten === meals) return p.done(`philosopher ${seat} has eaten ${eaten} times`);
      p.vars.doing = "thinking";
      await p.sleep(100 + p.random() * 100);
      p.vars.doing = "hungry";
      for (const fork of forks) await p.send(fork, seat);
      p.vars.doing = "eating";
      await p.step("eat", () => observer.sit(seat, seats));
      await p.sleep("100ms");
      await p.step("rise", () => observer.rise(seat));
      for (const fork of forks) await p.recv(fork);
      return eaten + 1;
    });
  },
);

/** Counts how often neighbours eat at the same time. */
const observer = {
  eating: new Set<number>(),
  quarrels: 0,
  sit(seat: number, seats: number): void {
    if (this.eating.has((seat + 1) % seats) || this.eating.has((seat + seats - 1) % seats)) this.quarrels += 1;
    this.eating.add(seat);
  },
  rise(seat: number): void {
    this.eating.delete(seat);
  },
};

export const workflows = [philosopher];

export async function* demo(client: Client): AsyncGenerator<string> {
  const table = crypto.randomUUID().slice(0, 8);
  const seats = [0, 1, 2, 3, 4];
  const all = await Promise.all(
    seats.map((seat) => client.start(philosopher, { table, seat, seats: seats.length, meals: 3 })),
  );
  for (const one of all) yield await one.result();
  yield `neighbours who ate at the same time: ${observer.quarrels}`;
}
