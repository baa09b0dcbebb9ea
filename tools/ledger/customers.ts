/**
 * What the users of the program do: they start runs, and send them signals, requests and approvals.
 */
import { runPath } from "../../protocol/http/paths.ts";
import { deskOf } from "./program/application.ts";
import { isWorkflowName, uses, type Deed, type Overlap } from "./case.ts";
import { isOpen, lastOfEach, type Run } from "./history.ts";
import { nth, type Stage, type Venue } from "./stage.ts";

/** The key and the tenant of each run that a story can start. */
const orders = [
  { key: "a", tenant: "x" },
  { key: "b", tenant: "x" },
  { key: "c", tenant: "y" },
  { key: "d", tenant: "y" },
  { key: "e", tenant: "x" },
];
const minuteMs = 60_000;
const scheduledMinutes = [2, 4, 6];

export async function start(stage: Stage, deed: Extract<Deed, { do: "start" }>): Promise<void> {
  const { count = 1, priority, way } = deed;
  const { client, cluster, history } = stage;
  const started = history.all("started").length;
  for (const { key, tenant } of orders.slice(started, started + count)) {
    history.add({ is: "started", id: `main/${key}`, priority: priority ?? 0, way });
    const input = { origin: key, tenant: deed.tenant ?? tenant };
    if (way === "http") await stage.http("PUT", runPath(`main/${key}`), { Input: input, Priority: priority });
    else if (way === "name") await client.start("main", input, { id: key, priority });
    else await client.start(stage.main, input, { id: key, priority });
    await cluster.advance(10);
  }
}

/** A story has at most one schedule. Its expression names a day, so it is silent while the retention passes. */
export async function schedule(stage: Stage, overlap: Overlap): Promise<void> {
  const { client, cluster, history, fleet, sdk } = stage;
  if (fleet.isDown || history.all("scheduled").length > 0) return;
  // All three times must be in one hour.
  if (new Date(cluster.time.now()).getUTCMinutes() >= 50) await cluster.advance("10m");
  const thisMinuteMs = Math.ceil(cluster.time.now() / minuteMs) * minuteMs;
  const now = new Date(thisMinuteMs);
  const times = scheduledMinutes.map((minutes) => new Date(thisMinuteMs + minutes * minuteMs));
  const minutes = times.map((time) => time.getUTCMinutes()).join(",");
  const cron = `${minutes} ${now.getUTCHours()} ${now.getUTCDate()} ${now.getUTCMonth() + 1} *`;
  const options = { cron, overlap, missed: overlap === "allow" ? "all" : "one" } as const;
  const { error } = await stage.outcomeOf(sdk.schedules(client).set("tick", stage.main, { tenant: "x" }, options));
  const ids = error ? [] : times.map((time) => `main/tick-${time.toISOString()}`);
  history.add({ is: "scheduled", overlap, ids });
  // The rule compares the runs of two looks.
  await stage.look();
}

export async function tell(stage: Venue, number: number | undefined, count: number): Promise<void> {
  const run = await listener(stage, "signal", number);
  if (run === undefined) return;
  for (let sent = 0; sent < count; sent++) {
    const value = `signal ${stage.nextNumber()}`;
    const { error } = await stage.outcomeOf(stage.client.run(run.ID).tell("note", value));
    if (error === undefined) stage.history.add({ is: "told", run, value });
  }
}

/** The story continues while the caller waits for the response. */
export async function ask(stage: Stage, number: number | undefined): Promise<void> {
  const run = await listener(stage, "request", number);
  if (run === undefined) return;
  const value = `question ${stage.nextNumber()}`;
  const record = (response: unknown) =>
    stage.history.add({ is: "asked", run, value, response: response as string | Error });
  stage.history.note(`${run.ID} is asked "${value}"`);
  stage.client.run(run.ID).ask("question", value, { wait: "30s" }).then(record, record);
}

/** Resolves each promise that was mailed, with the last quote that came with it. */
export async function approve(stage: Venue): Promise<void> {
  const mails = stage.history.all("call").flatMap(({ path, mail }) => (mail ? [{ ...mail, path }] : []));
  for (const { promise, quote, path } of lastOfEach(withPromisesOfForks(stage, mails), (mail) => mail.promise)) {
    const { error } = await stage.outcomeOf(stage.client.resolve(promise, quote));
    if (error === undefined) stage.history.add({ is: "approved", path, quote });
  }
}

/** A fork may have skipped the mail. Its dry run then names its own promise, which stands for that of the original. */
function withPromisesOfForks<Mail extends { readonly promise: string }>(
  { history }: Venue,
  mails: readonly Mail[],
): Mail[] {
  const all = [...mails];
  for (const { run, dryRun, refusal } of history.all("verb")) {
    for (const warning of refusal ? [] : (dryRun?.Warnings ?? [])) {
      const [, fork, promise] = /^(\S+) has its own promise (\S+),/.exec(warning) ?? [];
      if (fork === undefined || promise === undefined) continue;
      const mail = all.findLast((one) => one.promise === promise.replace(fork, run.ID));
      // A mail of the fork itself counts more, so this one comes first.
      if (mail) all.unshift({ ...mail, promise });
    }
  }
  return all;
}

/** Starts the desk. That has no effect while its run is open. */
export async function startDesk({ client, sdk, played, history }: Stage): Promise<void> {
  if (!uses(played.program, "ask")) return;
  const { created } = await client.start(deskOf(sdk), null, { id: "1", ifEnded: "restart" });
  if (created) history.note("a new run of the desk starts");
}

async function listener(stage: Venue, kind: "signal" | "request", number?: number): Promise<Run | undefined> {
  const kinds = kind === "signal" ? ([kind, "listen", "offer"] as const) : [kind];
  const listens = ({ Type }: Run) =>
    isWorkflowName(Type) && kinds.some((one) => uses(stage.played.program, one, [Type]));
  return nth((await stage.look()).filter(isOpen).filter(listens), number);
}
