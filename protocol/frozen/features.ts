/**
 * What a cluster can do, by its cluster version.
 *
 * The cluster version decides which records, commands and frames the members write, so that nodes of two releases can be in
 * one cluster. It is a setting in the log: it rises when every member knows the next version, and never falls.
 *
 * Code asks {@link has} for a feature by its name, and never compares a version with a number. The API refuses in
 * api/features.ts. The list in docs/upgrades.md is made from this table.
 */

export const firstVersion = 1;
/** The oldest cluster version in which nodes serve requests. An older cluster rises to it first (migrations/). */
export const oldestVersion = 4;
/** The newest cluster version that this program knows. */
export const newestVersion = 5;
/**
 * The newest version to which a cluster rises unless its nodes are told otherwise. The formats of later versions can
 * still change.
 */
export const defaultVersion = 5;

export type FeatureRow = {
  /** The first cluster version that has the feature. */
  readonly since: number;
  /** What a user notices until then, in Markdown. */
  readonly without?: string;
} & (
  | {
      /** A request that uses the feature gets `not_ready`, because an older node would drop a part of it. */
      readonly before: "refuse";
      readonly fields: readonly string[];
      /** Completes "… when all nodes run the same release." */
      readonly refusal: string;
    }
  | {
      /** Logs of version 1 hold these fields, and must replay as they were applied. Fields of later versions are refused. */
      readonly before: "ignore";
      readonly since: 2;
      readonly fields: readonly string[];
    }
  /** No field of a request asks for the feature, so it is simply off until then. */
  | { readonly before: "off"; readonly without: string }
);

