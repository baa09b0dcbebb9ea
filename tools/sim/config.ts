/**
 * The configuration of a run, drawn from its seed: sizes, limits, and how often each fault happens.
 *
 * Each seed enables only some classes of faults (swarm testing), because a fault that is always present can hide a bug.
 * The configuration is plain JSON, so that a failing run can be stored. The rates follow TigerBeetle's vopr.zig.
 */
import type { Settings } from "../../select/types.ts";
import type { ClockConfig } from "./cluster/clock.ts";
import { Random, streamSeed } from "../random.ts";

export const faultClasses = [
  "loss",
  "replay",
  "reorder",
  "clog",
  "partition",
  "reset",
  "slowDisk",
  "diskError",
  "diskFull",
  "rot",
  "crash",
  "pause",
  "clock",
  "members",
  "transfer",
  "compaction",
  "buggify",
  "records",
  "wipe",
] as const;
export type FaultClass = (typeof faultClasses)[number];

/** Mean time between two faults, and mean duration of one. `everyMs` 0 means never. */
export interface Rate {
  readonly everyMs: number;
  readonly forMs: number;
}

export interface NetworkConfig {
  readonly latencyMinMs: number;
  readonly latencyMeanMs: number;
  /** Share of the Raft messages that are lost. Other frames are lost only when their connection breaks. */
  readonly loss: number;
  readonly replay: number;
  /** Raft messages may overtake each other. */
  readonly reorder: boolean;
  /** The most Raft messages in flight on one link. The others are dropped. */
  readonly capacity: number;
  readonly clog: Rate;
  readonly partition: Rate;
  readonly partitionMode: "size" | "members" | "one" | "bridge";
  readonly oneWay: boolean;
  /** Frames sent during a cut arrive when it heals, as TCP would repeat them. Otherwise they are lost. */
  readonly holdsCut: boolean;
  readonly reset: Rate;
  /** After this much silence of the other end, a connection is closed. */
  readonly silentMs: number;
}

export interface DiskConfig {
  readonly latencyMinMs: number;
  readonly latencyMeanMs: number;
  readonly stall: Rate;
  readonly error: Rate;
  readonly full: Rate;
  readonly rot: Rate;
  readonly spoil: Rate;
  readonly wipe: Rate;
  readonly flushEntries: number;
}

/** The applied records are in memory, or in LevelDB on the disk of this machine. */
export const storeKinds = ["simulated", "real"] as const;
export type StoreKind = (typeof storeKinds)[number];
/** One of this many seeds uses real stores. */
const realEvery = 10;
/** One of this many seeds begins in the oldest cluster version, and rises to the newest. */
const risingEvery = 7;

export interface SimConfig {
  readonly seed: number;
  readonly store: StoreKind;
  /** Nodes that start before this time agree only to the oldest cluster version. Then they are restarted in turn. */
  readonly riseAtMs: number;
  /** Nodes in the first configuration. */
  readonly nodes: number;
  /** More nodes with empty disks, which may join. */
  readonly spares: number;
  readonly clients: number;
  /** Requests of all clients together. */
  readonly requests: number;
  /** Mean time that a client waits between two requests. */
  readonly thinkMs: number;
  /** Share of the requests that only read. */
  readonly readShare: number;
  /** Clients repeat a request when they do not know how it ended. */
  readonly retries: boolean;
  /** The phase with faults and clients ends after this time at the latest. */
  readonly safetyMs: number;
  readonly classes: readonly FaultClass[];
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly appendBytesMax: number;
  readonly inflightMax: number;
  readonly uncommittedBytesMax: number;
  /** This many nodes, from the first, run without PreVote. */
  readonly withoutPreVote: number;
  readonly proposalsMax: number;
  readonly waitsMax: number;
  readonly requestTimeoutMs: number;
  readonly leaderGraceMs: number;
  readonly settings: Settings;
  readonly network: NetworkConfig;
  readonly disk: DiskConfig;
  readonly crash: Rate;
  readonly pause: Rate;
  /** How often a spare node joins or a member is removed. */
  readonly change: Rate;
  readonly transfer: Rate;
  /** Bytes of flushed entries that stay in the log. */
  readonly logTailBytes: number;
  readonly clockStep: Rate & { readonly byMs: number };
  /** There is one for each node, and those of spare nodes come last. */
  readonly clocks: readonly ClockConfig[];
  /** Chance that an armed site fires each time it is passed; 0: no site is armed. */
  readonly buggify: number;
}

