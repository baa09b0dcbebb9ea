/**
 * `slct workers` and `slct queues`: who polls for which workflows, and how many runs wait for them.
 */
import type { Command } from "@commander-js/extra-typings";
import type { QueueOut, WorkerOut } from "../../../protocol/http/runs.ts";
import { since } from "../output/describe.ts";
import { noteOf } from "../errors.ts";
import type { Columns } from "../output/output.ts";
import { act, show, type Shell } from "../shell.ts";

/** A node remembers a poll for this long. */
const memoryMs = 300_000;

export function addWorkers(program: Command): void {
  const add = (name: "workers" | "queues", text: string) =>
    program
      .command(name)
      .description(text)
      .option("--prefix <text>", "only workflows and queues whose names begin with this")
      .option("-w, --watch", "keep running, and show changes");
  add("workers", "list recent workers, and what they serve").action(
    act((shell, { prefix = "", watch }) => show(shell, watch, () => readWorkers(shell, prefix))),
  );
  add("queues", "count the runs that wait for a worker, or have one").action(
    act((shell, { prefix = "", watch }) => show(shell, watch, () => readQueues(shell, prefix))),
  );
}

async function readWorkers(shell: Shell, prefix: string): Promise<string> {
  const { client, out, signal } = shell;
  const { Workers, ...known } = await client.listWorkers({ prefix, signal });
  const text = out.format === "table" ? out.list(Workers.flatMap(rowsOf), workerColumns, String) : undefined;
  return withLimits(shell, text ?? out.list(Workers, {}, ({ Name }) => Name), known);
}

async function readQueues(shell: Shell, prefix: string): Promise<string> {
  const { Queues, ...known } = await shell.client.listQueues({ prefix, signal: shell.signal });
  const text = shell.out.list(Queues, queueColumns, ({ Type }) => Type);
  return withLimits(shell, text, known);
}

function withLimits({ out }: Shell, text: string, known: { KnownSince: number; Complete: boolean }): string {
  const cut = known.Complete ? "" : "The list is cut. Narrow it with --prefix.";
  if (out.format !== "table") {
    if (cut) out.warn(noteOf(cut));
    return text;
  }
  const isYoung = text === "" && Date.now() - known.KnownSince < memoryMs;
  const young = isYoung ? ` This node knows only the polls of the last ${since(known.KnownSince)}.` : "";
  return (text || `None.${young}\n`) + (cut && `${cut}\n`);
}

/** A worker has one row for each type, and only the first names the worker. */
interface Row {
  readonly worker: WorkerOut | undefined;
  readonly type: WorkerOut["Types"][number] | undefined;
}

function rowsOf(worker: WorkerOut): Row[] {
  const [first, ...others] = worker.Types;
  return [{ worker, type: first }, ...others.map((type) => ({ worker: undefined, type }))];
}

const workerColumns: Columns<Row> = {
  WORKER: ({ worker }) => worker?.Name ?? "",
  STATUS: ({ worker }) => {
    if (!worker) return "";
    return worker.Active ? "active" : "gone";
  },
  "LAST POLL": ({ worker }) => (worker ? `${since(worker.LastPollAt)} ago` : ""),
  RUNS: ({ worker }) => `${worker?.Leases ?? ""}`,
  TYPE: ({ type }) => type?.Type ?? "",
  "VERSIONS OR ACTIVITIES": ({ type }) => type?.Serves?.join(", ") ?? "",
};

const queueColumns: Columns<QueueOut> = {
  TYPE: ({ Type }) => Type,
  PENDING: ({ Pending }) => `${Pending}`,
  OLDEST: ({ OldestPendingAt }) => (OldestPendingAt === undefined ? "" : since(OldestPendingAt)),
  RUNNING: ({ Running }) => `${Running}`,
  WORKERS: ({ Workers }) => `${Workers}`,
};
