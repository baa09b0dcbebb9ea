/**
 * Decides whether the repeated code gives a child the same ID again. The journal has only the ID, and not how the code
 * has computed it.
 */
import { readAs } from "../../format/format.js";
import { inRound, Random } from "../../format/random.js";
import type { Child } from "./children.js";
import type { Rewind } from "./rewind.js";
import type { Risk } from "./risks.js";
import { withFailedIterations } from "./values.js";

/** The runs of letters and digits in the key of a run. */
function wordsIn(id: string): string[] {
  return id.slice(id.indexOf("/") + 1).match(/[\da-z]+/gi) ?? [];
}

/** Part of a UUID, a random number, a time, or the ID from a library. A short number is more likely to be a count. */
function looksRandom(word: string): boolean {
  const hasMixedCase = word.length >= 8 && (word.match(/[a-z][A-Z]/g) ?? []).length >= 3;
  return (word.length >= 5 && /\d/.test(word)) || /^[a-f]{8,}$/i.test(word) || hasMixedCase;
}

/**
 * Whether the code may give a dropped child another ID than this one from the code. That is likely if a part of the ID
 * looks random, and nothing has it that stays in the run.
 */
export function mayGetOtherId({ view, data, journal }: Rewind, id: string): boolean {
  const words = wordsIn(id).filter(looksRandom);
  if (words.length === 0) return false;
  const plain = (text: string) => text.replaceAll("-", "").toLowerCase();
  const kept = plain(JSON.stringify([view.ownId, data.input, data.headers, journal]));
  return words.some((word) => !kept.includes(plain(word)));
}

/**
 * Whether the repeated code draws the UUID in the ID of a child again, and so gets another one. `maybe` means that the
 * journal does not tell whether the draw came before the point.
 */
export type Redraw = "yes" | "maybe" | "no";

/** The search for a UUID looks at one draw for each entry of a scope, and at this many more. */
const spareDrawsMax = 32;

/** @returns a function that decides for a child with an ID from the code, whose start a new epoch drops */
export function redrawsOf(plan: Rewind): (child: Child) => Redraw {
  const { journal, removed, startsOver } = plan;
  const isDrawn = drawsOf(plan);
  const dropped = withFailedIterations(removed);
  const firstResult = dropped.findIndex((entry) => readAs(entry, "step", "wait", "loop"));
  // A turn that began with a result before the point draws the same values again.
  const ofKeptTurn = new Set((firstResult < 0 ? dropped : dropped.slice(0, firstResult)).map(({ child }) => child));
  return (child) => {
    if (!isDrawn(child)) return "no";
    if (startsOver || journal.length === 0) return "yes";
    return ofKeptTurn.has(child.id) || !mayGetOtherId(plan, child.id) ? "no" : "maybe";
  };
}

/** The scopes around an operation, with the innermost first. The main function has the empty path. */
function scopesOf(op: string): string[] {
  const parts = op.split(".");
  return parts.map((_, length) => parts.slice(0, length).join(".")).reverse();
}

/** Repeats the draws of `p.uuid()` in the scopes around the start of a child, and looks for them in its ID. */
function drawsOf({ data }: Rewind): (child: Child) => boolean {
  const entries = withFailedIterations(data.journal);
  const epochs = [...new Set([0, ...[...entries, ...Object.values(data.loops ?? {})].map(({ epoch = 0 }) => epoch)])];
  const sizes = new Map<string, number>();
  for (const scope of entries.flatMap(({ op }) => scopesOf(op))) sizes.set(scope, (sizes.get(scope) ?? 0) + 1);
  const drawn = new Map<string, ReadonlySet<string>>();
  // A UUID begins with one whole word of its stream, and `hex` gives four words.
  const wordsOf = (scope: string) => {
    const length = spareDrawsMax + (sizes.get(scope) ?? 0);
    const streams = epochs.map((epoch) => new Random(data.seed, inRound(scope, epoch)));
    const digits = streams.flatMap((random) => Array.from({ length }, () => random.hex()));
    return new Set(digits.join("").match(/.{8}/g));
  };
  return ({ id, op = "" }) => {
    const wanted = wordsIn(id).flatMap((word) => /^[\da-f]{8}/.exec(word.toLowerCase()) ?? []);
    const hasWanted = (scope: string) => {
      const words = drawn.get(scope) ?? wordsOf(scope);
      drawn.set(scope, words);
      return wanted.some((word) => words.has(word));
    };
    return wanted.length > 0 && scopesOf(op).some(hasWanted);
  };
}

/** @param id of an open child, with its namespace */
export function redrawnChildRisk({ view }: Rewind, id: string): Risk {
  return {
    kind: "replaced",
    why: `${id} is open, and its ID has a UUID that ${view.state.ID} has drawn. If the code draws it after the point, it gets another one, and a second child does the same work.`,
    advice: `Cancel ${id} first. Keep it only if the code has drawn the UUID before the point.`,
  };
}
