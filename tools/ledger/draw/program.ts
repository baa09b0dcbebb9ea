/**
 * Draws the program of a seed.
 */
import {
  statementsIn,
  type Block,
  type Definition,
  type Effect,
  type Program,
  type Statement,
  type Compensation,
} from "../case.ts";
import type { Dice } from "./dice.ts";
import type { Kind, Theme } from "./themes.ts";

/** What a `catch` or a `finally` does. */
const cleanUps: readonly Kind[] = ["charge", "charge", "charge", "activity", "call", "sleep"];

/** What one program has picked from its theme. */
interface Style {
  readonly dice: Dice;
  readonly theme: Theme;
  readonly leaves: readonly Kind[];
  readonly compensationChance: number;
  readonly slowChance: number;
  readonly bugChance: number;
}

export function drawProgram(dice: Dice, theme: Theme): Program {
  const style: Style = {
    dice,
    theme,
    leaves: [dice.pick(theme.leaves), dice.pick(theme.leaves)],
    compensationChance: dice.pick(theme.compensationChances),
    slowChance: dice.pick(theme.slowChances ?? [0, 0, 0.4]),
    bugChance: dice.maybe(theme.bugChance ?? 0, 0.6) ?? 0,
  };
  const main = drawDefinition(style, drawBlock(style, dice.pick(theme.nestings)));
  // Often only the caller or only the child compensates.
  const below = { ...style, compensationChance: dice.pick(theme.compensationChances) };
  const child = startsChild(main) ? drawDefinition(below, dice.maybe(0.45, drawBlock(below, [])) ?? []) : undefined;
  return {
    main,
    child,
    grandchild: child && startsChild(child) ? drawDefinition(below, []) : undefined,
    places: dice.maybe(0.5, 2),
    activityLimit: dice.maybe(0.3, 1),
    migrates: dice.flag(0.6),
    ignoresAborts: theme.ignoresAborts && dice.flag(0.6),
    hasCodec: dice.flag(0.2),
    alwaysReplays: dice.flag(0.15),
    secondWorker: dice.maybe(0.3, dice.pick(["today", "previous", "previous"])),
  };
}

function startsChild({ body }: Definition): boolean {
  return statementsIn(body).some(({ kind }) => kind === "call" || kind === "spawn");
}

/** Most workflows charge before their middle part, and many fail after it. The sleeps leave time for the operator. */
function drawDefinition(style: Style, middle: Block): Definition {
  const { dice, theme } = style;
  const first = { ...drawCharge(style), fails: undefined, onlyItem: undefined };
  const last: Statement = { kind: "charge", fails: "declines", onlyItem: dice.pick([0, 0, 1]) };
  const pause = (chance: number) => dice.some(chance, drawSleep(dice));
  const limitChance = theme.limitChance ?? 0.1;
  return {
    body: [...dice.some(0.85, first), ...middle, ...pause(0.5), ...dice.some(0.6, last), ...pause(0.6)],
    concurrency: dice.maybe(limitChance, dice.pick([1, 1, 2])),
    rate: dice.maybe(limitChance / 2, dice.pick([1, 2])),
    isKeyed: dice.flag(limitChance / 2),
    timeout: theme.outwaitsRetention ? undefined : dice.maybe(theme.timeoutChance ?? 0.1, dice.pick(["3m", "15m"])),
  };
}

/** @param nesting the blocks that its statements should be, from the outside to the inside */
function drawBlock(style: Style, nesting: readonly Kind[]): Block {
  const { dice, leaves, bugChance } = style;
  const [outer, ...inner] = nesting;
  if (outer !== undefined) {
    // A `try` that is a whole item may leave a place to the end of that item.
    const after = dice
      .some(outer === "try" ? 0.05 : 0.25, dice.pick(leaves))
      .map((kind) => drawStatement(style, kind, []));
    const first = dice.some<Statement>(outer === "take" ? 0.5 : 0, { kind: "charge" });
    return [...first, drawStatement(style, outer, inner), ...after];
  }
  return Array.from({ length: dice.pick([1, 1, 2]) }).flatMap(() => [
    ...dice.some(0.2, drawSleep(dice)),
    drawStatement(style, dice.maybe(0.15, "charge") ?? dice.pick(leaves), []),
    ...dice.some<Statement>(bugChance, { kind: "bug", way: dice.maybe(0.4, dice.pick(["finally", "unawaited"])) }),
  ]);
}

