/**
 * The workflow `account`, which has requests, a label from a variable, and runs that move to each new version.
 */
import { z } from "zod";
import { Failure, typed, workflow, type StepContext, type WorkflowContext } from "../../../../sdk/sdk.js";
import type { Entry } from "../story.js";

/** An attempt of a step for the entry `n`. */
export interface EntryFact {
  readonly kind: "entry";
  readonly id: string;
  readonly n: number;
  readonly step: string;
  readonly key: string;
  readonly hasFailed?: boolean;
}

interface Build {
  readonly mended: ReadonlySet<number>;
  readonly record: (fact: EntryFact) => void;
}

const retry = { attempts: Infinity, first: "40s", max: "40s" };

const declarations = {
  /** Null closes the account. */
  signals: { note: typed<Entry | null>() },
  requests: {
    deposit: {
      input: z.custom<Entry>((entry) => (entry as Entry).flaw !== "invalid"),
      output: typed<{ n: number; receipt: string }>(),
    },
  },
};
type Vars = { last: string };
type Context = WorkflowContext<typeof declarations & { vars: Vars }>;

export function accountOf(build: Build, version: number) {
  const options = { version, migrate: true, ...declarations, vars: typed<Vars>(), labels: ["last"] } as const;
  return workflow("account", options, async (p, hasLoop: boolean) => {
    if (hasLoop)
      await p.loop<null, null>(null, async (_, p) => ((await serve(p, build, version)) ? null : p.done(null)));
    else while (await serve(p, build, version));
  });
}

/** Books one entry. Each version adds a step. @returns whether the account stays open */
async function serve(p: Context, build: Build, version: number): Promise<boolean> {
  const next = await p.select({ deposit: p.request("deposit"), note: p.inbox("note") });
  if (next.value === null) return false;
  const { n, flaw } = next.value;
  const { id } = p.info;
  const record = (step: string, key: string, more: Partial<EntryFact> = {}) => {
    build.record({ kind: "entry", id, n, step, key, ...more });
    return key;
  };
  const step = (name: string) => p.step(name, ({ idempotencyKey }) => record(name, idempotencyKey));
  const book = ({ idempotencyKey }: StepContext) => {
    const hasFailed = (flaw === "stalls" || flaw === "fails") && !build.mended.has(n);
    record("book", idempotencyKey, { hasFailed });
    if (hasFailed) throw flaw === "fails" ? new Failure("the book is closed") : new Error("the book is busy");
  };

  await step("take");
  for (let since = 2; since <= version; since++) if (p.since(since)) await step(`audit ${since}`);
  await p.step("book", book, { retry });
  p.vars.last = `${n}`;
  await p.sleep("1s");
  const receipt = await step("confirm");
  if (next.tag === "note") return true;
  if (flaw === "unwanted") next.refuse("the account is full");
  else next.reply({ n, receipt });
  return true;
}
