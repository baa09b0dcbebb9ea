/**
 * A case as data, and how a seed draws it. The model draws its answers while the case plays: see model.ts.
 */
import { Random } from "../random.ts";

export interface Case {
  readonly seed: number;
  readonly setup: Setup;
  readonly story: readonly Action[];
}

export interface Setup {
  readonly toolCallConcurrency: number;
  readonly approvalTimeoutMs: number;
  /** Many models count their calls from 0 in each answer, and some give all of them one ID. */
  readonly callIds: "unique" | "by position" | "constant";
  /** The worker keeps no run in memory. */
  readonly alwaysReplays: boolean;
}

export const userDeeds = ["send", "stop", "regenerate", "approve", "deny", "reload"] as const;
export const verbs = ["retry", "retry all", "reset", "fork", "terminate", "cancel"] as const;
export type UserDeed = (typeof userDeeds)[number];
export type Verb = (typeof verbs)[number];
export type Deed = UserDeed | Verb | "finish" | "kill" | "kill later" | "toggle setting" | "wait";

/** Each action fits each state of the chat, so a story stays valid when it is shrunk. */
export interface Action {
  readonly do: Deed;
  /** The text of the message, if it sends one. */
  readonly text: string;
  readonly tab: number;
  /** This number selects the question, the step, the slow call or the write. */
  readonly choice: number;
  /** The operator acts on the run that has so many later ones. */
  readonly back: number;
  /** The page decides by `addToolApprovalResponse`, and the operator gives `force`. */
  readonly isVariant: boolean;
  /** With `turns`, the next action follows after so many turns of the event loop, and crosses this one. */
  readonly pause: { readonly ms: number } | { readonly turns: number };
}

/** The model refuses each request that has this word. */
export const unreadable = "unreadable";

/** A seed takes one of these mixes, so that rare deeds meet each other. */
const themes: readonly (readonly Deed[])[] = [
  [],
  ["stop", "stop", "regenerate", "send", "finish"],
  ["reset", "reset", "reset", "fork", "reload"],
  ["regenerate", "regenerate", "retry", "retry all", "toggle setting"],
  ["kill", "kill later", "kill later", "stop"],
  ["toggle setting", "toggle setting", "send", "send"],
  ["cancel", "terminate", "reset", "retry", "fork", "kill", "wait"],
];
const everyday: readonly Deed[] = ["send", "approve", "approve", "approve", "deny", "finish", "reload"];
const pausesMs = [0, 0, 70, 70, 1120, 1120, 2310];
const longPauseMs = 12_600;

export function drawCase(seed: number): Case {
  const random = new Random(seed).fork("case");
  const setup: Setup = {
    toolCallConcurrency: random.pick([1, 2, 64]),
    approvalTimeoutMs: random.pick([3000, 86_400_000, 86_400_000]),
    callIds: random.pick(["unique", "by position", "by position", "constant"]),
    alwaysReplays: random.chance(0.3),
  };
  const deeds = [...everyday, ...random.pick(themes), ...random.pick(themes)];
  const tabs = random.pick([1, 1, 2]);
  const story = Array.from({ length: random.integer(4, 10) }, (_, at): Action => {
    const deed = at === 0 ? "send" : random.pick(deeds);
    const ms = deed === "wait" ? longPauseMs : random.pick(pausesMs);
    return {
      do: deed,
      text: random.chance(0.06) ? `m${at} ${unreadable}` : `m${at}`,
      tab: random.below(tabs),
      choice: random.below(60),
      back: random.pick([0, 0, 0, 1, 2]),
      isVariant: random.chance(0.4),
      pause: random.chance(0.15) ? { turns: random.below(30) } : { ms },
    };
  });
  return { seed, setup, story };
}
