/** The steps of a rolling upgrade of a site. */
import { expect, onTestFailed } from "vitest";
import { waitFor } from "../../e2e/harness.ts";
import { agreedHash } from "../../e2e/replicas.ts";
import type { Version } from "./builds.ts";
import type { Command } from "./customer.ts";
import { expectEffects } from "./effects.ts";
import type { Site } from "./site.ts";

export async function untilClusterVersion(site: Site, version: number): Promise<void> {
  const agreed = async () => (await site.cluster.call<{ ClusterVersion: number }>("/cluster")).body.ClusterVersion;
  await waitFor(`cluster version ${version}`, async () => (await agreed()) === version);
}

/** Starts the workers and two customers of the previous release, and a customer of today. */
export async function startPrograms(site: Site) {
  onTestFailed(() => console.error(site.output));
  const startPythons = (version: Version) => ["support.py", "payments.py"].map((one) => site.startPython(version, one));
  let pythons = startPythons("previous");
  const workers = await Promise.all([site.start("worker", "previous"), site.start("worker", "previous")]);
  const customer = (version: Version) => site.start("customer", version);
  const [old, otherOld, today] = await Promise.all([customer("previous"), customer("previous"), customer("today")]);
  const both = (command: Command, other = otherOld) => Promise.all([old.ask(command), other.ask(command)]);
  /** Runs of every kind begin before the change and end after it. A client of today needs nodes of today. */
  const across = async (replaced: "nodes" | "workers", change: () => Promise<void>) => {
    const other = replaced === "nodes" ? otherOld : today;
    for (const command of ["begin", "startLoad"] as const) await both(command, other);
    await Promise.all([change(), other.ask("burst")]);
    for (const command of ["finish", "stopLoad"] as const) await both(command, other);
  };
  const replaceWorkers = async (version: Version) => {
    for (const [at, worker] of workers.entries()) {
      await worker.stop();
      workers[at] = await site.start("worker", version);
    }
    await Promise.all(pythons.map((one) => one.stop()));
    pythons = startPythons(version);
  };
  const expectEnd = async () => {
    await Promise.all([...workers, ...pythons].map((one) => one.stop()));
    expect((await site.cluster.call("/state?status=paused")).body).toMatchObject({ States: [] });
    expectEffects(site);
    await agreedHash(site.cluster);
  };
  return { old, both, across, replaceWorkers, expectEnd };
}

export async function replaceNode(site: Site, id: string, version: Version, flags: readonly string[]): Promise<void> {
  await site.cluster.kill(id, "SIGTERM");
  await site.startNode(id, version, flags);
  // An alarm, such as that for replicas that differ, would make it fail.
  await site.slct(version, "wait", "--healthy");
}
