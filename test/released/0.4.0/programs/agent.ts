/**
 * An agent that waits for tools, people and timers, and continues after every crash.
 *
 * Each iteration of the loop asks the model once, in a step. Tools are activities with their own retries. Before an
 * action that cannot be undone, a person is asked and has a limited time to answer.
 */
import { activity, Failure, implement, typed, workflow, type Client } from "slct/sdk";

interface Call {
  readonly tool: "search" | "book";
  readonly input: string;
}

type Thought = { readonly say: string } | { readonly call: Call };

interface Memory {
  readonly talk: readonly string[];
  readonly thoughts: number;
}

const search = activity<string, string>("tools", "search", { retry: { attempts: 5, first: "1s" }, timeout: "1m" });
const book = activity<string, string>("tools", "book", { retry: { attempts: 1 } });
const tools = { search, book } as const;
const thoughtsMax = 20;

export const agent = workflow(
  "agent",
  { version: 1, signals: { word: typed<string>() }, vars: typed<{ asks: string | null; consent: string }>() },
  async (p, { task, patience }: { task: string; patience: string }) =>
    p.loop<Memory, string>({ talk: [`task: ${task}`], thoughts: 0 }, async ({ talk, thoughts }, p) => {
      if (thoughts === thoughtsMax) return p.done("I do not get any further.");
      const thought = await p.step("think", () => think(talk), { timeout: "2m" });
      if ("say" in thought) return p.done(thought.say);
      const said = await act(thought.call);
      return { talk: [...talk, said], thoughts: thoughts + 1 };

      async function act({ tool, input }: Call): Promise<string> {
        if (tool === "book") {
          const consent = p.promise<boolean>();
          p.vars.asks = `${tool} ${input}`;
          p.vars.consent = consent.id;
          const r = await p.select({ consent, word: p.inbox("word"), late: p.after(patience) });
          p.vars.asks = null;
          if (r.tag === "late") return "nobody answered: do without";
          if (r.tag === "word") return `the user says: ${r.value}`;
          if (!r.ok || !r.value) return "refused: do without";
        }
        return p.call(tools[tool], input).then(
          (result) => `${tool}: ${result}`,
          (error: Failure) => `${tool} failed: ${error.message}`,
        );
      }
    }),
);

/** Stands for a model, without a network. */
function think(talk: readonly string[]): Thought {
  const last = talk.at(-1) ?? "";
  if (last.startsWith("task:")) return { call: { tool: "search", input: "trains to Rome" } };
  if (last.startsWith("search:")) return { call: { tool: "book", input: "the night train" } };
  if (last.startsWith("the user says:")) return { call: { tool: "book", input: last.slice("the user says: ".length) } };
  return { say: last.startsWith("book:") ? `Done, ${last.slice(6)}.` : `I could not: ${last}.` };
}

let searches = 0;
export const workflows = [agent];
export const activities = [
  implement(search, (what) => {
    if (++searches % 2 === 1) throw new Error("busy");
    return `3 ${what}`;
  }),
  implement(book, (what) => {
    if (what === "") throw new Failure("nothing to book");
    return `${what} is booked`;
  }),
];

export async function* demo(client: Client): AsyncGenerator<string> {
  const run = await client.start(agent, { task: "bring me to Rome", patience: "1h" });
  const question = (what: string) => run.vars({ until: ({ asks }) => asks?.endsWith(what) });
  yield `asks: ${(await question("the night train")).asks}`;
  await run.tell("word", "the day train");
  yield `asks: ${(await question("the day train")).asks}`;
  const { consent } = await run.vars({ until: "consent" });
  await client.resolve(consent, true);
  yield await run.result();
  const alone = await client.start(agent, { task: "bring me to Rome", patience: "1s" });
  yield await alone.result();
}
