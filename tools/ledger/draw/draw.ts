/**
 * Draws the case of a seed: a theme, a program, and a story that fits both.
 */
import { streamSeed } from "../../random.ts";
import {
  channelNames,
  uses,
  verbs,
  type Action,
  type Case,
  type Compensation,
  type Deed,
  type Program,
  type Repair,
} from "../case.ts";
import { Dice } from "./dice.ts";
import { drawProgram } from "./program.ts";
import { drawQueue } from "./queue.ts";
import { drawWindow } from "./window.ts";
import { errorThemes, themes, type Scene, type Theme } from "./themes.ts";

/** Each story continues with up to two of these. */
const laterScenes: readonly Scene[] = [
  ["retry"],
  ["retry"],
  ["retry", "retry"],
  ["reset"],
  ["reset"],
  ["fork"],
  ["fork", "cancel"],
  ["settle"],
  ["restart"],
  ["cancel", "reset"],
  ["cancel", "terminate"],
  ["terminate", "reset"],
  ["terminate", "fork"],
  ["retention"],
  ["retention", "retry"],
  ["crash"],
  ["crash", "reset"],
  ["lose"],
  ["outage", "reset"],
  ["deploy"],
  ["toggle bank"],
  ["start"],
];

/** One of so many seeds is about a queue at a limit, and half as many about a window. One of three is about code that catches errors or stops branches. */
const queueEvery = 12;

export function drawCase(seed: number): Case {
  const dice = new Dice(streamSeed(seed, "ledger"));
  const drawn = withEntrances(seed, drawKind(seed, dice));
  const program = { ...drawn.program, hasTally: drawTally(seed) };
  // The round trip drops the fields that are undefined.
  return JSON.parse(JSON.stringify({ seed, ...drawn, program }, forgettingAwaits(seed))) as Case;
}

function drawKind(seed: number, dice: Dice): Omit<Case, "seed"> {
  if (seed % queueEvery === 0) return drawQueue(dice);
  if (seed % (2 * queueEvery) === 6) return drawWindow(dice);
  return drawByTheme(dice, seed % 3 === 2 ? errorThemes : themes);
}

/** Some starts come from outside, and some requests arrive twice. That has its own dice, so the rest of a case does not depend on it. */
function withEntrances(seed: number, { program, story }: Omit<Case, "seed">): Omit<Case, "seed"> {
  const dice = new Dice(streamSeed(seed, "ledger entrances"));
  const ways = program.hasCodec ? (["name"] as const) : (["name", "http"] as const);
  const actions = story.flatMap((action): Action[] => {
    if (action.do === "start") return [{ ...action, way: dice.maybe(0.3, dice.pick(ways)) }];
    return verbs.some((verb) => verb === action.do) && dice.flag(0.25) ? [action, { do: "repeat" }] : [action];
  });
  return { program, story: actions };
}

/** The case of a seed, which workers of the previous release begin. They are upgraded after one of its actions. */
export function drawUpgradeCase(seed: number, draw = drawCase): Case {
  const { program, story } = draw(seed);
  const dice = new Dice(streamSeed(seed, "ledger upgrade"));
  const started = story.findIndex((action) => action.do === "start") + 1;
  const upgraded = story.toSpliced(started + dice.below(story.length - started + 1), 0, { do: "upgrade" });
  return { seed, program: { ...program, beginsOutdated: true }, story: upgraded };
}

/** The tally has its own dice, so the rest of a case does not depend on it. */
function drawTally(seed: number): true | undefined {
  return new Dice(streamSeed(seed, "ledger tally")).pick([undefined, true, true, true]);
}

/** This replacer of JSON has its own dice, so the rest of a case does not depend on it. */
function forgettingAwaits(seed: number): (field: string, value: unknown) => unknown {
  const dice = new Dice(streamSeed(seed, "ledger awaits"));
  return (field, value) => {
    if (field !== "compensation" || value === undefined) return value;
    return { ...(value as Compensation), unawaited: dice.maybe(0.2, dice.pick(["step", "helper"])) };
  };
}

function drawByTheme(dice: Dice, choices: readonly Theme[]): Omit<Case, "seed"> {
  const theme = dice.pick(choices);
  const program = drawProgram(dice, theme);
  return { program, story: drawStory(dice, theme, program) };
}

