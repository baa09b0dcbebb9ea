/**
 * The cases of the ledger in a form for real time. No timer of their programs fires, so a run that waits stays as it is until
 * somebody acts. A dry run and its repair then meet the same runs, as they do in virtual time.
 */
import type { Block, Case, Definition, Effect, Statement } from "../../ledger/case.ts";
import { drawCase } from "../../ledger/draw/draw.ts";
import { familyOf } from "../../ledger/program/paths.ts";

const keyPrefix = "case-";
const signal = { kind: "signal", time: "1 day" } as const;

/** The key of the first run of a case. So each path names its seed, and a worker can draw the program. */
export function keyOf(seed: number): string {
  return `${keyPrefix}${seed}`;
}

export function seedOf(path: string): number {
  return Number(familyOf(path).slice(keyPrefix.length));
}

/** Limits, timeouts, codecs and further versions are left out, because all cases share the same three workflows. */
export function caseOf(seed: number): Case {
  const { program, story } = drawCase(seed);
  const definitionOf = ({ body }: Definition): Definition => ({ body: withoutTimers(body) });
  const child = program.child && definitionOf(program.child);
  const grandchild = program.grandchild && definitionOf(program.grandchild);
  return { seed, program: { main: definitionOf(program.main), child, grandchild }, story };
}

function withoutTimers(block: Block): Statement[] {
  return block.flatMap(replacementOf);
}

function replacementOf(statement: Statement): Statement | Statement[] {
  switch (statement.kind) {
    case "charge": {
      const { once, compensation } = statement;
      const refund = compensation && { isEarly: compensation.isEarly, ...effectOf(compensation) };
      return { kind: "charge", ...effectOf(statement), once, compensation: refund };
    }
    case "activity":
    case "message":
    case "clock":
      return { kind: "activity", ...effectOf(statement) };
    case "sleep":
    case "signal":
    case "request":
    case "listen":
      return { ...signal };
    case "approval":
      return { ...signal, kind: "approval" };
    case "call":
    case "uuid":
      return statement;
    case "ask":
    case "change":
    case "bug":
    case "offer":
    case "defer":
      return [];
    case "scope":
      return { ...statement, timeout: undefined, body: withoutTimers(statement.body) };
    case "map":
      return { ...statement, isStaggered: undefined, body: withoutTimers(statement.body) };
    case "go":
    case "catch":
    case "finally":
      return { ...statement, body: withoutTimers(statement.body), other: withoutTimers(statement.other) };
    case "spawn":
    case "all":
    case "collect":
    case "loop":
      return { ...statement, body: withoutTimers(statement.body) };
    case "take":
    case "race":
    case "try":
    case "since":
    case "role":
      return withoutTimers(statement.body);
  }
}

/** A call that the bank declines has no further attempt, and so no timer. */
function effectOf({ fails, onlyItem }: Effect): Effect {
  return { fails: fails && "declines", onlyItem };
}
