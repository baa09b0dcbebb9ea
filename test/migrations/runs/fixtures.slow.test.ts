/** Today's worker finishes the runs that each release has left at any moment, and repeats no finished step. */
import { describe, expect, test } from "vitest";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import type { MemoryNode } from "../../../src/testing/memory-node.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { Stage, type Story } from "../../sdk/takeover/relay.ts";
import { clusterVersions, readFixture, type Moment, type Release } from "./fixtures.ts";
import { recordedStories } from "./stories.ts";

async function finish(story: Story, { nowMs, index, records, world }: Moment): Promise<void> {
  const cluster = createTestCluster();
  const node = cluster.node as MemoryNode;
  cluster.time.step(nowMs);
  await node.load({ index, records });
  node.rise(newestVersion);
  const stage = new Stage(cluster, story, {}, world);
  try {
    await stage.finish();
  } finally {
    await stage.close();
  }
}

describe.for(Object.keys(clusterVersions) as Release[])("%s", (release) => {
  const fixture = readFixture(release);
  const stories = Object.entries(recordedStories).filter(
    ([, { since = release, until = release }]) => since <= release && release <= until,
  );

  test.for(stories)("%s", async ([name, story]) => {
    const moments = fixture[name] ?? [];
    expect(moments).not.toEqual([]);
    for (const [at, moment] of moments.entries())
      await finish(story, moment).catch((cause: unknown) => {
        throw new Error(`failed after moment ${at + 1} of ${moments.length}`, { cause });
      });
  });
});
