/**
 * A payment that is made once, even if workers crash: the bank recognizes a retry by its reference.
 */
import { Failure, workflow, type Client } from "slct/sdk";

export interface Payment {
  readonly account: string;
  readonly amount: number;
}

export const payment = workflow("payment", { version: 1 }, async (p, { account, amount }: Payment) => {
  // The same after retries and replays, so the bank can use it to recognize them.
  const reference = p.uuid();
  const receipt = await p.step("charge", () => bank.charge(reference, account, amount), {
    retry: { attempts: 5, first: "1s" },
  });
  await p.step("mail", ({ idempotencyKey }) => bank.mail(idempotencyKey, receipt));
  return { reference, receipt };
});

/** Stands for a bank. It charges once for each reference, and loses every second answer. */
class Bank {
  readonly charges = new Map<string, string>();
  readonly mails = new Map<string, string>();
  calls = 0;

  charge(reference: string, account: string, amount: number): string {
    if (amount <= 0) throw new Failure("nothing to pay", { code: "no_amount" });
    this.charges.set(reference, `${amount} from ${account}`);
    this.calls += 1;
    if (this.calls % 2 === 1) throw new Error("the answer was lost");
    return `receipt over ${this.charges.get(reference)}`;
  }

  mail(key: string, text: string): void {
    this.mails.set(key, text);
  }
}

export const bank = new Bank();
export const workflows = [payment];

export async function* demo(client: Client): AsyncGenerator<string> {
  // The key makes the request idempotent: two starts are one payment.
  const id = crypto.randomUUID();
  const [first, again] = [
    await client.start(payment, { account: "ada", amount: 30 }, { id }),
    await client.start(payment, { account: "ada", amount: 30 }, { id }),
  ];
  yield `started: ${first.created}, again: ${again.created}`;
  const { receipt } = await first.result();
  yield `${receipt}, after ${bank.calls} calls, charged ${bank.charges.size} time`;
}
