/**
 * What the compiler accepts and refuses in calls of `p`. It is only compiled.
 */
import type { Duration } from "../../../sdk/client.ts";
import { typed, workflow, type ContextOf, type RunContext } from "../../../sdk/sdk.ts";

export async function durations<D extends Duration>(p: RunContext, generic: D, text: string, n: number) {
  for (const one of [text, n, "1h" as Duration]) await p.sleep(one);
  await p.sleep(generic);
  await p.sleep(`${n} days`);
  await p.sleep(`${n} days` as const);
  await p.sleep(n > 0 ? "3 days" : "PT5M");
  await p.sleep(n > 0 ? "5 min" : n);
  const timers: { after(duration: Duration): unknown } = p;
  timers.after("1s");
  // @ts-expect-error months have no fixed length
  await p.sleep("1 month");
  // @ts-expect-error it has no number
  await p.deadline("banana");
}

const invoice = workflow("invoice", { version: 1 }, (_, id: string) => Promise.resolve(id.length));
const cleanup = workflow("cleanup", { version: 1 }, () => Promise.resolve(true));

export async function inputs(p: RunContext): Promise<[number, boolean, boolean]> {
  // @ts-expect-error the input is missing
  await p.call(invoice);
  return [await p.call(invoice, "17"), await p.call(cleanup), await p.call<boolean>(cleanup)];
}

const contract = { signals: { pay: typed<number>() }, vars: typed<{ paid: number }>() };

async function collect(p: ContextOf<typeof contract>): Promise<void> {
  p.vars.paid = await p.inbox("pay");
  // @ts-expect-error it is not declared
  p.vars.due = 1;
}

export const order = workflow("order", { version: 1, ...contract }, (p) => collect(p));
