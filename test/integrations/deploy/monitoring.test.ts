/** The alerts and the dashboard: promtool evaluates them, and a real node has every series that they select. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { otherWorkflows, workflowsMax } from "../../../cluster/inspect/work.ts";
import { createClient } from "../../../sdk/client.ts";
import { Failure, worker, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { errorCodes } from "../../../protocol/errors.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { deployFile, run, scratch, shipped } from "../../deploy/files.ts";
import { needs } from "../../needs.ts";

const { groups } = parse(shipped("slct.rules.yml")) as { groups: { rules: { alert: string; expr: string }[] }[] };
const rules = groups.flatMap((group) => group.rules);
const { panels } = JSON.parse(shipped("grafana.json")) as { panels: { targets: { expr: string }[] }[] };
const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr.replaceAll("$__rate_interval", "1m")));

/** Values of each series, one a minute, in the notation of promtool. They belong to n1 unless they name a node. */
type Series = Readonly<Record<string, string>>;

const healthy: Series = { up: "1x20", slct_raft_leader: "1x20" };
const slow = (name: string): Series => ({
  [`slct_${name}_seconds_bucket le="0.05"`]: "0+90x20",
  [`slct_${name}_seconds_bucket le="5"`]: "0+100x20",
  [`slct_${name}_seconds_bucket le="+Inf"`]: "0+100x20",
});
const responds = (code: string, route = "/state/:id") => `slct_http_answers_total code="${code}" route="${route}"`;
const ended = (code: string) => `slct_host_sessions_ended_total code="${code}"`;

const stories: readonly (readonly [name: string, series: Series, alerts: readonly string[]])[] = [
  [
    "a restart",
    { up: "1x5 0 1x13", slct_raft_leader: "1x5 stale 1x13", slct_leader_changes_total: "1x5 2 3 1 2x11" },
    [],
  ],
  ["a follower is down", { 'up instance="n2"': "0x20" }, ["NodeDown"]],
  ["all nodes are down", { up: "0x20", slct_raft_leader: "1 stale" }, ["NodeDown", "NoLeader"]],
  ["no majority", { slct_raft_leader: "0x20" }, ["NoLeader"]],
  ["no targets", { up: "1 stale" }, ["NotScraped"]],
  [
    "a follower is cut off",
    { slct_raft_commit_index: "9+60x20", 'slct_raft_applied_index instance="n2"': "9x20" },
    ["NodeBehind"],
  ],
  [
    "a follower keeps up",
    { slct_raft_commit_index: "9+60x20", 'slct_raft_applied_index instance="n2"': "0+60x20" },
    [],
  ],
  ["a certificate ends in a day", { slct_certificate_expiry_timestamp_seconds: "86400x20" }, ["CertificateEnds"]],
  ["a certificate ends in a month", { slct_certificate_expiry_timestamp_seconds: "2592000x20" }, []],
  ["a disk fills", { 'slct_alarm kind="disk_low"': "1x20" }, ["Alarm"]],
  ["records differ", { 'slct_alarm kind="state_mismatch"': "1x20" }, ["CriticalAlarm"]],
  ["an election a minute", { slct_leader_changes_total: "1+1x20" }, ["LeaderChanges"]],
  ["overload", { [responds("ok")]: "0+90x20", [responds("overloaded")]: "0+10x20" }, ["RequestsFail"]],
  ["only probes fail", { [responds("ok")]: "0+90x20", [responds("no_leader", "/readyz")]: "0+30x20" }, []],
  ["slow commits", slow("commit"), ["SlowCommits"]],
  ["a slow disk", slow("log_sync"), ["SlowDisk"]],
  ["late timers", slow("timer_lag"), ["TimersLate"]],
  ["many waits", { slct_waits_open: "9000x20" }, ["ManyWaits"]],
  ["a state is paused", { 'slct_states status="paused"': "2x5 3x14" }, ["StatesPaused"]],
  ["states stay paused", { 'slct_states status="paused"': "2x20" }, []],
  [
    "a run is paused",
    { 'slct_states status="paused"': "2x5 3x14", 'slct_runs status="paused"': "0x5 1x14" },
    ["RunsPaused"],
  ],
  ["a store fails", { 'slct_alarm kind="store_failing"': "1x20" }, ["StoreFailing"]],
  ["a compensation has failed", { slct_runs_owed: "1x20" }, ["CompensationOwed"]],
  ["workers are too slow", { slct_backlog_age_seconds: "0+60x20", slct_worker_missing: "0x20" }, ["BacklogOld"]],
  ["a worker is missing", { slct_backlog_age_seconds: "0+60x20", slct_worker_missing: "1x20" }, ["WorkerMissing"]],
  [
    "the leader changes every four minutes while a worker is missing",
    {
      slct_worker_missing: "1x3 stale _x3 1x3 stale",
      'slct_worker_missing instance="n2"': "_x4 1x3 stale _x3 1x3 stale",
    },
    ["WorkerMissing"],
  ],
  ["workers are replaced", { slct_backlog_age_seconds: "0 60 120 0x17", slct_worker_missing: "0 1 1 0x17" }, []],
  ["a short hold", { slct_hold_age_seconds: "0+60x20" }, []],
  ["a forgotten hold", { slct_hold_age_seconds: "3000+60x20" }, ["HoldLong"]],
  ["a receiver is down", { slct_callback_hosts_down: "1x20" }, ["CallbackHostDown"]],
  ["the thread of a host dies", { slct_host_restarts_total: "0x5 1x14" }, ["HostRestarted"]],
  ["a worker keeps losing its session", { [ended("bad_request")]: "1+1x20" }, ["HostSessionsFail"]],
  ["workers are deployed, and one freezes", { [ended("stopped")]: "1+9x20", [ended("timeout")]: "1x5 2x14" }, []],
  ["many sessions", { slct_host_sessions: "250x20" }, ["HostManySessions"]],
  ["a host is short of memory", { slct_host_heap_bytes: "300000000x20" }, ["HostMemory"]],
  ["a host collects its garbage", { slct_host_heap_bytes: "300000000x5 90000000 300000000x5 90000000x7" }, []],
];

