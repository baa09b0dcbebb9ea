/**
 * Draws a case in which orders and couriers meet at channels, while their runs and their workers are interrupted.
 */
import { streamSeed } from "../../random.ts";
import { channelNames, uses } from "../case.ts";
import type {
  Action,
  Block,
  Case,
  ChannelName,
  Deed,
  OfferCase,
  Program,
  Side,
  Statement,
  StatementOf,
} from "../case.ts";
import { Dice } from "./dice.ts";
import { drawDeed } from "./draw.ts";
import type { Scene } from "./themes.ts";

/** A seed uses most the first of its channels, because runs would seldom meet otherwise. */
interface Style {
  readonly dice: Dice;
  readonly channels: readonly ChannelName[];
  readonly migrates: boolean;
}

const wrappers = ["scope", "scope", "map", "loop", "go", "all", "race", "defer", "finally", "call", "bug"] as const;

/** A start in a scene comes while the actions before it still have their effect. */
const scenes: readonly Scene[] = [
  ["start"],
  ["trade"],
  ["trade", "trade", "trade"],
  ["tell", "trade"],
  ["tell", "start"],
  ["cancel", "start"],
  ["terminate", "start"],
  ["toggle pause", "start"],
  ["toggle pause", "trade", "toggle pause"],
  ["outage", "trade", "toggle pause"],
  ["outage", "trade"],
  ["outage", "cancel", "trade"],
  ["outage", "trade", "cancel"],
  ["outage", "trade", "terminate"],
  ["outage", "tell", "trade"],
  ["outage", "trade", "trade"],
  ["outage", "trade", "close", "cancel"],
  ["outage", "trade", "deploy"],
  ["crash", "start"],
  ["crash", "trade", "cancel"],
  ["crash", "trade", "terminate"],
  ["lose", "start"],
  ["deploy", "trade"],
  ["deploy", "start"],
  ["close"],
  ["retry"],
  ["reset"],
];

export function drawChannelCase(seed: number): Case {
  const dice = new Dice(streamSeed(seed, "ledger channels"));
  const first = dice.pick(channelNames);
  const style = { dice, channels: [first, first, first, ...channelNames], migrates: dice.flag(0.3) ?? false };
  // The round trip drops the fields that are undefined.
  return JSON.parse(JSON.stringify({ seed, program: drawProgram(style), story: drawStory(style) })) as Case;
}

function drawProgram(style: Style): Program {
  const { dice } = style;
  const rolesOf = (depth: number): Block => [
    { kind: "role", body: drawRole(style, "send", depth), other: drawRole(style, "recv", depth) },
  ];
  const main = { body: rolesOf(dice.pick([0, 1, 1, 2])), timeout: dice.maybe(0.15, dice.pick(["1m", "5m"])) };
  return {
    main,
    child: uses({ main }, "call") ? { body: rolesOf(dice.below(2)) } : undefined,
    migrates: style.migrates || undefined,
    secondWorker: dice.maybe(0.3, "today"),
    alwaysReplays: dice.flag(0.3),
    hasCodec: dice.flag(0.1),
  };
}

function drawRole(style: Style, op: Side["op"], depth: number): Block {
  const { dice } = style;
  if (op === "recv" && style.migrates && dice.flag(0.4)) {
    const cases = [{ op, chan: dice.pick(style.channels), renamedTo: dice.pick(channelNames) }];
    return [{ kind: "loop", body: [{ kind: "offer", cases, time: "3h" }] }];
  }
  const ends: Block = [{ kind: "sleep", time: "5m" }, { kind: "charge", fails: "declines" }, { kind: "bug" }];
  return [
    ...dice.some<Statement>(0.15, { kind: "charge", compensation: {} }),
    ...drawBlock(style, op, depth),
    ...dice.some(0.35, dice.pick(ends)),
  ];
}

