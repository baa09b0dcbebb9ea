/**
 * The stories of test/stories, with each SDK and in each way.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { needs } from "../../needs.ts";
import { Cutter } from "../../stories/cutter.ts";
import { Play } from "../../stories/play.ts";
import { reference, Stage, type Setup } from "../../stories/stage.ts";
import { needsOwnProgram, readStories } from "../../stories/story.ts";
import { ProcessCluster } from "../../e2e/harness.ts";

const ways = ["plain", "with replays", "with new sessions"] as const;
const python = (version: string) => [`python${version}`, "python/tests/stories.py"];
const given = process.env["STORY_PROGRAM"]?.split(" ");
/** By default each SDK plays in one way, because a way starts some 30 programs. */
const waysOr = (usual: (typeof ways)[number], all: readonly string[] = ways) =>
  process.env["STORY_WAYS"] === "all" ? all : [usual];
const sdks = given
  ? [{ name: "the given SDK", command: given, ways }]
  : [
      { name: "TypeScript", command: reference, ways: waysOr("plain", ways.slice(0, 2)) },
      { name: "the oldest Python", command: python("3.11"), ways: waysOr("with new sessions") },
      { name: "the newest Python", command: python("3.14"), ways: waysOr("with replays") },
    ];

let cluster: ProcessCluster;
const values = mkdtempSync(join(tmpdir(), "slct-values-"));
beforeAll(async () => void (cluster = await ProcessCluster.open(1, ["--values-to", pathToFileURL(values).href])));
afterAll(async () => {
  await cluster.close();
  rmSync(values, { recursive: true });
});

for (const { name, command, ways: own } of sdks)
  describe.runIf(needs(command[0] ?? "")).each(own)(`${name}, %s`, (way) => {
    let [setup, shared, cutter]: [Setup, Stage, Cutter | undefined] = [] as never;

    beforeAll(async () => {
      const { api } = cluster.member("n1");
      cutter = way === "with new sessions" ? new Cutter(api) : undefined;
      setup = { api, endpoint: (await cutter?.listen()) ?? api, command, cached: way === "with replays" ? 0 : 1000 };
      shared = new Stage(setup);
      shared.startPeer();
    });

    afterAll(async () => {
      await shared.close();
      cutter?.close();
      expect(cutter?.cuts).not.toBe(0);
    });

    test.concurrent.for(readStories())("%s", async (named, { expect, onTestFailed, onTestFinished }) => {
      const stage = needsOwnProgram(named[1]) ? new Stage(setup, named[1].Code) : shared;
      onTestFailed(() => console.error(stage.log));
      if (stage !== shared) onTestFinished(() => stage.close());
      await new Play(stage, named, expect).run();
    });
  });