/** @param store by default the seed decides it */
export function drawConfig(seed: number, store: StoreKind = seed % realEvery === 0 ? "real" : "simulated"): SimConfig {
  const random = new Random(streamSeed(seed, "config"));
  const classes = drawClasses(random);
  const has = (one: FaultClass): boolean => classes.has(one);
  const nodes = random.pick([1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7]);
  const tickMs = random.pick([50, 100, 100]);
  const spares = has("members") ? random.pick([1, 2, 3]) : 0;
  return {
    seed,
    store,
    nodes,
    spares,
    riseAtMs: seed % risingEvery === 0 ? 1_000 * (2 + (seed % 11)) : 0,
    clients: random.pick([1, 2, 4, 8]),
    requests: random.pick([100, 200, 400, 800]),
    thinkMs: random.pick([20, 100, 300, 1000]),
    readShare: random.pick([0, 0.1, 0.1, 0.5]),
    retries: random.chance(0.5),
    safetyMs: 120_000,
    classes: faultClasses.filter(has),
    tickMs,
    electionTicks: 10,
    heartbeatTicks: random.pick([1, 2, 4]),
    ...drawLimits(random, has("buggify")),
    withoutPreVote: random.chance(0.1) ? random.below(Math.ceil(nodes / 2)) : 0,
    settings: drawSettings(random),
    network: drawNetwork(random, has, tickMs),
    disk: drawDisk(random, has, store),
    crash: drawRate(random, has("crash"), [700, 60_000], [200, 20_000]),
    pause: drawRate(random, has("pause"), [1_000, 60_000], [100, 8_000]),
    clockStep: {
      ...drawRate(random, has("clock"), [3_000, 60_000], [0, 0]),
      byMs: random.pick([100, 5_000, 600_000]),
    },
    change: drawRate(random, has("members"), [2_000, 20_000], [0, 0]),
    transfer: drawRate(random, has("transfer"), [1_000, 20_000], [0, 0]),
    logTailBytes: has("compaction") ? random.pick([0, 0, 1_000, 10_000]) : 1 << 26,
    clocks: Array.from({ length: nodes + spares }, () => drawClock(random, has("clock"))),
    buggify: has("buggify") ? random.pick([0.01, 0.05, 0.25]) : 0,
  };
}

/** A fifth of the seeds have no faults, a fifth have one class. */
function drawClasses(random: Random): ReadonlySet<FaultClass> {
  const dice = random.next();
  if (dice < 0.2) return new Set();
  if (dice < 0.4) return new Set([random.pick(faultClasses)]);
  return new Set(faultClasses.filter(() => random.chance(0.4)));
}

function drawRate(
  random: Random,
  isOn: boolean,
  every: readonly [number, number],
  lasting: readonly [number, number],
): Rate {
  // Drawn even if the class is off, so that leaving out one class does not change the others.
  const everyMs = logBetween(random, every);
  const forMs = logBetween(random, lasting);
  return { everyMs: isOn ? everyMs : 0, forMs };
}

function logBetween(random: Random, [least, most]: readonly [number, number]): number {
  const draw = random.next();
  return least === 0 ? 0 : Math.round(least * (most / least) ** draw);
}

