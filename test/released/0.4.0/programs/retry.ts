/**
 * An invoice fails because the account is closed. After that is corrected, it continues at the step that failed.
 */
import { Failure, workflow, type Client } from "slct/sdk";

const closed = new Set<string>();
let printed = 0;

export const invoice = workflow("invoice", { version: 1 }, async (p, account: string) => {
  const number = await p.step("print", () => ++printed);
  await p.step("charge", () => {
    if (closed.has(account)) throw new Failure(`account ${account} is closed`);
  });
  return `invoice ${number} is paid`;
});

export const workflows = [invoice];

export async function* demo(client: Client): AsyncGenerator<string> {
  closed.add("A7");
  const run = await client.start(invoice, "A7", { id: "march", ifEnded: "restart" });
  yield await run.result().catch((error: Failure) => error.message);
  closed.delete("A7");
  await run.retry();
  yield await run.result();
}
