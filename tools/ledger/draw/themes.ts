/**
 * Each seed has a theme: a few kinds of statements and actions that it uses most. With all kinds at once, the same two features
 * would seldom meet.
 */
import type { Action, Statement } from "../case.ts";

/** Programs with channels have a draw of their own, in channels.ts. */
export type Kind = Exclude<Statement["kind"], "offer" | "role" | "defer">;
/** Actions that follow each other. */
export type Scene = readonly Action["do"][];

export interface Theme {
  /** A program picks one of these lists of blocks, each from the outside to the inside. */
  readonly nestings: readonly (readonly Kind[])[];
  /** A program picks two of these statements for the inside of its blocks. */
  readonly leaves: readonly Kind[];
  /** `main` and its children each pick one of these as the chance that a charge has a refund. */
  readonly compensationChances: readonly number[];
  /** The chances that a refund fails, and that it sleeps first. */
  readonly refundChances?: { readonly fails: number; readonly sleeps: number };
  /** The chance that a charge inside the blocks fails. Default 0.3. */
  readonly failChance?: number;
  readonly bugChance?: number;
  /** A program picks one of these as the chance that a call of the bank is slow. */
  readonly slowChances?: readonly number[];
  /** Its maps collect their errors. */
  readonly collects?: true;
  /** Its slow charges complete although they are aborted. */
  readonly ignoresAborts?: true;
  /** The chances that a workflow has a timeout, and that a wait has a deadline. Default 0.1 and 0.3. */
  readonly timeoutChance?: number;
  readonly deadlineChance?: number;
  /** The chance that a worker dies at one of the first writes of the story. */
  readonly crashChance?: number;
  /** The chance that a workflow has a concurrency or a rate. */
  readonly limitChance?: number;
  /** A spawn sleeps for longer than the retention before it awaits its child. */
  readonly outwaitsRetention?: boolean;
  /** A story begins with one of these, after its start. */
  readonly scenes: readonly Scene[];
}

const blocks: readonly Kind[] = ["scope", "map", "map", "go", "all", "take", "loop", "try", "spawn", "since"];

const anything: Theme = {
  nestings: blocks.flatMap((outer) => [[outer], ...blocks.map((inner) => [outer, inner])]),
  leaves: ["signal", "approval", "request", "activity", "message", "uuid", "call", "call", "charge"],
  compensationChances: [0, 0.6, 1],
  bugChance: 0.1,
  scenes: [
    ["cancel"],
    ["terminate", "reset"],
    ["reset"],
    ["fork"],
    ["settle"],
    ["crash", "retry"],
    ["outage", "cancel"],
  ],
};

const fanOut: Theme = {
  nestings: [["map"], ["map"], ["map"], ["all"], ["go"], ["scope"], ["spawn"], ["map", "go"], ["scope", "map"]],
  leaves: ["call", "call", "call", "message", "message", "activity"],
  compensationChances: [0, 0, 0.6, 1],
  scenes: [
    ["retry"],
    ["retry"],
    ["reset"],
    ["reset"],
    ["cancel", "reset"],
    ["terminate", "reset"],
    ["settle"],
    ["retention"],
  ],
};

const compensations: Theme = {
  nestings: [[], [], ["scope"], ["map"], ["map", "go"], ["spawn"]],
  leaves: ["charge", "charge", "charge", "call", "uuid"],
  compensationChances: [1],
  scenes: [
    ["retry"],
    ["reset"],
    ["retry", "retry"],
    ["settle", "retry"],
    ["reset"],
    ["fork", "cancel"],
    ["fork"],
    ["restart"],
    ["retention"],
  ],
};

const objects: Theme = {
  nestings: [["scope"], ["map"], ["map"], ["all"]],
  leaves: ["message"],
  compensationChances: [0],
  scenes: [["retry"], ["retry"], ["cancel", "reset"]],
};

const cancelledChildren: Theme = {
  nestings: [[], ["map"], ["spawn"]],
  leaves: ["call"],
  compensationChances: [1],
  refundChances: { fails: 0.2, sleeps: 0.9 },
  scenes: [["reset"]],
};

const debts: Theme = {
  nestings: [[]],
  leaves: ["charge"],
  compensationChances: [1],
  refundChances: { fails: 0.6, sleeps: 0.8 },
  scenes: [
    ["await refund", "terminate"],
    ["await refund", "terminate"],
    ["await refund", "reset"],
  ],
};

const bugs: Theme = {
  nestings: [[], [], ["loop"]],
  leaves: ["signal", "signal", "signal", "approval"],
  compensationChances: [0, 0, 1],
  bugChance: 1,
  timeoutChance: 0.4,
  scenes: [["cancel"], ["terminate", "reset"], ["terminate", "deploy", "reset"]],
};

const takes: Theme = {
  nestings: [["map", "take"], ["map", "take"], ["map", "try", "take"], ["go", "take"], ["loop", "take"], ["take"]],
  leaves: ["charge", "activity", "sleep"],
  compensationChances: [0, 0, 0, 0.6],
  failChance: 0.5,
  scenes: [["retry"], ["reset"], ["fork"], ["terminate", "reset"], ["crash"]],
};

