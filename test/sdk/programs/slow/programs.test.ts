/**
 * Small programs get the same values from the SDK of each release and from today's. To add one, write a row into one of the
 * tables. changes.ts says how a row allows a difference.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import type { RunContext } from "../../../../sdk/sdk.js";
import { createTestCluster } from "../../../../src/testing/testing.js";
import { releases, type Version } from "../../releases.js";
import { breaks, type Programs } from "../changes.js";
import { errors } from "../errors.js";
import { mended } from "../mended.js";
import { operations } from "../operations.js";
import { main, play, type Stage } from "../stage.js";
import { values } from "../values.js";

const programs = [values, errors, operations, mended].flatMap((table: Programs) => Object.entries(table));
const versions = Object.keys(releases) as Version[];

describe.for([
  ["workers that keep their runs", {}],
  ["workers that replay after each wait", { cached: 0, linger: 0 }],
] as const)("%s", ([, defaults]) => {
  test.for(programs)("%s", async ([, { since = "0.1.0", run, changes = {} }]) => {
    const [first = since, ...later] = versions.slice(versions.indexOf(since));
    expect(later, "the releases that change it").toEqual(expect.arrayContaining(Object.keys(changes)));
    let before = await play(run, releases[first], defaults);
    for (const version of later) {
      const [value, change] = [await play(run, releases[version], defaults), changes[version]];
      if (change === undefined) expect.soft(value, `${version} changes the value`).toStrictEqual(before);
      else {
        expect.soft(value, `${version} no longer changes the value`).not.toStrictEqual(before);
        expect.soft({ from: before, to: value }, version).toStrictEqual({ from: change.from, to: change.to });
      }
      if (change === undefined || !("isUndone" in change)) before = value;
    }
  });
});

describe("workers of 0.4.0 and of today continue each other's process", () => {
  /** In each turn a worker of that release gets one value from the channel `paid`. */
  async function relay(code: (p: RunContext) => Promise<unknown>, turns: [Version, unknown][]): Promise<unknown> {
    const cluster = createTestCluster();
    const { client, fetch, time: clock } = cluster;
    await client.start({ name: "main", version: "1" }, null, { id: "1" });
    for (const [version, value] of turns) {
      const sdk = releases[version];
      const own = { client: sdk.createClient({ endpoints: "http://memory", fetch, clock }), clock, warn: () => null };
      const worker = sdk.worker({ ...own, processes: [sdk.process("main", { version: 1 }, code)] });
      await cluster.complete(client.send("paid", value, { wait: "1m" }));
      await cluster.advance("1s");
      await cluster.complete(worker.stop());
    }
    const { Output } = await client.getRun("main/1");
    await cluster.close();
    return Output;
  }

  test("that has refused a value of a channel", async () => {
    const paid = releases.today.channel("paid", z.number());
    const code = async (p: RunContext) => [await p.recv(paid), await p.recv(paid)];
    expect(
      await relay(code, [
        ["0.4.0", "wrong"],
        ["today", 1],
        ["0.4.0", 2],
      ]),
    ).toEqual([1, 2]);
  });

  test("that has lost its unused bytes, and has kept the others", async () => {
    const code = async (p: RunContext) => {
      const key = await p.step("key", () => new Uint8Array([7]));
      await p.step("render", () => new Uint8Array(3_300_000));
      return [await p.recv("paid"), await p.recv("paid"), key[0]];
    };
    expect(
      await relay(code, [
        ["today", 1],
        ["0.4.0", 2],
      ]),
    ).toEqual([1, 2, 7]);
  });
});

test("today's timeline tells a signal that a worker of 0.3.0 has received from a request", async () => {
  const mixed = { ...releases["0.3.0"], createClient: releases.today.createClient };
  const program = async ({ client, start, end }: Stage) => {
    await start((p) => p.inbox("?ready"));
    await client.tell(main, "?ready", 1).then(() => end());
    return (await client.getTimeline(main)).Records[1];
  };
  expect(await play(program, mixed, {})).toMatchObject({ Kind: "message", Name: "?ready", Output: 1 });
});

describe.for(Object.entries(breaks))("each break of %s", ([version, rows]) => {
  test("has a program that shows it", () => {
    const changes = programs.flatMap(([, program]) => program.changes?.[version as Version] ?? []);
    const shown = changes.flatMap((change) => ("breaks" in change ? change.breaks : []));
    expect(new Set(shown)).toEqual(new Set(Object.keys(rows)));
  });

  test("has a row on the page of its upgrade", () => {
    const before = versions[versions.indexOf(version as Version) - 1];
    const lines = readFileSync(new URL(`../../../../docs/upgrades/from-${before}.md`, import.meta.url), "utf8").split(
      "\n",
    );
    const isListed = (words: string) => lines.some((line) => line.startsWith("| ") && line.includes(words));
    expect(Object.values(rows).filter((words: string) => !isListed(words))).toEqual([]);
  });
});