function inputOf([written, values]: [string, string]): object {
  const [name, ...labels] = written.split(" ");
  if (!written.includes("instance=")) labels.push('instance="n1"');
  return { series: `${name}{job="slct",cluster="prod",${labels.join()}}`, values };
}

async function promtool(command: string, content: object): Promise<string> {
  const file = join(scratch(), "input.yml");
  writeFileSync(file, JSON.stringify(content));
  return (await run("promtool", [command, "rules", file])).stdout;
}

test.runIf(needs("promtool"))("Prometheus accepts its settings and the rules", async () => {
  const dir = scratch();
  cpSync(deployFile("."), dir, { recursive: true });
  writeFileSync(join(dir, "prometheus.token"), "token");
  const { stdout } = await run("promtool", ["check", "config", join(dir, "prometheus.yml")]);
  expect(stdout).toContain(`${rules.length} rules found`);
});

test.runIf(needs("promtool"))("each fault fires its alerts and no others", async () => {
  const covered = stories.flatMap(([, , alerts]) => alerts.map((alert) => `Slct${alert}`));
  expect(new Set(covered)).toEqual(new Set(rules.map(({ alert }) => alert)));
  const tests = stories.map(([name, series, alerts]) => ({
    name,
    interval: "1m",
    input_series: Object.entries({ ...healthy, ...series }).map(inputOf),
    promql_expr_test: [
      {
        expr: 'max by (alertname) (max_over_time(ALERTS{alertstate="firing"}[20m]))',
        eval_time: "20m",
        exp_samples: alerts.map((alert) => ({ labels: `{alertname="Slct${alert}"}`, value: 1 })),
      },
    ],
  }));
  expect(await promtool("test", { rule_files: [deployFile("slct.rules.yml")], tests })).toContain("SUCCESS");
});

test.runIf(needs("promtool"))("the queries of the dashboard are PromQL", async () => {
  const group = { name: "dashboard", rules: queries.map((expr, i) => ({ record: `query${i}`, expr })) };
  expect(await promtool("check", { groups: [group] })).toContain(`${queries.length} rules found`);
});

test("a node has every metric and label value that the alerts and the dashboard name", async () => {
  const cluster = await ProcessCluster.open(1);
  onTestFinished(() => cluster.close());
  await cluster.call("/run/order%2F1", { method: "PUT" });
  for (const path of ["/healthz", "/readyz", "/metrics"]) await cluster.call(path);
  const { body } = await cluster.call<string>("/metrics");
  const all = [...rules.map(({ expr }) => expr), ...queries].join("\n");
  const selectors = [...all.matchAll(/((?:slct|process)_\w+)(\{.*?\})?/g)];
  expect(selectors.length).toBeGreaterThan(panels.length);
  for (const [, name = "", labels = ""] of selectors) {
    expect(body).toContain(`# TYPE ${name.replace(/_bucket$/, "")} `);
    for (const [, label, values = ""] of labels.matchAll(/(\w+)[=!~]+"(.*?)"/g))
      for (const value of values.split("|")) {
        // A code has a series only after its first response, and Prometheus adds the cluster.
        if (label === "code") expect([...errorCodes, "stopped"]).toContain(value);
        else if (label === "workflow") expect(value).toBe(otherWorkflows);
        else if (label !== "cluster" && label !== "job")
          expect(body).toMatch(new RegExp(`^${name}\\{.*${label}="${value}"`, "m"));
      }
  }
});