function drawStory(dice: Dice, theme: Theme, program: Program): Action[] {
  const inputs: Scene = [
    ...(uses(program, "signal") || uses(program, "listen") ? (["tell"] as const) : []),
    ...(uses(program, "approval") ? (["approve"] as const) : []),
    ...(uses(program, "request") ? (["ask"] as const) : []),
  ];
  const someInputs = (chance: number) => inputs.flatMap((input) => dice.some(chance, input));
  const later = Array.from({ length: dice.below(3) }).flatMap(() => [...someInputs(0.4), ...dice.pick(laterScenes)]);
  const kinds: Scene = [
    ...dice.some(theme.crashChance ?? 0.1, "crash"),
    "start",
    ...someInputs(0.85),
    ...dice.pick(theme.scenes),
    ...later,
  ];
  return kinds.map((kind, at) => ({
    ...drawDeed(dice, kind, kinds[at + 1], program),
    thenWait: drawWait(dice, kind, kinds[at + 1]),
  }));
}

/** Some actions are only of use within a short time after the one before. */
function drawWait(dice: Dice, kind: Action["do"], next: Action["do"] | undefined): string | undefined {
  if (next === "restart desk") return "4m";
  if (kind === "start" && dice.flag(0.5)) return "1s";
  if (kind === "await refund" || kind === "crash") return dice.maybe(0.7, "1s");
  return dice.maybe(0.9, dice.pick(["1s", "1s", "10s", "10s", "40s", "90s", "4m", "25m"]));
}

export function drawDeed(dice: Dice, kind: Action["do"], next: Action["do"] | undefined, program: Program): Deed {
  switch (kind) {
    case "start": {
      const { concurrency, rate } = program.main;
      return { do: kind, count: (concurrency ?? rate) === undefined ? dice.maybe(0.1, 2) : dice.pick([1, 2, 3]) };
    }
    case "schedule":
      return { do: kind, overlap: dice.pick(["skip", "skip", "queue", "cancel", "allow"]) };
    case "tell":
      return { do: kind, run: dice.below(4), count: dice.pick([1, 2]) };
    case "ask":
    case "toggle pause":
      return { do: kind, run: dice.below(4) };
    case "crash":
      return { do: kind, skips: dice.pick([0, 0, 0, 0, 1, 2, 3]), isStored: dice.flag(0.35) };
    case "lose":
      return { do: kind, skips: dice.below(4) };
    case "outage":
      return { do: kind, actions: next === "restart desk" ? 1 : dice.pick([0, 1, 1, 2]) };
    case "deploy":
      return { do: kind, keepsOldWorkers: dice.flag(0.5) };
    case "retention":
      return { do: kind, days: dice.pick([4, 9, 9, 9]) };
    case "rewind window":
      return { do: kind, by: "reset" };
    case "trade":
      return { do: kind, op: dice.pick(["send", "recv"]), chan: dice.pick(channelNames), isPatient: dice.flag(0.5) };
    case "close":
      return { do: kind, chan: dice.pick(channelNames) };
    case "send":
    case "repeat":
    case "approve":
    case "upgrade":
    case "toggle stop":
    case "restart desk":
    case "await refund":
    case "toggle bank":
      return { do: kind };
    case "cancel":
    case "terminate":
    case "retry":
    case "reset":
    case "fork":
    case "settle":
    case "restart":
      return drawRepair(dice, kind, program);
  }
}

function drawRepair(dice: Dice, verb: Repair["do"], program: Program): Repair {
  const goesBack = verb === "retry" || verb === "reset" || verb === "fork";
  const mayHitChild = program.child !== undefined && verb !== "fork" && verb !== "restart";
  return {
    do: verb,
    run: dice.pick([0, 0, 0, 1, 2, 3]),
    ofChild: dice.flag(mayHitChild ? 0.2 : 0),
    from: goesBack ? dice.maybe(verb === "retry" ? 0.25 : 0.8, 1 + dice.below(6)) : undefined,
    isFixed: dice.flag(goesBack ? 0.5 : 0),
    insists: dice.flag(goesBack || verb === "settle" ? 0.3 : 0),
    losesResponse: dice.flag(0.1),
    dropSignals: dice.flag(verb === "retry" || verb === "reset" ? 0.15 : 0),
    now: dice.flag(verb === "retry" ? 0.1 : 0),
    toNewest: dice.flag(verb === "reset" ? 0.3 : 0),
    withError: dice.flag(verb === "settle" ? 0.2 : 0),
  };
}
