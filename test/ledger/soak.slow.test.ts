/** The rules accept the cases of the soak test, and object if a fault is planted in one. */
import { expect, onTestFinished, test } from "vitest";
import type { Client } from "../../sdk/client.ts";
import { createTestCluster } from "../../src/testing/testing.ts";
import { Ledger } from "../../tools/soak/ledger/ledger.ts";
import { outsideOf, type Call } from "../../tools/soak/ledger/link.ts";
import { ledgerDefinitions } from "../../tools/soak/ledger/workflows.ts";

interface Fault {
  readonly client?: (client: Client) => Partial<Client>;
  /** Changes a call on its way to the bank. Without a call, the step succeeds and has no effect. */
  readonly call?: (call: Call) => Call | undefined;
}

/** In this case, a fork waits for a promise that only its dry run names. */
const forkWithOwnPromise = 1988929555;
const seeds = [...Array.from({ length: 20 }, (_, at) => at + 1), forkWithOwnPromise];

/** The errors of the cases, up to the first one that has `wanted`. */
async function violationsWith(fault: Fault, wanted?: string): Promise<string[]> {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const found: string[] = [];
  const client = { ...cluster.client, ...fault.client?.(cluster.client) };
  const ledger = new Ledger({
    client: () => client,
    now: cluster.time.now,
    pause: (ms) => cluster.advance(ms),
    onViolation: (what) => found.push(what),
  });
  const hear = ledger.hire("worker");
  const call = (sent: Call) => {
    const changed = fault.call ? fault.call(sent) : sent;
    return Promise.resolve((changed && hear(changed)) ?? { id: sent.id, result: "done" });
  };
  cluster.worker({ ...ledgerDefinitions(outsideOf(hear, call)), warn: () => undefined });
  for (const seed of seeds) {
    await ledger.play(seed).catch((error: Error) => found.push(error.message));
    if (wanted !== undefined && found.join().includes(wanted)) break;
  }
  return found;
}

test("no rule is broken without a fault", async () => {
  expect(await violationsWith({})).toEqual([]);
});

const faults: Readonly<Record<string, Fault>> = {
  "charged-twice": {
    client: (client) => ({
      previewRetry: async (...args) => ({ ...(await client.previewRetry(...args)), Again: [] }),
    }),
  },
  "refund-missing": { call: (call) => (call.order.kind === "refund" ? undefined : call) },
  "keys-untrue": { call: (call) => ({ ...call, key: call.order.path }) },
  "input-twice": {
    client: (client) => ({
      run: ((id: string) => {
        const handle = client.run(id);
        const tell = (name: string, value: string) => handle.tell(name, value).then(() => handle.tell(name, value));
        return Object.assign(client.run(id), { tell });
      }) as Client["run"],
    }),
  },
};

test.for(Object.entries(faults))("a planted fault breaks the rule %s", async ([rule, fault]) => {
  expect((await violationsWith(fault, `\n${rule}: `)).join()).toContain(`\n${rule}: `);
});