const failing = (p: RunContext, name: string) => p.step(name, () => Promise.reject(new Failure("declined")));
const saga = (name: string, undo: (p: RunContext) => PromiseLike<unknown>) =>
  workflow(name, { version: 1 }, async (p) => {
    p.defer(() => undo(p));
    await failing(p, "charge");
  });
const workflows = [
  saga("declined", (p) => p.step("release", () => null)),
  saga("owing", (p) => failing(p, "release")),
  workflow("buggy", { version: 1 }, () => Promise.reject(new TypeError("a bug"))),
  workflow("outdated", { version: 1 }, () => Promise.resolve(null)),
];

/** The samples of all nodes, each with the label of its node. */
async function scrapeAll(cluster: ProcessCluster): Promise<(readonly [series: string, value: number])[]> {
  const scrape = async (node: string) => {
    const { body } = await cluster.call<string>("/metrics", { node });
    return [...body.matchAll(/^(slct_\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
      ([, name, labels = "", value]) =>
        [`${name}{job="slct",cluster="prod",instance="${node}",${labels}}`, Number(value)] as const,
    );
  };
  return (await Promise.all(cluster.ids.map(scrape))).flat();
}

test.runIf(needs("promtool"))("three real nodes fire one alert for each problem, also beyond the bound", async () => {
  const cluster = await ProcessCluster.open(3);
  onTestFinished(() => cluster.close());
  const client = createClient({ endpoints: cluster.ids.map((id) => cluster.member(id).api), namespace: "shop" });
  const running = worker({ client, workflows, warn: () => undefined });
  onTestFinished(() => running.stop());
  const start = (id: string, body = {}) => cluster.call(`/run/${encodeURIComponent(id)}`, { method: "PUT", body });
  for (const name of ["declined", "owing", "buggy", "lonely"]) await start(`shop:${name}/1`);
  await start("shop:outdated/1", { CodeVersion: 2 });

  const expectAlerts = async (sums: Readonly<Record<string, number>>, alerts: readonly string[]) => {
    const samples = await waitFor("the metrics", async () => {
      const all = await scrapeAll(cluster);
      const sumOf = (pattern: string) =>
        all.reduce((sum, [series, value]) => sum + (new RegExp(pattern).test(series) ? value : 0), 0);
      return Object.entries(sums).every(([pattern, sum]) => sumOf(pattern) === sum) && all;
    });
    const promql_expr_test = [
      {
        expr: 'count by (alertname, namespace, workflow) (ALERTS{alertstate="firing", workflow!~"w.*"})',
        eval_time: "10m",
        exp_samples: alerts.map((labels) => ({ labels: `{${labels}}`, value: 1 })),
      },
    ];
    const steady = samples.map(([series, value]) => ({ series, values: `${value}x10` }));
    const input_series = [...steady, inputOf(["up", "1x10"])];
    const tests = [{ interval: "1m", input_series, promql_expr_test }];
    expect(await promtool("test", { rule_files: [deployFile("slct.rules.yml")], tests })).toContain("SUCCESS");
    return samples.filter(([series]) => series.includes("workflow=")).length;
  };
  const alert = (name: string, of: string) => `alertname="Slct${name}",namespace="shop",workflow="${of}"`;
  const alerts = [
    alert("CompensationOwed", "owing"),
    alert("RunsPaused", "buggy"),
    alert("WorkerMissing", "lonely"),
    alert("WorkerMissing", "outdated"),
  ];
  const sums = { runs_owed: 1, "slct_runs.*paused": 1, "slct_runs.*failed": 2 };
  await expectAlerts({ ...sums, worker_missing: 2 }, alerts);

  await client.hold("shop:lonely/");
  const held = { "slct_runs.*held": 1, 'backlog.*"lonely"': 0, worker_missing: 1 };
  await expectAlerts({ ...sums, ...held }, alerts.toSpliced(2, 1));
  const holds = (await scrapeAll(cluster)).filter(([series]) => series.startsWith("slct_hold"));
  expect(holds).toEqual([[expect.stringContaining('namespace="shop",workflow="lonely"'), expect.any(Number)]]);
  await client.release("shop:lonely/");

  await Promise.all(Array.from({ length: workflowsMax + 50 }, (_, n) => start(`w${n}/1`)));
  const further = `alertname="SlctWorkerMissing",workflow="${otherWorkflows}"`;
  const series = await expectAlerts({ ...sums, worker_missing: workflowsMax + 52 }, [...alerts, further]);
  expect(series).toBe(9 * (workflowsMax + 1));
});
