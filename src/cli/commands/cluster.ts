/**
 * `slct status`, `wait`, `member`, `lead`, `backup` and `bench`: commands for a cluster that runs.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Command } from "@commander-js/extra-typings";
import { createClient, durationMs, SlctError } from "../../../sdk/client.ts";
import { machineOf, time, whole } from "../input/arguments.ts";
import { bench } from "../bench.ts";
import { isPassing, Unfinished, UsageError } from "../errors.ts";
import { confirm } from "../input/input.ts";
import { act, show, type Shell } from "../shell.ts";
import { problemsOf } from "../../../protocol/health.ts";
import { statusText } from "../output/status.ts";
import { addBackup } from "./backups.ts";

/** The time for a change of the members or the leader. It may have to wait for an election. */
const changeMs = 15_000;
const pollMs = 200;
const probeMs = 3000;

export function addCluster(program: Command): void {
  program
    .command("status")
    .description("show the nodes and their problems. The exit code is 1 if something is wrong")
    .option("-w, --watch", "keep running, and show changes")
    .action(act(status));
  program
    .command("wait")
    .description("wait until the node at each endpoint serves requests")
    .option("--healthy", "also wait until `slct status` finds nothing wrong")
    .option("--timeout <time>", "give up after this time", time, "60s")
    .action(act(wait));
  addMembers(program.command("member").description("add, remove and move nodes"));
  program
    .command("lead <id>")
    .description("make this node the leader")
    .action(
      act(async ({ client, out, signal }, id) =>
        out.done(await client.transferLeadership(id, { signal, timeoutMs: changeMs }), id, `${id} is the leader`),
      ),
    );
  addBackup(program);
  program
    .command("bench")
    .description("measure how fast the cluster passes values from senders to receivers")
    .option("--duration <time>", "how long to measure", time, "10s")
    .option("--pairs <n>", "pairs of a sender and a receiver", whole(1, 1000), 32)
    .option("--bytes <n>", "size of each value, in bytes", whole(1, 1_000_000), 100)
    .action(act(bench));
}

function addMembers(member: Command): void {
  const change = async ({ client, endpoints, out, signal }: Shell, words: string[], done: "added" | "moved") => {
    if (words.length > 1 && words[0]?.includes("="))
      throw new UsageError("members change one at a time", "Give one machine, and then run slct wait --healthy");
    const { id, peer: Peer, api: API } = machineOf(words.join("="), new URL(endpoints[0] ?? "").protocol);
    const options = { signal, timeoutMs: changeMs };
    const response = await (done === "added"
      ? client.addMember({ ID: id, Peer, API }, options)
      : client.moveMember(id, { Peer, API }, options));
    await out.done(response, id, `${id} is ${done}: ${Peer}, ${API}. Next: slct wait --healthy`);
  };
  member
    .command("add <machine...>")
    .description("add a node that starts with --join: ID=HOST, or ID=HOST:PORT=URL")
    .action(act((shell, words) => change(shell, words, "added")));
  member
    .command("move <machine...>")
    .description("change the addresses of a node: ID=HOST, or ID=HOST:PORT=URL")
    .action(act((shell, words) => change(shell, words, "moved")));
  member
    .command("rm <id>")
    .description("remove a node. Its ID cannot be used again")
    .option("-y, --yes", "do not ask for confirmation")
    .action(
      act(async ({ client, invocation, out, signal }, id, { yes }) => {
        if (!yes && !(await confirm(`Remove ${id} permanently?`, invocation))) return 1;
        return out.done(await client.removeMember(id, { signal, timeoutMs: changeMs }), id, `${id} is removed`);
      }),
    );
}

async function status(shell: Shell, { watch }: { readonly watch?: true }): Promise<number> {
  let problems = 0;
  await show(shell, watch, async () => {
    const cluster = await shell.client.cluster({ signal: shell.signal });
    problems = problemsOf(cluster).length;
    return statusText(cluster, shell.out);
  });
  return problems === 0 ? 0 : 1;
}

async function wait(shell: Shell, { healthy, timeout }: { readonly healthy?: true; readonly timeout: string }) {
  const endMs = performance.now() + durationMs(timeout);
  const probe = { signal: shell.signal, timeoutMs: probeMs, retry: false };
  const until = async (what: string, ask: () => Promise<void>) => {
    for (;;) {
      try {
        return await ask();
      } catch (error) {
        if (!isPassing(error)) throw error;
        if (performance.now() >= endMs) throw new Unfinished(error, `Waited ${timeout} for ${what}. See: slct status`);
      }
      await pause(pollMs, undefined, probe);
    }
  };
  for (const endpoint of shell.endpoints)
    await until(endpoint, () => createClient({ endpoints: endpoint }).health({ ...probe, ready: true }));
  if (!healthy) return;
  await until("a healthy cluster", async () => {
    const problems = problemsOf(await shell.client.cluster(probe));
    if (problems.length > 0) throw new SlctError("not_ready", problems.join("; "));
  });
}
