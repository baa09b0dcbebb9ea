/** The steps of a rolling upgrade of a site. */
import { expect, onTestFailed } from "vitest";
import { waitFor } from "../harness.js";
import { agreedHash } from "../replicas.js";
import type { Command } from "./customer.js";
import { expectEffects } from "./effects.js";
import { Site, type SiteOptions, type Version } from "./site.js";

export const ids = ["n1", "n2", "n3"];

const clusterVersionOf = { "0.2.0": 2, "0.3.0": 2, "0.4.0": 3 };

export async function startCluster(version: Exclude<Version, "today">, options?: SiteOptions): Promise<Site> {
  const site = await Site.open(options);
  await Promise.all(ids.map((id) => site.startNode(id, version)));
  await untilClusterVersion(site, clusterVersionOf[version]);
  return site;
}

export async function untilClusterVersion(site: Site, version: number): Promise<void> {
  const agreed = async () => (await site.cluster.call<{ ClusterVersion: number }>("/cluster")).body.ClusterVersion;
  await waitFor(`cluster version ${version}`, async () => (await agreed()) === version);
}

/** Starts three workers and a customer of a release, and a customer of today. */
export async function startPrograms(site: Site, release: Version) {
  onTestFailed(() => console.error(site.output));
  // In cluster version 2, today's workers leave workflows with limits to those of a release.
  const [limited, ...workers] = await Promise.all([
    site.start("limited", release),
    site.start("worker", release),
    site.start("worker", release),
  ]);
  const [old, today] = await Promise.all([site.start("customer", release), site.start("customer", "today")]);
  /** The customers that get the commands of `both` and `across`. */
  const customers = new Set([old, today]);
  const both = async (...commands: Command[]) => {
    for (const command of commands) await Promise.all([...customers].map((one) => one.ask(command)));
  };
  /** Runs of every kind begin before the change and end after it. */
  const across = async (change: () => Promise<void>) => {
    await both("begin", "startLoad");
    await Promise.all([change(), (customers.has(today) ? today : old).ask("burst")]);
    await both("finish", "stopLoad");
  };
  const replaceWorker = async (version: Version) => {
    await workers.shift()?.stop();
    workers.push(await site.start("worker", version));
  };
  const expectEnd = async () => {
    await Promise.all([limited, ...workers].map((one) => one.stop()));
    expect((await site.cluster.call("/state?status=paused")).body).toMatchObject({ States: [] });
    expectEffects(site);
    await agreedHash(site.cluster);
  };
  return { old, today, limited, customers, both, across, replaceWorker, expectEnd };
}

/** @param command the release of the command that waits for the node */
export async function replaceNode(
  site: Site,
  id: string,
  version: Version,
  { command } = { command: version },
): Promise<void> {
  await site.cluster.kill(id, "SIGTERM");
  await site.startNode(id, version);
  // An alarm, such as that for replicas that differ, would make it fail.
  await site.slct(command, "wait", "--healthy");
}
