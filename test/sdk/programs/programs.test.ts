/**
 * Small programs get the same values from the SDK of each release and from today's. To add one, write a row into one of the
 * tables. changes.ts says how a row allows a difference.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { releases, type Version } from "../releases.js";
import { breaks, type Programs } from "./changes.js";
import { errors } from "./errors.js";
import { operations } from "./operations.js";
import { play } from "./stage.js";
import { values } from "./values.js";

const programs = [values, errors, operations].flatMap((table: Programs) => Object.entries(table));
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
      before = value;
    }
  });
});

describe.for(Object.entries(breaks))("each break of %s", ([version, rows]) => {
  test("has a program that shows it", () => {
    const changes = programs.flatMap(([, program]) => program.changes?.[version as Version] ?? []);
    const shown = changes.flatMap((change) => ("breaks" in change ? change.breaks : []));
    expect(new Set(shown)).toEqual(new Set(Object.keys(rows)));
  });

  test("has a row on the page of its upgrade", () => {
    const before = versions[versions.indexOf(version as Version) - 1];
    const lines = readFileSync(new URL(`../../../docs/upgrades/from-${before}.md`, import.meta.url), "utf8").split(
      "\n",
    );
    const isListed = (words: string) => lines.some((line) => line.startsWith("| ") && line.includes(words));
    expect(Object.values(rows).filter((words: string) => !isListed(words))).toEqual([]);
  });
});
