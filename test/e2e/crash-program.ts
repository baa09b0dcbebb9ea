/**
 * The program that crash-sites.test.ts runs: a cluster of three members in one process, which is killed at a failpoint.
 *
 *   <dir> <acknowledged.json> <round> [site]
 *
 * It opens the members with the data of the last run, checks that everything acknowledged so far exists, and prints
 * `verified`. Then it works until `site` is passed, and prints each acknowledgement on a line. Without `site`, it
 * receives and prints all values of the queue, and exits.
 */
import { readFileSync, writeSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { strikeAt } from "../../tools/chaos/arming.ts";
import { armFailpoints, type Site } from "../../cluster/failpoint.ts";
import type { Command } from "../../select/command.ts";
import type { SelectSpec, State } from "../../select/types.ts";
import { openMember, type LocalNode } from "../cluster/local-member.ts";
import { Network } from "../cluster/network.ts";

const [dir = "", acknowledgedFile = "", round = "", site] = process.argv.slice(2);
const ids = ["n1", "n2", "n3"];
const never = new AbortController().signal;
/** Nodes pass these sites at their start, and seldom later. */
const isEarly = site?.startsWith("file.") === true;
const workMsMax = 60_000;

const report = (line: string) => writeSync(1, `${line}\n`);
const arm = () => armFailpoints(strikeAt({ site: site as Site, action: { kind: "exit" }, after: 0 }));
const soon = () => new Promise((resolve) => setImmediate(resolve));

async function open(): Promise<readonly LocalNode[]> {
  const network = new Network();
  const onFatal = (error: unknown) => {
    report(`fatal ${String(error)}`);
    process.exit(70);
  };
  const receiver = createServer((request, response) => {
    request.resume();
    response.end("{}");
  });
  await new Promise<void>((resolve) => receiver.listen(0, "127.0.0.1", resolve));
  receiver.unref();
  uri = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const config = {
    // The limits are low, so that the log often begins, deletes and reuses segments, and records are often flushed.
    ...{ logSegmentBytes: 256 * 1024, logTailBytes: 0, overlayBytesMax: 64 * 1024 },
    callback: {
      ...{ slots: 2, timeoutMs: 1000, responseBytesMax: 1000, allow: ["127.0.0.0/8"], secrets: [] },
      backoffMs: { first: 10, max: 100, factor: 2, jitter: 0 },
    },
  };
  const hooks = { parseReturned: ({ id, lock }: State) => put(id, { lock: lock?.token ?? "" }) };
  return Promise.all(ids.map((id) => openMember(id, { root: dir, network, ids, onFatal, config, hooks })));
}

let uri = "";
/** A put with a lock has no Request-Id, because it must not count as a repetition of the put that created the state. */
const put = (id: string, more: Partial<Extract<Command, { kind: "put" }>> = {}): Command => ({
  ...{ kind: "put", id, digest: id, data: Buffer.alloc(8000, "x"), selects: [], ...more },
  ...(more.lock === undefined && { requestId: id }),
});
const ready: SelectSpec = { id: "1", choice: "random", cases: [{ op: "default" }] };
const after: SelectSpec = { ...ready, cases: [{ op: "time", form: { kind: "after", afterMs: 1 } }] };
const plain = (op: "send" | "recv", chan: string, text?: string): Extract<Command, { kind: "select" }> => ({
  ...{ kind: "select", route: op, choice: "random", ...(text !== undefined && { requestId: text }) },
  cases: [op === "send" ? { op, chan, data: Buffer.from(text ?? "") } : { op, chan }],
});

/** @throws Error when a member lacks an acknowledged state */
async function verify(members: readonly LocalNode[]): Promise<void> {
  const acknowledged = JSON.parse(readFileSync(acknowledgedFile, "utf8")) as string[];
  for (const member of members) {
    while (!member.ready()) await soon();
    await member.fresh({ stale: false, minIndex: 0 });
    const states = acknowledged.filter((text) => text.startsWith("s"));
    const readings = await Promise.all(states.map((text) => member.state(text, { stale: true, minIndex: 0 })));
    const lost = states.filter((_, n) => readings[n]?.record === undefined);
    if (lost.length > 0) throw new Error(`${member.id} lost ${lost.join()}`);
  }
  report(`verified ${acknowledged.length}`);
}

/** Does all kinds of work, through all members in turn, until the process is killed. */
async function work(members: readonly LocalNode[]): Promise<void> {
  const endMs = performance.now() + workMsMax;
  const loop = async (step: (member: LocalNode, name: string) => Promise<unknown>): Promise<void> => {
    for (let n = 0; performance.now() < endMs; n += 1) {
      // Refused operations, and those with an unknown outcome, were not acknowledged.
      await step(members[n % 3] as LocalNode, `${round}.${n}`).catch(soon);
    }
  };
  const acknowledge = async (member: LocalNode, command: Command, name: string): Promise<void> => {
    const { outcome } = await member.submit(command);
    if (outcome.ok) report(`done ${name}`);
  };
  const poll = async (member: LocalNode): Promise<void> => {
    const demand = { kind: "demand", for: "poll", prefix: "p", max: 1, leaseMs: 1000, park: true } as const;
    const { outcome } = await member.submitAndWait((ref) => ({ ...demand, ref }), { waitMs: 50, signal: never });
    const deliveries = outcome.ok && outcome.answer.kind === "handOuts" ? outcome.answer.handOuts : [];
    for (const { state } of deliveries) {
      if (state.lock !== undefined) await member.submit(put(state.id, { lock: state.lock.token }));
    }
  };
  const receive = (member: LocalNode) =>
    member.submitAndWait((ref) => ({ ...plain("recv", "nobody"), wait: { ref } }), { waitMs: 5, signal: never });
  const change = async (member: LocalNode): Promise<void> => {
    const id = `x${round}`;
    await member.change({ kind: "add", id, peer: "127.0.0.1:1", api: "http://127.0.0.1:1" });
    await member.change({ kind: "remove", id });
  };
  await Promise.all([
    ...["s", "s"].map((prefix, at) =>
      loop((member, name) => acknowledge(member, put(`${prefix}${at}.${name}`), `${prefix}${at}.${name}`)),
    ),
    loop((member, name) => acknowledge(member, plain("send", "q", `q${name}`), `q${name}`)),
    loop((member, name) => member.submit(put(`t${name}`, { selects: [after] }))),
    loop((member, name) => member.submit(put(`p${name}`, { selects: [ready] }))),
    loop((member, name) => member.submit(put(`c${name}`, { selects: [ready], callback: { type: 1, uri } }))),
    ...members.map((member) => loop(() => poll(member))),
    loop(receive),
    loop(change),
  ]);
}

/** Receives and prints all values of the queue. */
async function drain(member: LocalNode): Promise<void> {
  for (let more = true; more;) {
    const taken = await Promise.all(Array.from({ length: 500 }, () => member.submit(plain("recv", "q"))));
    for (const { outcome } of taken) {
      more = outcome.ok;
      if (outcome.ok && outcome.answer.kind === "result") {
        report(`held ${Buffer.from(outcome.answer.result.data ?? []).toString()}`);
      }
    }
  }
}

if (isEarly) arm();
const members = await open();
await verify(members);
const [first] = members as [LocalNode];
if (site === undefined) {
  await drain(first);
  process.exit(0);
}
await first.submit({ kind: "make", chan: "q", buffer: 1_000_000 });
arm();
await work(members);
report(`${site} was not passed`);
process.exit(1);
