/**
 * An invoice fails because the account is closed. After that is corrected, it continues at the step that failed.
 */
import type { Client } from "slct/client";
import { Failure, process as durable } from "slct/sdk";

const closed = new Set<string>();
let printed = 0;

export const invoice = durable("invoice", { version: 1 }, async (p, account: string) => {
  const number = await p.step("print", () => ++printed);
  await p.step("charge", () => {
    if (closed.has(account)) throw new Failure(`account ${account} is closed`);
  });
  return `invoice ${number} is paid`;
});

export const processes = [invoice];

export async function* demo(client: Client): AsyncGenerator<string> {
  closed.add("A7");
  const started = await client.start(invoice, "A7", { id: "march", ifEnded: "restart" });
  yield await client.result(started).catch((error: Failure) => error.message);
  closed.delete("A7");
  await client.retry(started.id);
  yield await client.result(started);
}
