/**
 * Debounce and batches: "after 1 s without a change", "3 items, or after 2 s". And a session that its first signal starts,
 * and a payout that collects the approvals of two people.
 */
import { batch, debounce, typed, workflow, type Client } from "slct/sdk";

const index = workflow("index", { version: 1 }, (p, edit: { doc: string; text: string }) =>
  p.step("index", () => report(`index ${edit.doc}: ${edit.text}`)),
);
export const edits = debounce("edits", index, { quiet: "1s", maxWait: "1m" });

const insert = workflow("insert", { version: 1 }, (p, rows: number[]) =>
  p.step("insert", () => report(`insert ${rows.join(" ")}`)),
);
export const rows = batch("rows", insert, { maxSize: 3, maxWait: "2s" });

const digest = workflow("digest", { version: 1 }, (p, comments: string[]) =>
  p.step("mail", () => report(`mail ${comments.join(", ")}`)),
);
export const comments = batch("comments", digest, { quiet: "1s", maxWait: "1h", maxSize: 100 });

export const cart = workflow("cart", { version: 1, signals: { item: typed<string>() } }, async (p) => {
  const items: string[] = [];
  for (;;) {
    const r = await p.select({ item: p.inbox("item"), quiet: p.idle("1s") });
    if (r.tag === "quiet") return items;
    items.push(r.value);
  }
});

export const payout = workflow("payout", { version: 1, signals: { approve: typed<null>() } }, async (p) => {
  const approvers = new Set<string>();
  while (approvers.size < 2) {
    const { by } = await p.select({ approve: p.inbox("approve") });
    if (by !== null) approvers.add(by);
  }
  return [...approvers];
});

export const workflows = [edits, index, rows, insert, comments, digest, cart, payout];

export async function* demo(client: Client): AsyncGenerator<string> {
  for (const text of ["a", "ab", "abc"]) await edits.add(client, "doc-17", { doc: "doc-17", text });
  yield await reported();

  for (const row of [1, 2, 3, 4]) await rows.add(client, "acme", row);
  yield await reported();
  yield await reported();

  for (const comment of ["nice", "thanks"]) await comments.add(client, "ada", comment);
  yield await reported();

  const put = (item: string) => client.startAndTell(cart, null, "item", item, { id: "ada", ifEnded: "restart" });
  await put("tea");
  const run = await put("milk");
  yield `cart: ${(await run.result()).join(", ")}`;
}

const lines: string[] = [];
let wake = (): void => undefined;

function report(line: string): void {
  lines.push(line);
  wake();
}

/** The next line that a step reports. */
async function reported(): Promise<string> {
  while (lines.length === 0) await new Promise<void>((resolve) => (wake = resolve));
  return lines.shift() ?? "";
}