function drawStatement(style: Style, kind: Kind, nesting: readonly Kind[]): Statement {
  const { dice, theme } = style;
  const block = () => drawBlock(style, nesting);
  const id = () => dice.maybe(0.3, dice.pick(["fixed", "fixed", "drawn"]));
  switch (kind) {
    case "charge":
      return drawCharge(style);
    case "activity":
      return { kind, ...drawEffect(style, 0.4) };
    case "message": {
      // A handler that has had its effect and then fails could not be sent its message again.
      const fails = dice.maybe(0.5, dice.pick(["declines", "declines", "is down"]));
      const sleep = dice.maybe(0.85, drawTime(dice));
      return { kind, ...drawEffect(style, 1), fails, key: dice.pick(["x", "y"]), sleep };
    }
    case "call":
      return { kind, id: id() };
    case "sleep":
      return drawSleep(dice);
    case "signal":
    case "request":
    case "approval":
      return drawWait(style, kind);
    case "clock":
      return { kind, ...drawEffect(style, 0.3) };
    case "listen":
      return { kind, time: dice.pick(["1m", "10m"]) };
    case "ask":
    case "uuid":
    case "change":
    case "bug":
      return { kind };
    case "spawn":
      if (theme.outwaitsRetention) return { kind, id: id(), body: [{ kind: "sleep", time: "8 days" }] };
      return { kind, id: id(), isDetached: dice.flag(0.3), body: block() };
    case "scope":
      return { kind, timeout: dice.maybe(0.7, dice.pick(["30s", "5m"])), isShielded: dice.flag(0.2), body: block() };
    case "map": {
      const items = nesting.includes("take") ? 4 : dice.pick([2, 2, 3]);
      const concurrency = dice.maybe(0.25, dice.pick([1, 2]));
      return { kind, items, concurrency, isStaggered: dice.flag(0.5), collects: theme.collects, body: block() };
    }
    case "catch":
    case "finally": {
      const other = dice.maybe(0.7, [drawStatement(style, dice.pick(cleanUps), [])]) ?? [];
      return { kind, hasDeposit: dice.flag(0.7), body: block(), other };
    }
    case "go":
    case "race":
    case "since":
      return { kind, body: block(), other: block() };
    case "all": {
      const operation = () => drawStatement(style, dice.pick(["charge", "activity", "message", "call", "call"]), []);
      return { kind, body: [operation(), operation()] };
    }
    case "take": {
      const last = drawStatement(style, dice.pick(["charge", "activity"]), []);
      return { kind, isCareless: dice.flag(0.7), body: [drawCharge(style), ...block(), last] };
    }
    case "loop":
    case "collect":
    case "try":
      return { kind, body: block() };
  }
}

function drawWait({ dice, theme }: Style, kind: "signal" | "request" | "approval"): Statement {
  const isDeadline = dice.flag(theme.deadlineChance ?? 0.3);
  return { kind, time: dice.pick(["5m", "20m"]), isDeadline, first: dice.maybe(isDeadline ? 0.5 : 0, "2m") };
}

function drawCharge(style: Style): Statement & { readonly kind: "charge" } {
  const { dice, theme, compensationChance } = style;
  return {
    kind: "charge",
    ...drawEffect(style, theme.failChance ?? 0.3),
    once: dice.flag(0.5),
    compensation: dice.maybe(compensationChance, drawCompensation(style)),
  };
}

function drawEffect({ dice, slowChance }: Style, failChance: number): Effect {
  const fails = dice.maybe(failChance, dice.pick(["declines", "declines", "is down", "loses its response"]));
  const onlyItem = fails && dice.pick([0, 1, undefined]);
  return { fails, onlyItem, seconds: dice.maybe(slowChance, dice.pick([5, 20, 45])) };
}

function drawCompensation({ dice, theme }: Style): Compensation {
  const { fails, sleeps } = theme.refundChances ?? { fails: 0.3, sleeps: 0.4 };
  return {
    isEarly: dice.flag(0.3),
    fails: dice.maybe(fails, dice.pick(["declines", "declines", "is down"])),
    sleep: dice.maybe(sleeps, dice.pick(["1m", "10m"])),
  };
}

function drawSleep(dice: Dice): Statement {
  return { kind: "sleep", time: drawTime(dice) };
}

function drawTime(dice: Dice): string {
  return dice.pick(["1s", "1m", "1m", "10m", "10m"]);
}