function drawBlock(style: Style, op: Side["op"], depth: number): Block {
  const { dice } = style;
  const offer = () => drawOffer(style, op);
  if (depth === 0) return [offer(), ...dice.some(0.2, offer())];
  const body = drawBlock(style, op, depth - 1);
  const sleep: Statement = { kind: "sleep", time: dice.pick(["20s", "3m"]) };
  const slow: Statement = { kind: "charge", seconds: 45 };
  const kind = dice.pick(wrappers);
  switch (kind) {
    case "scope": {
      const scope = { kind, body, timeout: dice.maybe(0.7, dice.pick(["30s", "5m"])), isShielded: dice.flag(0.3) };
      return [dice.flag(0.8) ? { kind: "try", body: [scope] } : scope];
    }
    case "map":
      return [{ kind, body, items: dice.pick([2, 3]), concurrency: dice.maybe(0.3, 2), isStaggered: dice.flag(0.3) }];
    case "loop":
      return [{ kind, body }];
    case "go":
    case "race":
      return [{ kind, body, other: [dice.pick([sleep, slow, offer()])] }];
    case "all":
      return [{ kind, body: [offer(), offer()] }];
    case "defer":
      return [{ kind, body: [offer()] }, ...body, ...dice.some<Statement>(0.5, { kind: "charge", fails: "declines" })];
    case "finally":
      return [{ kind, body, other: [offer()] }];
    case "call":
      return [{ kind }];
    case "bug":
      return [{ kind: "go", body, other: [sleep, { kind }] }];
  }
}

function drawOffer(style: Style, op: Side["op"]): StatementOf<"offer"> {
  const { dice } = style;
  const idiom = dice.pick([undefined, undefined, "timeout", "branches"]);
  const drawCase = (op: Side["op"], isFirst: boolean): OfferCase => ({
    op,
    chan: dice.pick(isFirst ? style.channels : channelNames),
    isAdded: dice.flag(style.migrates && !isFirst && idiom !== "branches" ? 0.5 : 0),
    isPlain: dice.flag(idiom === "branches" ? 0.25 : 0),
    isStrict: dice.flag(op === "recv" ? 0.08 : 0),
    hasReceipt: dice.flag(op === "send" ? 0.3 : 0),
  });
  const drawn = [
    drawCase(op, true),
    ...dice.some(idiom === "branches" ? 0.9 : 0.4, drawCase(op, false)),
    ...dice.some(0.15, drawCase(op === "send" ? "recv" : "send", false)),
  ];
  return {
    kind: "offer",
    cases: drawn.filter((one, at) => drawn.findIndex(({ chan }) => chan === one.chan) === at),
    time: dice.pick(["2m", "20m", "3h", "3h"]),
    idiom,
    sleep: dice.maybe(idiom === "branches" ? 0.4 : 0, dice.pick(["10s", "5m"])),
    hears: dice.flag(idiom === undefined ? 0.5 : 0),
    seconds: dice.maybe(0.25, 20),
  };
}

/** Runs of one role wait first, and most of those who come later are their partners. */
function drawStory({ dice, channels }: Style): Action[] {
  const [waiting, coming] = dice.pick([["x", "y"] as const, ["y", "x"] as const]);
  const partner = waiting === "x" ? "recv" : "send";
  const start = (tenant: "x" | "y"): Deed => ({ do: "start", tenant, priority: dice.maybe(0.3, dice.pick([1, 2])) });
  const deedOf = (kind: Action["do"], at: number, scene: Scene): Deed => {
    if (kind === "start") return start(dice.flag(0.8) ? coming : waiting);
    if (kind === "outage") return { do: kind, actions: scene.length - at - 1 };
    const deed = drawDeed(dice, kind, undefined, { main: { body: [] } });
    if (deed.do === "trade") return { ...deed, op: dice.flag(0.8) ? partner : deed.op, chan: dice.pick(channels) };
    if (deed.do === "close") return { ...deed, chan: dice.pick(channels) };
    return deed.do === "cancel" || deed.do === "terminate" ? { ...deed, ofChild: dice.flag(0.1) } : deed;
  };
  const deeds = [
    ...Array.from({ length: 1 + dice.below(3) }, () => start(waiting)),
    ...Array.from({ length: 1 + dice.below(3) }).flatMap(() => dice.pick(scenes).map(deedOf)),
    start(coming),
    ...dice.some(0.5, start(coming)),
  ];
  const waits = ["1s", "1s", "1s", "10s", "10s", "40s", "90s", "4m", "25m"] as const;
  return deeds.map((deed) => ({ ...deed, thenWait: dice.maybe(0.9, dice.pick(waits)) }));
}