const inputs: Theme = {
  nestings: [[], [], ["loop"], ["loop"], ["scope"], ["go"], ["map"]],
  leaves: ["signal", "signal", "approval", "approval", "request"],
  compensationChances: [0, 0.6, 1],
  bugChance: 0.4,
  scenes: [
    ["terminate", "reset"],
    ["reset"],
    ["reset"],
    ["retry"],
    ["retry", "approve"],
    ["fork"],
    ["outage", "tell", "reset"],
  ],
};

const time: Theme = {
  nestings: [[], ["loop"], ["loop"], ["go"], ["loop", "go"], ["map"]],
  leaves: ["clock", "clock", "listen", "listen", "signal", "approval", "change"],
  compensationChances: [0, 0.6],
  deadlineChance: 0.8,
  scenes: [["outage", "tell"], ["outage", "tell"], ["outage", "approve"], ["crash"], ["outage", "reset"], ["retry"]],
};

const retention: Theme = {
  nestings: [["spawn"]],
  leaves: ["charge", "call"],
  compensationChances: [0, 1],
  refundChances: { fails: 0.1, sleeps: 0.1 },
  outwaitsRetention: true,
  scenes: [
    ["retention", "retry"],
    ["retention", "reset"],
    ["retention", "fork"],
  ],
};

const references: Theme = {
  nestings: [[], [], [], ["map"], ["scope"]],
  leaves: ["ask"],
  compensationChances: [0, 0.6],
  scenes: [["outage", "restart desk"]],
};

const limits: Theme = {
  nestings: [[], [], ["map"], ["spawn"]],
  leaves: ["charge", "call", "activity"],
  compensationChances: [0, 1],
  limitChance: 0.8,
  crashChance: 0.6,
  scenes: [
    ["cancel"],
    ["cancel"],
    ["cancel"],
    ["schedule", "reset"],
    ["schedule", "outage"],
    ["start", "retry"],
    ["deploy", "start"],
  ],
};

const changedCode: Theme = {
  nestings: [["since"], ["loop", "since"], ["map", "since"], ["since", "scope"]],
  leaves: ["charge", "call", "signal", "uuid", "sleep"],
  compensationChances: [0, 0.6],
  scenes: [["deploy"], ["crash", "deploy"], ["deploy", "retry"], ["deploy", "reset"], ["deploy", "fork"]],
};

/** Each theme with the number of its tickets in the draw. */
const shares: readonly (readonly [Theme, number])[] = [
  [anything, 4],
  [fanOut, 3],
  [compensations, 3],
  [inputs, 2],
  [time, 3],
  [takes, 3],
  [limits, 2],
  [objects, 1],
  [cancelledChildren, 1],
  [debts, 1],
  [bugs, 1],
  [retention, 1],
  [references, 1],
  [changedCode, 1],
];

export const themes: readonly Theme[] = shares.flatMap(([theme, share]) => Array.from({ length: share }, () => theme));

/** Each of these blocks alone, around each other block, and inside it. */
function withOthers(...kinds: readonly Kind[]): Kind[][] {
  const others: readonly Kind[] = [...blocks, "catch", "finally"];
  return kinds.flatMap((kind) => others.flatMap((other) => [[kind], [kind, other], [other, kind]]));
}

const cleanUps: Theme = {
  nestings: withOthers("catch", "finally"),
  leaves: ["charge", "charge", "charge", "call", "activity", "signal"],
  compensationChances: [0, 0, 0, 0.6],
  failChance: 0.6,
  bugChance: 0.3,
  timeoutChance: 0.2,
  scenes: [["retry"], ["retry"], ["cancel"], ["cancel", "reset"], ["settle"], ["reset"], ["fork"], ["crash", "retry"]],
};

const collectedErrors: Theme = {
  nestings: [["map"], ["map"], ["map"], ["collect"], ["collect"], ["map", "catch"], ["loop", "map"], ["go", "map"]],
  leaves: ["charge", "charge", "charge", "call", "activity", "message"],
  compensationChances: [0, 0, 0, 0.6],
  failChance: 0.7,
  collects: true,
  scenes: [["retry"], ["retry"], ["settle"], ["crash", "retry"], ["cancel", "reset"]],
};

const races: Theme = {
  nestings: withOthers("race"),
  leaves: ["charge", "charge", "charge", "call", "activity", "signal"],
  compensationChances: [0, 0.6, 1],
  slowChances: [0.4, 0.8],
  ignoresAborts: true,
  bugChance: 0.1,
  scenes: [["retry"], ["retry"], ["cancel"], ["reset"], ["fork"], ["crash", "retry"]],
};

/** A cancellation meets a step that is slow, or that was lost with its worker. */
const toleratedErrors: Theme = {
  nestings: [["try"], ["try"], ["scope", "try"], ["map", "try"], ["loop", "try"]],
  leaves: ["charge"],
  compensationChances: [0, 0.6],
  slowChances: [0.8],
  scenes: [["cancel"], ["outage", "cancel"], ["outage", "cancel"]],
};

export const errorThemes: readonly Theme[] = [
  ...Array.from({ length: 4 }, () => cleanUps),
  collectedErrors,
  collectedErrors,
  races,
  races,
  toleratedErrors,
];