function drawLimits(random: Random, strange: boolean) {
  const tiny = random.chance(0.25);
  const narrow = random.chance(0.5);
  const tight = random.chance(0.3);
  return {
    appendBytesMax: tiny ? random.pick([1, 300, 2_000]) : 1 << 20,
    inflightMax: strange && narrow ? random.pick([1, 2, 4]) : 64,
    uncommittedBytesMax: strange && tight ? 1_000 : 1 << 26,
    proposalsMax: strange && tight ? 4 : 1_000,
    waitsMax: strange && tight ? 3 : 1_000,
    requestTimeoutMs: random.pick([2_000, 5_000, 10_000]),
    leaderGraceMs: random.pick([500, 2_500]),
  };
}

function drawSettings(random: Random): Settings {
  const attemptsMax = random.pick([2, 3, 10]);
  return {
    attemptsMax,
    retentionMs: random.pick([1_000, 10_000, 60_000]),
    requestMemoryMs: random.pick([5_000, 60_000, 120_000]),
    selectsMax: 1024,
    callbackLeaseMs: 10_000,
    callbackRetryMs: attemptsMax === 10 ? 86_400_000 : null,
  };
}

function drawNetwork(random: Random, has: (one: FaultClass) => boolean, tickMs: number): NetworkConfig {
  const loss = random.pick([0.01, 0.1, 0.3]);
  const replay = random.pick([0.01, 0.1, 0.5]);
  const capacity = random.pick([2, 5, 20]);
  const small = random.chance(0.2);
  return {
    latencyMinMs: random.pick([0.1, 1, 5]),
    latencyMeanMs: random.pick([0.5, 5, tickMs / 2]),
    loss: has("loss") ? loss : 0,
    replay: has("replay") ? replay : 0,
    reorder: has("reorder"),
    capacity: has("loss") && small ? capacity : 10_000,
    clog: drawRate(random, has("clog"), [500, 20_000], [200, 5_000]),
    partition: drawRate(random, has("partition"), [400, 30_000], [400, 15_000]),
    partitionMode: random.pick(["size", "members", "one", "bridge"]),
    oneWay: random.chance(0.3),
    holdsCut: random.chance(0.5),
    reset: drawRate(random, has("reset"), [500, 20_000], [0, 0]),
    silentMs: random.pick([1_000, 3_000]),
  };
}

function drawDisk(random: Random, has: (one: FaultClass) => boolean, store: StoreKind): DiskConfig {
  const slowMs = random.pick([10, 50, 200]);
  const fastMs = random.pick([0.1, 1, 5]);
  return {
    latencyMinMs: 0.1,
    latencyMeanMs: has("slowDisk") ? slowMs : fastMs,
    stall: drawRate(random, has("slowDisk"), [5_000, 60_000], [200, 4_000]),
    error: drawRate(random, has("diskError"), [5_000, 60_000], [500, 10_000]),
    full: drawRate(random, has("diskFull"), [5_000, 60_000], [1_000, 20_000]),
    rot: drawRate(random, has("rot"), [10_000, 60_000], [0, 0]),
    spoil: drawRate(random, has("records"), [5_000, 60_000], [200, 10_000]),
    wipe: drawRate(random, has("wipe"), [5_000, 60_000], [200, 10_000]),
    // Each flush of a real store takes real time.
    flushEntries: Math.max(random.pick([1, 10, 50, 1_000]), store === "real" ? 10 : 1),
  };
}

function drawClock(random: Random, isOff: boolean) {
  const rate = random.between(0.9, 1.1);
  const offsetMs = Math.round(random.between(-2_000, 2_000));
  const drift = random.between(-0.02, 0.02);
  const swingMs = random.pick([0, 0, 50, 2_000]);
  const swingPeriodMs = random.pick([5_000, 60_000]);
  if (isOff) return { rate, offsetMs, drift, swingMs, swingPeriodMs };
  return { rate: 1 + (rate - 1) / 1000, offsetMs: Math.round(offsetMs / 100), drift: 0, swingMs: 0, swingPeriodMs };
}
