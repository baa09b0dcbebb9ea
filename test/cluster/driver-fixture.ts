/** A driver with a log in memory. The fixture records everything that the driver applies and sends. */
import { Driver } from "../../cluster/driver.ts";
import { systemTime } from "../../cluster/environment.ts";
import { MemoryLog } from "../../raft/memory-log.ts";
import { Raft } from "../../raft/raft.ts";
import type { Configuration, Message } from "../../raft/types.ts";
import { encodeEntry, stampEntry } from "../../cluster/codec.ts";
import { configurationOf } from "../raft/messages.ts";
import { nameOf, named } from "./mesh.ts";
import { Engine } from "./engine.ts";
import type { LogStore, Store } from "../../cluster/storage.ts";

interface Write {
  readonly entries: number;
  readonly end: (error?: Error) => void;
}

/** A log in memory. While `slow` is set, the test itself ends each write. */
function openLog() {
  const memory = new MemoryLog();
  const writes: Write[] = [];
  const began: (() => void)[] = [];
  const log = {
    slow: false,
    hardState: { currentTerm: 0, votedFor: null, commitIndex: 0 },
    firstIndex: () => memory.firstIndex(),
    lastIndex: () => memory.lastIndex(),
    term: (index) => memory.term(index),
    entries: (from, to, bytesMax) => memory.entries(from, to, bytesMax),
    append: ({ entries }) => {
      if (!log.slow) return Promise.resolve(memory.append(entries));
      return new Promise((resolve, reject) => {
        const end = (error?: Error) => (error === undefined ? resolve(memory.append(entries)) : reject(error));
        writes.push({ entries: entries.length, end });
        began.shift()?.();
      });
    },
    compact: () => Promise.resolve(),
    reset: () => Promise.resolve(),
    bytesFrom: () => 0,
    close: () => Promise.resolve(),
  } satisfies LogStore & { slow: boolean } as LogStore & { slow: boolean };
  return { log, writes, nextWrite: () => new Promise<void>((resolve) => began.push(resolve)) };
}

export function stamped(name: string, stampMs = 6000): Buffer {
  const data = encodeEntry({ node: "n1", epoch: 1, seq: 1 }, named(name));
  stampEntry(data, stampMs);
  return data;
}

/** Node n1, which has no leader yet. */
export function build(voters: readonly string[] = ["n1"]) {
  const { log, writes, nextWrite } = openLog();
  const raft = new Raft({
    ...{ id: "n1", configuration: configurationOf(voters), electionTicks: 10, heartbeatTicks: 1, random: () => 0, log },
    ...{ hardState: log.hardState, appliedIndex: 0, appendBytesMax: 1 << 20, inflightMax: 8 },
    ...{ uncommittedBytesMax: 1 << 20, preVote: false, checkQuorum: false },
  });
  const engine = new Engine();
  const { machine, view } = engine;
  const at = { appliedIndex: 0, appliedTerm: 0 };
  const advance = (index: number, term: number) => Object.assign(at, { appliedIndex: index, appliedTerm: term });
  const put = (key: string, value: unknown) => view.put(key, value);
  const store = Object.assign(at, { advance, put, get: (key: string) => view.get(key) }) as unknown as Store;
  const configurations: Configuration[] = [];
  const sent: Message[] = [];
  const seen = {
    ...{ applied: [] as string[], stamps: [] as number[], terms: [] as number[], fatal: [] as unknown[] },
    steps: [] as number[],
  };
  const asked = { snapshotsTo: [] as string[], installs: [] as { index: number; term: number }[] };
  const hooks = { onApplied: (() => undefined) as (name: string) => void, onReads: (() => undefined) as () => void };
  const progressed: (() => void)[] = [];
  const clock = { ms: 0 };
  const ignored = { observe: () => undefined };
  const driver: Driver = new Driver({
    metrics: {
      syncSeconds: ignored,
      batchEntries: ignored,
      applySeconds: { observe: (seconds) => seen.steps.push(seconds) },
      applyCpuSeconds: ignored,
    },
    ...{ raft, log, store, machine, nowMs: 5000, time: { ...systemTime, nowMs: () => clock.ms } },
    context: {
      beforeTurn: () => undefined,
      send: (message) => sent.push(message),
      onApplied: ({ command, nowMs }) => {
        seen.applied.push(nameOf(command));
        seen.stamps.push(nowMs);
        hooks.onApplied(nameOf(command));
      },
      onConfiguration: (configuration) => configurations.push(configuration),
      onTerm: (term) => seen.terms.push(term),
      onReads: () => hooks.onReads(),
      onSnapshotsTo: (ids) => asked.snapshotsTo.push(...ids),
      onInstall: (install) => asked.installs.push(install),
      onProgress: () => progressed.splice(0).forEach((resolve) => resolve()),
      onFatal: (error) => {
        seen.fatal.push(error);
        progressed.splice(0).forEach((resolve) => resolve());
      },
    },
  });
  const propose = (name: string, stampMs = 6000) => {
    raft.propose([stamped(name, stampMs)]);
    driver.wake();
  };
  const progress = () => new Promise<void>((resolve) => progressed.push(resolve));
  const step = (...messages: readonly Message[]) => {
    for (const message of messages) raft.step(message);
    driver.wake();
  };
  const held = { driver, raft, engine, log, writes, nextWrite, clock };
  return { ...held, sent, seen, asked, configurations, hooks, propose, progress, step };
}

/** A cluster of one node, which is leader. */
export async function open() {
  const built = build();
  built.raft.campaign();
  built.driver.wake();
  await built.progress();
  return built;
}

/** Waits for a few turns of the event loop. */
export async function turns(): Promise<void> {
  for (let n = 0; n < 5; n++) await new Promise((resolve) => setImmediate(resolve));
}
