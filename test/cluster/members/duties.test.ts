import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { newestVersion, oldestVersion } from "../../../protocol/frozen/versions.ts";
import { LeaderDuties, type DutiesOptions } from "../../../cluster/members/leader-duties.ts";
import { Timers } from "../../../cluster/deadlines/timers.ts";
import { votersOf } from "../../../raft/configuration.ts";
import { SlctError } from "../../../protocol/errors.ts";
import { dueOf } from "../../../select/keys.ts";
import type { Meta, Settings } from "../../../select/types.ts";
import { countedTime } from "../counted-time.ts";
import { Engine, settings, settled } from "../engine.ts";
import { Mesh } from "../mesh.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["performance", "setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
});

/** The leader plays a later release. */
const nextVersion = newestVersion + 1;
const forgetAfterMs = 4000;
const promoteAfterMs = 1000;

function open(wanted: Settings = settings, versions: Record<string, number> = {}) {
  const mesh = new Mesh(["n1", "n2", "n3"]);
  const { raft } = mesh.node("n1");
  const engine = new Engine(oldestVersion);
  const errors: string[] = [];
  const prepared = { yes: true };
  /** Members whose disks are nearly full. */
  const low = new Set<string>();
  const store: DutiesOptions["store"] = {
    get: (key) => engine.get(key),
    range: (options) => Promise.resolve(engine.range(options)),
  };
  const time = countedTime();
  const timers = new Timers({
    store,
    time,
    submit: engine.submit,
    clock: () => engine.nowMs,
    observeLateness: () => undefined,
    onError: (error) => errors.push(String(error)),
  });
  const duties = new LeaderDuties({
    ...{ raft, store, timers, settings: wanted, forgetAfterMs, submit: engine.submit },
    ...{
      promoteAfterMs,
      isPrepared: () => prepared.yes,
      hasRoom: (id) => !low.has(id),
      newestVersion: nextVersion,
      versionOf: (id) => versions[id] ?? oldestVersion,
      logger: { info: () => undefined },
    },
    onError: (message) => errors.push(message),
  });
  /** Time passes for the leader, its followers responding or not. */
  const pass = async (ms: number) => {
    for (let at = 0; at < ms; at += 100) {
      vi.advanceTimersByTime(100);
      raft.tick();
      mesh.settle();
      duties.tick();
      await settled();
    }
  };
  const kinds = () =>
    engine.commands.map((command) => (command.kind === "forget" ? `forget ${command.node}` : command.kind));
  const voters = () => votersOf(raft.configuration);
  return { timers, mesh, raft, engine, duties, errors, prepared, low, pass, kinds, voters, time };
}

describe("the settings", () => {
  it("that the records lack are added by the leader, once", async () => {
    const { mesh, duties, pass, kinds } = open({ ...settings, backupKeepMs: 3000 });
    duties.onTerm(1);
    expect(kinds()).toEqual([]);
    mesh.elect("n1");
    duties.onTerm(1);
    duties.onTerm(1);
    await pass(500);
    expect(kinds()).toEqual(["configure"]);
  });

  it("that have a shorter retention time reach states that have ended", async () => {
    const { mesh, engine, duties, pass, kinds } = open();
    for (let n = 0; n < 250; n++) await engine.submit({ kind: "put", id: `s${n}`, digest: "", selects: [] });
    mesh.elect("n1");
    duties.onTerm(1);
    await pass(500);
    engine.commands.length = 0;
    const shorter = { ...(engine.get("m") as Meta).settings, retentionMs: 1000 };
    await engine.submit({ kind: "configure", seed: new Uint8Array(16), settings: shorter });
    await pass(1000);
    expect(kinds()).toEqual(["configure", "expire", "expire", "expire"]);
    const due = engine.range({ gte: "e\0", lt: "e\u0001", limit: 1000 }).map(([key]) => dueOf(key));
    expect(due).toEqual(Array.from({ length: 250 }, () => engine.nowMs + 1000));
  });

  it("delete no ended state while the cluster is held", async () => {
    const { timers, mesh, engine, duties, pass, kinds } = open();
    mesh.elect("n1");
    duties.onTerm(1);
    await pass(500);
    const shorter = { ...(engine.get("m") as Meta).settings, retentionMs: 1000, revision: 9 };
    await engine.submit({ kind: "configure", seed: new Uint8Array(16), settings: shorter });
    await engine.submit({ kind: "beginHold", scope: "" });
    await engine.submit({ kind: "put", id: "ended", digest: "", selects: [] });
    engine.nowMs += 5000;
    timers.start();
    await pass(5000);
    expect(kinds()).not.toContain("expire");
    await engine.submit({ kind: "endHold", scope: "" });
    await pass(2000);
    expect(kinds()).toContain("expire");
  });

  it("are left alone by a leader whose own differ", async () => {
    const { mesh, duties, pass, kinds } = open({ ...settings, attemptsMax: 3, retentionMs: 1000 });
    mesh.elect("n1");
    duties.onTerm(1);
    await pass(500);
    expect(kinds()).toEqual([]);
  });

  it("are tried again by the same leader when that failed", async () => {
    const { mesh, engine, duties, pass, kinds, errors } = open({ ...settings, backupKeepMs: 3000 });
    mesh.elect("n1");
    engine.outage = new SlctError("overloaded", "full");
    duties.onTerm(1);
    await pass(500);
    expect(errors).toHaveLength(1);
    engine.outage = undefined;
    await pass(1500);
    expect(kinds()).toEqual(["configure"]);
  });
});

