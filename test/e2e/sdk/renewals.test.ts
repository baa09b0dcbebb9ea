/**
 * The subscription of examples/renewals goes through all its deployments. Each one is checked first, and kills
 * the old worker in the middle of a charge. No charge is repeated or lost.
 */
import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import * as clean from "../../../examples/renewals/clean.ts";
import * as rollback from "../../../examples/renewals/rollback.ts";
import * as v1 from "../../../examples/renewals/v1.ts";
import * as v2 from "../../../examples/renewals/v2.ts";
import * as v3 from "../../../examples/renewals/v3.ts";
import { createClient } from "../../../sdk/client.ts";
import { check } from "../../../sdk/sdk.ts";
import { builtFile, projectDir } from "../../../src/cli/local/project.ts";
import { slct } from "../cli/command.ts";
import { ProcessCluster, waitFor } from "../harness.ts";

const deployments = { v2, v3, rollback, clean };
const built = (name: string) => builtFile(`examples/renewals/${name}.js`);

test("three versions, a rollback and a cleanup charge each cycle once", async () => {
  const cluster = await ProcessCluster.open(1);
  onTestFinished(() => cluster.close());
  const { api } = cluster.member(await cluster.leader());
  const client = createClient(api);
  const billing = await openBilling();
  const checked = (file: string, ...flags: string[]) => slct(api, ["run", "check", file, ...flags]);
  const subscribe = ({ subscription }: typeof v1, customer: string, period: string) =>
    client.start(subscription, { customer, period }, { id: customer });
  const stop = async (customer: string) => {
    await client.run(`subscription/${customer}`).tell("stop", null);
    const cycles = await client.run<number>(`subscription/${customer}`).result({ wait: "30s" });
    expect(billing.cycles("charge", customer)).toEqual(Array.from({ length: cycles }, (_, n) => n + 1));
  };

  let worker = startWorker("v1", { api, url: billing.url });
  const deploy = async (name: keyof typeof deployments) => {
    const { workflows } = deployments[name];
    expect(await check({ client, workflows })).toMatchObject({ ok: true });
    const cycle = await billing.inNextCharge("ada", () => worker.kill("SIGKILL"));
    worker = startWorker(name, { api, url: billing.url });
    await waitFor("two more cycles", () => billing.cycles("charge", "ada").includes(cycle + 2), 30_000);
    return cycle;
  };
  await Promise.all([
    subscribe(v1, "ada", "200ms"),
    subscribe(v1, "bob", "330ms"),
    subscribe(v1, "yearly", "365 days"),
  ]);
  // If its worker died before it has stored the charge, this run would continue with the next version.
  await waitFor("the stored yearly charge", async () => {
    const isCharged = billing.cycles("charge", "yearly").length > 0;
    return isCharged && (await client.run("subscription/yearly").get()).Status === "waiting";
  });

  await deploy("v2");
  const third = await deploy("v3");
  // To deploy the old code again is no rollback.
  const back = await checked(built("v2"), "-o", "json");
  expect([back.code, JSON.parse(back.out)]).toMatchObject([
    1,
    { findings: [{ code: "no_version", version: "3" }, { verdict: "keep" }] },
  ]);
  const fourth = await deploy("rollback");
  await subscribe(v3, "late", "200ms");

  const early = await checked(join(projectDir, "examples/renewals/clean.ts"));
  expect(early.out).toMatch(/^BREAKS .*subscription\/yearly.*"step receipt" \(clean\.ts:\d+\)/m);
  await stop("yearly");
  const canGo = async () => {
    const { findings } = await check({ client, workflows: rollback.workflows });
    return findings.every(({ verdict }) => verdict === "remove");
  };
  await waitFor("the end of the old ways", canGo, 30_000);
  const { code, out } = await checked(built("rollback"));
  expect([code, out.match(/(?<=^REMOVE {2})\S+/gm)]).toEqual([0, ["p.since(2)", "p.since(3)", "p.since(4)"]]);
  await deploy("clean");

  await Promise.all(["ada", "bob", "late"].map(stop));
  const screened = billing.cycles("screen", "ada");
  expect([screened[0], screened.at(-1)]).toEqual([third + 1, fourth]);
  expect([billing.cycles("screen", "late"), billing.cycles("receipt", "yearly")]).toEqual([[], []]);
}, 120_000);

function startWorker(deployment: string, { api, url }: { api: string; url: string }) {
  const env = { SLCT_ENDPOINTS: api, BILLING_URL: url };
  const child = spawn(process.execPath, [built("worker"), deployment], { env, stdio: "ignore" });
  onTestFinished(() => void child.kill("SIGKILL"));
  return child;
}

/** Does the first request with each idempotency key. So a new key repeats a charge, and a key that another step had loses it. */
async function openBilling() {
  const done = new Map<unknown, { what: string; cycle: number }>();
  const requests = new EventEmitter();
  const server = createServer(({ url = "", headers: { "idempotency-key": key } }, response) => {
    const [, action, customer, cycle] = url.split("/");
    const what = `${action} ${customer}`;
    if (!done.has(key)) done.set(key, { what, cycle: Number(cycle) });
    if (!requests.emit(what, Number(cycle))) response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    cycles: (action: string, customer: string) =>
      [...done.values()].flatMap(({ what, cycle }) => (what === `${action} ${customer}` ? cycle : [])),
    /** The charge is made, and gets no response. @returns its cycle */
    async inNextCharge(customer: string, act: () => void): Promise<number> {
      const [cycle] = (await once(requests, `charge ${customer}`)) as [number];
      act();
      return cycle;
    },
  };
}
