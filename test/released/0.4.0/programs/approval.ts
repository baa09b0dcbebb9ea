/**
 * A person is asked for a decision and reminded. If there is no answer, the next person is asked, and both may decide.
 */
import { typed, workflow, type Client } from "slct/sdk";

export interface Request {
  readonly what: string;
  readonly people: readonly string[];
  /** Time between two mails to the same person. */
  readonly patience: string;
  readonly reminders: number;
}

export const approval = workflow(
  "approval",
  { version: 1, vars: typed<{ what: string; decide: string }>() },
  async (p, { what, people, patience, reminders }: Request) => {
    const decision = p.promise<{ by: string; yes: boolean }>();
    p.vars.what = what;
    p.vars.decide = decision.id;
    for (const person of people) {
      for (let n = 0; n <= reminders; n++) {
        const text = n === 0 ? `please decide: ${what}` : `reminder ${n}: ${what}`;
        await p.step(`tell ${person}`, () => void mails.push(`${person}: ${text}`));
        const r = await p.select({ decision, later: p.after(patience) });
        if (r.tag === "later") continue;
        if (!r.ok) return `withdrawn: ${r.error.message}`;
        return `${r.value.yes ? "approved" : "refused"} by ${r.value.by}`;
      }
    }
    return "nobody decided";
  },
);

export const mails: string[] = [];
export const workflows = [approval];

export async function* demo(client: Client): AsyncGenerator<string> {
  const input = { what: "30 pizzas", people: ["ada", "bob"], patience: "2s", reminders: 1 };
  const run = await client.start(approval, input);
  // Ada does not answer. Bob is asked after four seconds, and decides after his reminder.
  for (let after = -1; mails.length < 4;) after = (await client.getState(run.id, { after, wait: "10s" })).Version;
  const { decide } = await run.vars({ until: "decide" });
  yield* mails;
  // The same with curl: POST /channel/{decide}/close {"Value": {"value": …}}
  await client.resolve(decide, { by: "bob", yes: true });
  yield await run.result();
}
