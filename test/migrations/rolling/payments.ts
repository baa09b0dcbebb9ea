/** The part of the shop with failed compensations, takes, large values and a workflow in Python. */
import { deepStrictEqual, ok, rejects } from "node:assert";
import { appendFileSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../../../sdk/client.ts";
import type { Story } from "./customer.ts";
import { largeText } from "../contents/reports.ts";
import type { Release } from "./builds.ts";

type Workflows = ReturnType<typeof workflowsOf>;

interface Contract {
  readonly id: string;
  readonly n: number;
  readonly draft: string;
}

export function openPayments(release: Release, client: Client, dir: string) {
  const workflows = workflowsOf(release, dir);
  return {
    workflows: Object.values(workflows),
    stories: [debt(client, workflows, dir), contracts(client, workflows), payout(client, dir)],
  };
}

/** Refunds and payouts fail until this file exists. payments.py has the same name. */
function accountFile(dir: string, id: string): string {
  return join(dir, `account-${id}`);
}

function workflowsOf({ workflow, Failure }: Release, dir: string) {
  const effect = (line: string) => {
    appendFileSync(join(dir, "effects"), `${line}\n`);
    return line;
  };
  const version = 1;

  const booking = workflow("booking", { version }, async (p, id: string) => {
    await p.step("debit", () => effect(`debit ${id}`));
    p.defer(() =>
      p.step("reverse", () => {
        if (!existsSync(accountFile(dir, id))) throw new Failure("the account is locked");
        effect(`reverse ${id}`);
      }),
    );
    throw new Failure("sold out");
  });

  const contract = workflow("contract", { version }, async (p, { id, n, draft }: Contract) => {
    const place = await p.take(`notary-${id}`);
    const text = await p.step("write", () => largeText(effect(`write ${n} ${id}`)));
    const approval = p.promise<string>();
    p.vars["approval"] = approval.id;
    const approver = await approval;
    await p.step("sign", () => effect(`sign ${n} ${id}`));
    p.free(place);
    return draft + text + approver;
  });
  return { booking, contract };
}

/** A run has failed, and owes its refund. */
function debt(client: Client, { booking }: Workflows, dir: string): Story {
  return async (newId) => {
    const id = newId("debit", "reverse");
    const run = await client.start(booking, id, { id });
    const problemAtEnd = async () => {
      await rejects(run.result(), /sold out/);
      return (await run.get()).Problem?.Code;
    };
    deepStrictEqual(await problemAtEnd(), "owed");
    return async () => {
      writeFileSync(accountFile(dir, id), "");
      await run.retry();
      deepStrictEqual(await problemAtEnd(), undefined);
    };
  };
}

/** One run with large values holds a place and waits for its approval. Another one waits for that place. */
function contracts(client: Client, { contract }: Workflows): Story {
  const approvalOf = async (run: string) =>
    (await client.run(run).vars({ until: (vars) => vars["approval"] }))["approval"] as string;
  return async (newId) => {
    const id = newId("write 0", "sign 0", "write 1", "sign 1");
    const draft = largeText(id);
    await client.putLimit(`notary-${id}`, 1);
    const first = await client.start(contract, { id, n: 0, draft });
    await approvalOf(first.id);
    const second = await client.start(contract, { id, n: 1, draft });
    return async () => {
      deepStrictEqual((await second.vars())["approval"], undefined, "the limit is exceeded");
      for (const [n, run] of [first, second].entries()) {
        await client.resolve(await approvalOf(run.id), "ada");
        ok((await run.result()) === `${draft}${largeText(`write ${n} ${id}`)}ada`, "a large value has changed");
      }
    };
  };
}

/** A run of payments.py has failed after its first step. After its retry, it gets a large signal. */
function payout(client: Client, dir: string): Story {
  return async (newId) => {
    const id = newId("hold", "wire");
    const run = await client.start({ name: "payout", version: "1" }, id, { id });
    await rejects(run.result(), /the account is locked/);
    return async () => {
      writeFileSync(accountFile(dir, id), "");
      await run.retry();
      await run.tell("receipt", largeText(id));
      ok((await run.result()) === largeText(id), "a large value has changed");
    };
  };
}