describe("the cluster version", () => {
  it("rises once all members know the next one, and never falls", async () => {
    const versions: Record<string, number> = { n2: nextVersion, n3: 0 };
    const { mesh, engine, duties, pass, kinds } = open(settings, versions);
    const version = () => (engine.get("m") as Meta).settings.version;
    mesh.elect("n1");
    duties.onTerm(1);
    await pass(500);
    expect([version(), kinds()]).toEqual([oldestVersion, []]);
    versions.n3 = oldestVersion;
    await pass(500);
    expect([version(), kinds()]).toEqual([oldestVersion, []]);
    versions.n3 = nextVersion + 1;
    await pass(500);
    expect([version(), kinds()]).toEqual([nextVersion, ["configure"]]);
    versions.n2 = 0;
    await pass(500);
    expect([version(), kinds()]).toEqual([nextVersion, ["configure"]]);
  });
});

describe("a silent follower", () => {
  it("is forgotten once per outage", async () => {
    const { mesh, duties, pass, kinds } = open();
    mesh.elect("n1");
    duties.onTerm(1);
    await pass(2000);
    mesh.isolate("n3");
    await pass(3000);
    expect(kinds()).toEqual([]);
    await pass(20_000);
    expect(kinds()).toEqual(["forget n3"]);
    mesh.heal();
    await pass(2000);
    mesh.isolate("n3");
    await pass(10_000);
    expect(kinds()).toEqual(["forget n3", "forget n3"]);
  });

  it("is forgotten later when that could not be committed", async () => {
    const { mesh, engine, duties, pass, kinds, errors } = open();
    mesh.elect("n1");
    duties.onTerm(1);
    mesh.isolate("n3");
    engine.outage = new SlctError("timeout", "slow");
    await pass(6000);
    expect(errors).toHaveLength(1);
    engine.outage = undefined;
    await pass(6000);
    expect(kinds()).toEqual(["forget n3"]);
  });
});

describe("a learner", () => {
  const member = { id: "n4", peer: "n4:1", api: "http://n4" };

  it("votes once it has been up to date for a while", async () => {
    const { mesh, raft, duties, pass, voters } = open();
    mesh.elect("n1");
    duties.onTerm(1);
    mesh.join("n4");
    expect(raft.changeMembers({ kind: "add", member }).ok).toBe(true);
    await pass(promoteAfterMs);
    expect(voters()).toEqual(["n1", "n2", "n3"]);
    await pass(300);
    expect(voters()).toEqual(["n1", "n2", "n3", "n4"]);
    expect(raft.status().changing).toBe(false);
  });

  it("does not vote while it is silent, nor before it knows whom the others have met", async () => {
    const { mesh, raft, duties, prepared, pass, voters } = open();
    mesh.elect("n1");
    duties.onTerm(1);
    mesh.join("n4");
    mesh.isolate("n4");
    raft.changeMembers({ kind: "add", member });
    await pass(5000);
    expect(voters()).not.toContain("n4");
    prepared.yes = false;
    mesh.heal();
    await pass(5000);
    expect(voters()).not.toContain("n4");
    prepared.yes = true;
    await pass(2000);
    expect(voters()).toContain("n4");
  });
});

describe("a leader whose disk is nearly full", () => {
  it("lets a member lead that responds and has room", async () => {
    const { mesh, duties, low, pass } = open();
    mesh.elect("n1");
    duties.onTerm(1);
    await pass(500);
    expect(mesh.node("n1").raft.role).toBe("leader");
    low.add("n1").add("n2");
    await pass(500);
    expect(mesh.node("n3").raft.role).toBe("leader");
  });

  it("goes on if there is none, and asks a member that does not take over only now and then", async () => {
    const { mesh, raft, duties, low, pass } = open();
    mesh.elect("n1");
    duties.onTerm(1);
    for (const id of ["n1", "n2", "n3"]) low.add(id);
    await pass(500);
    expect(raft.status()).toMatchObject({ role: "leader", transferTo: null });
    mesh.isolate("n2");
    low.delete("n2");
    await pass(3000);
    expect(raft.status()).toMatchObject({ role: "leader", transferTo: null });
  });
});

it("a removed member is not forgotten once more", async () => {
  const { mesh, raft, duties, pass, kinds } = open();
  mesh.elect("n1");
  duties.onTerm(1);
  mesh.isolate("n3");
  raft.changeMembers({ kind: "remove", id: "n3" });
  await pass(10_000);
  expect(kinds()).toEqual([]);
});

it("the timers stop with the leadership", async () => {
  const { mesh, duties, pass, time } = open();
  mesh.elect("n1");
  duties.onTerm(1);
  await settled();
  expect(time.pending()).toBeGreaterThan(0);
  mesh.isolate("n1");
  await pass(3000);
  expect(mesh.node("n1").raft.role).not.toBe("leader");
  expect(time.pending()).toBe(0);
});
