/** What the tests of runs share: steps that take virtual time, and a timeline as text. */
import { onTestFinished } from "vitest";
import type { Client, Fetch, RecordOut, TimelineOut } from "../../sdk/client.ts";
import { worker, type WorkerOptions } from "../../sdk/sdk.ts";
import { cluster } from "../sdk/cluster-fixture.ts";

export function work<T>(ms: number, value?: T): Promise<T> {
  return new Promise((resolve) => cluster.time.after(ms, () => resolve(value as T)));
}

/** The cluster does not know this worker, so its time moves while a step runs. */
export function startWorker(options: Omit<WorkerOptions, "client">) {
  const [own, never] = [cluster, new Promise<never>(() => undefined)];
  let isDead = false;
  const kill = () => void (isDead = true);
  onTestFinished(kill);
  const fetch: Fetch = async (url, init) => {
    const response = isDead
      ? never
      : await own
          .fetch(url, init)
          .catch((error: unknown) => (init.signal?.aborted ? Promise.reject(error as Error) : never));
    return isDead ? never : response;
  };
  const client = own.newClient({ fetch });
  const started = worker({
    cached: 0,
    warn: () => undefined,
    ...options,
    client,
    clock: own.time,
  });
  return { worker: started, kill, stop: () => started.stop() };
}

/** Moves time. */
export function pass(ms: number): Promise<void> {
  return cluster.complete(work(ms));
}

export async function recordsOf(id: string, client: Client = cluster.client): Promise<readonly RecordOut[]> {
  return (await client.getTimeline(id)).Records;
}

/** Times count from `startMs`, and keys that are secrets are cut. */
export function timelineText({ Records, Totals, Missing }: TimelineOut, startMs: number): string {
  const time = (at: number | undefined) => (at === undefined ? "" : at - startMs);
  const line = (record: RecordOut) => {
    const { Op, Kind, Name, Status, StartedAt, EndedAt, DueAt, SentAt, Attempt, Attempts, Cases = [], Case } = record;
    const { QueuedMs, Worker, Child, From, Output, Cut, Error, Past, Iteration, Problem } = record;
    const tries = Attempts?.map((one) => `${one.Attempt}@${time(one.StartedAt)} ${one.Error.Message}`).join(", ");
    const won = Cases.length > 1 ? `${Case ?? "?"} of ${Cases.map(({ Op }) => Op).join("|")}` : undefined;
    const notes = {
      ...{
        queued: QueuedMs || undefined,
        due: DueAt && time(DueAt),
        case: won,
        attempt: Attempt === 1 ? undefined : Attempt,
      },
      ...{
        on: Worker,
        tries: tries && `[${tries}]`,
        child: Child,
        from: From,
        sent: SentAt && time(SentAt),
        Iteration,
        Problem,
        Past,
      },
      ...{
        "=": Cut ? `${Cut} characters` : JSON.stringify(Output),
        "✗": Error && `${Error.Code ?? ""}: ${Error.Message}`,
      },
    };
    const more = Object.entries(notes).flatMap(([name, value]) =>
      value === undefined ? [] : `${name.toLowerCase()} ${value}`,
    );
    return [Op, Kind, Name ?? [], Status, `${time(StartedAt)}…${time(EndedAt)}`, ...more].flat().join(" ");
  };
  const totals = (Totals ?? []).map(({ Name, Count, Ms }) => `total: ${Name} ${Count} times, ${Ms} ms`);
  const missing = Missing ? [`missing: ${Missing.join()}`] : [];
  return [...Records.map(line), ...totals, ...missing].join("\n").replace(/[0-9a-f]{32}/g, "…");
}