export const features = {
  journal: { since: 2, before: "refuse", fields: ["Journal"], refusal: "A state can have a Journal" },
  labels: {
    since: 2,
    before: "refuse",
    fields: ["Labels", "Priority"],
    refusal: "A state can have Labels or a Priority",
    without: "Runs cannot have `labels` or a `priority`.",
  },
  callbackCorrection: {
    since: 2,
    before: "refuse",
    fields: ["Callback"],
    refusal: "A callback can be corrected",
    without: "This applies only to a resume.",
  },
  callbackTokens: {
    since: 2,
    before: "refuse",
    fields: ["Callback"],
    refusal: "A token of some names can set a callback",
    without: "This applies only to a token without the right `admin`.",
  },

  owners: {
    since: 2,
    before: "ignore",
    fields: ["Own", "Disown", "Owner"],
    without: "Channels outlive their runs. A concurrency limit does not free the slots of deleted runs.",
  },
  keepWaiters: {
    since: 2,
    before: "ignore",
    fields: ["KeepWaiters"],
    without: "Signals and streams need this feature and `owners`.",
  },
  failed: {
    since: 2,
    before: "ignore",
    fields: ["Failed"],
    without: "A failed run has the status `done`, so you can retry it only by ID.",
  },
  attemptsMax: { since: 2, before: "ignore", fields: ["AttemptsMax"] },
  callbackRetry: {
    since: 2,
    before: "ignore",
    fields: ["Callback.Retry"],
    without: "A callback is tried `--attempts-max` times, not for a time.",
  },
  lockPaused: { since: 2, before: "ignore", fields: ["Paused"], without: "A paused state cannot be locked." },

  history: {
    since: 2,
    before: "off",
    without: "The service records no history of states, and no last sender or receiver of a buffered channel.",
  },
  closedAt: {
    since: 2,
    before: "off",
    without: "Closed channels get no `ClosedAt`, and `slct_channels_closed` never counts them.",
  },
  workerNames: {
    since: 2,
    before: "off",
    without: "A lease does not name its worker, so `GET /leases` is empty.",
  },
  pulses: {
    since: 2,
    before: "off",
    without: "Workers send no heartbeats, and `POST /pulse` has no effect. A takeover waits for the end of the lease.",
  },
  shorterRetention: {
    since: 2,
    before: "off",
    without: "A shorter `--retention-ms` counts only for states that end later.",
  },
  sharedEntries: {
    since: 2,
    before: "off",
    without: "Commands do not [share an entry](../decisions/035-shared-entries.md) (`ShareIndex`).",
  },
  inPieces: {
    since: 2,
    before: "off",
    without: "A close wakes all waiters in one entry, not [in pieces](../decisions/028-closing-in-pieces.md).",
  },
  pollBytes: { since: 2, before: "off", without: "The response to a poll has no limit in bytes." },
  claims: {
    since: 2,
    before: "off",
    without: "Nodes do not [choose the states that they call](../decisions/030-nodes-choose-callbacks.md).",
  },
  randomCase: {
    since: 2,
    before: "off",
    without: "Of several waiting cases of a select on one channel, the first wins, not a random one.",
  },
  openAlarm: { since: 2, before: "off", without: "An API that is open to the network raises no alarm." },
  moveMember: {
    since: 2,
    before: "off",
    without: "`slct member move` is refused, but only while the leader runs an older release.",
  },
  storedVersion: { since: 2, before: "off", without: "The settings in the log do not name the cluster version." },

  atomicChanges: {
    since: 3,
    before: "refuse",
    fields: ["If", "Force", "Amend", "Nest", "Reopen", "Replace", "Close[].IfOpen", "Send", "IfEnded", "Inherit"],
    refusal: "A state can be changed without its lock",
  },
  endTraits: {
    since: 3,
    before: "refuse",
    fields: ["AtEnd", "ResumeOn"],
    refusal: "A state can have AtEnd or ResumeOn",
  },
  takes: {
    since: 3,
    before: "refuse",
    fields: ["Needs", "Limit", "Free", "Spend", "Rest"],
    refusal: "A select can take places at limits",
    without: "Only workers of 0.2.0 and 0.3.0 begin runs that have limits, and the cluster stores no definitions.",
  },
  endedOwners: {
    since: 3,
    before: "off",
    without:
      "A channel refuses its 101st owner, even if others have ended. Each turn of a chat stores its whole history.",
  },
  listedChannels: {
    since: 3,
    before: "off",
    without: "The channels of a run stay on the disk for up to one retention time after the run is removed.",
  },
  ownWaitFirst: {
    since: 3,
    before: "off",
    without: "An older poll gets a state before the commit that waits for it, so a worker replays the run more often.",
  },

  debts: {
    since: 4,
    before: "off",
    without:
      "Retention and restarts delete a run with a failed compensation. The label `slct=owed` counts among the 16 labels.",
  },
  failedChildren: {
    since: 4,
    before: "off",
    without: "Retention deletes a failed child before its parent, so a retry of the parent cannot continue it.",
  },
  references: {
    since: 4,
    before: "refuse",
    fields: ["OfRun"],
    refusal: "A receive can have OfRun",
    without:
      "A run that waits for another one can get the result of a later run with that ID, or wait for ever for a deleted one.",
  },
  timely: {
    since: 4,
    before: "refuse",
    fields: ['Choice: "timely"'],
    refusal: "A select can have the Choice timely",
    without: "If a workflow finds both a stored value and an overdue deadline, either can win.",
  },
  offers: {
    since: 4,
    before: "off",
    without:
      "A run that no worker has begun keeps its place at a limit, and one that a worker releases loses its turn. A paused run gets the place of a take.",
  },
  endedRests: {
    since: 4,
    before: "refuse",
    fields: ["Rest[].For"],
    refusal: "A rest can be ended",
    without: "This applies only to `null`. `slct limit reset --hold` cannot end a hold.",
  },
  leaseError: {
    since: 4,
    before: "off",
    without: "The `LastError` after the end of a lease is `no put-back came before the lease ended`.",
  },
  lateSpends: {
    since: 4,
    before: "refuse",
    fields: ["SpendAfter"],
    refusal: "A commit can have SpendAfter",
    without: "A rate counts the task of a Python or HTTP worker when the node delivers it, not when it begins.",
  },
  expiredHolders: {
    since: 4,
    before: "off",
    without: "The state of a client's take stays paused after its lease has ended, until you delete it.",
  },
  timedCloses: { since: 4, before: "refuse", fields: ["KeepFor"], refusal: "A close can have KeepFor" },
  listedLimits: {
    since: 4,
    before: "off",
    without: "`slct limit ls` can miss an idle limit for takes until it is older than the retention time.",
  },
  valuesInBackups: {
    since: 4,
    before: "off",
    without: "`slct backup FILE` writes the large values to a second file, `FILE.values`.",
  },
  packedStates: {
    since: 4,
    before: "off",
    without: "A finished run keeps six or more records instead of two, so a node with millions of runs is slower.",
  },
  removalKeys: {
    since: 4,
    before: "off",
    without: "After a long outage, timers wait until the leader has read all overdue removals.",
  },
} as const satisfies Record<string, FeatureRow>;

export type Feature = keyof typeof features;
export type RefusedFeature = { [F in Feature]: (typeof features)[F]["before"] extends "refuse" ? F : never }[Feature];

export function has(version: number, feature: Feature): boolean {
  return version >= features[feature].since;
}
