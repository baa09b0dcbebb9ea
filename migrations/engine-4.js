/**
 * The engine of release 0.5.0, which knows the cluster versions 1 to 4. Never change this file: see README.md.
 * test/migrations/engine/freeze.ts generates it from commit cdf7afe6.
 */

// cdf7afe6:protocol/frozen/invariant.ts
var InvariantError = class extends Error {
  name = "InvariantError";
};
function invariant(condition, why) {
  if (!condition) throw new InvariantError(why);
}
function unreachable(value) {
  throw new InvariantError(`unreachable: ${JSON.stringify(value)}`);
}

// cdf7afe6:protocol/frozen/features.ts
var firstVersion = 1;
var features = {
  journal: { since: 2, before: "refuse", fields: ["Journal"], refusal: "A state can have a Journal" },
  labels: {
    since: 2,
    before: "refuse",
    fields: ["Labels", "Priority"],
    refusal: "A state can have Labels or a Priority",
    without: "Runs cannot have `labels` or a `priority`."
  },
  callbackCorrection: {
    since: 2,
    before: "refuse",
    fields: ["Callback"],
    refusal: "A callback can be corrected",
    without: "This applies only to a resume."
  },
  callbackTokens: {
    since: 2,
    before: "refuse",
    fields: ["Callback"],
    refusal: "A token of some names can set a callback",
    without: "This applies only to a token without the right `admin`."
  },
  owners: {
    since: 2,
    before: "ignore",
    fields: ["Own", "Disown", "Owner"],
    without: "Channels outlive their runs. A concurrency limit does not free the slots of deleted runs."
  },
  keepWaiters: {
    since: 2,
    before: "ignore",
    fields: ["KeepWaiters"],
    without: "Signals and streams need this feature and `owners`."
  },
  failed: {
    since: 2,
    before: "ignore",
    fields: ["Failed"],
    without: "A failed run has the status `done`, so you can retry it only by ID."
  },
  attemptsMax: { since: 2, before: "ignore", fields: ["AttemptsMax"] },
  callbackRetry: {
    since: 2,
    before: "ignore",
    fields: ["Callback.Retry"],
    without: "A callback is tried `--attempts-max` times, not for a time."
  },
  lockPaused: { since: 2, before: "ignore", fields: ["Paused"], without: "A paused state cannot be locked." },
  history: {
    since: 2,
    before: "off",
    without: "The service records no history of states, and no last sender or receiver of a buffered channel."
  },
  closedAt: {
    since: 2,
    before: "off",
    without: "Closed channels get no `ClosedAt`, and `slct_channels_closed` never counts them."
  },
  workerNames: {
    since: 2,
    before: "off",
    without: "A lease does not name its worker, so `GET /leases` is empty."
  },
  pulses: {
    since: 2,
    before: "off",
    without: "Workers send no heartbeats, and `POST /pulse` has no effect. A takeover waits for the end of the lease."
  },
  shorterRetention: {
    since: 2,
    before: "off",
    without: "A shorter `--retention-ms` counts only for states that end later."
  },
  sharedEntries: {
    since: 2,
    before: "off",
    without: "Commands do not [share an entry](../decisions/035-shared-entries.md) (`ShareIndex`)."
  },
  inPieces: {
    since: 2,
    before: "off",
    without: "A close wakes all waiters in one entry, not [in pieces](../decisions/028-closing-in-pieces.md)."
  },
  pollBytes: { since: 2, before: "off", without: "The response to a poll has no limit in bytes." },
  claims: {
    since: 2,
    before: "off",
    without: "Nodes do not [choose the states that they call](../decisions/030-nodes-choose-callbacks.md)."
  },
  randomCase: {
    since: 2,
    before: "off",
    without: "Of several waiting cases of a select on one channel, the first wins, not a random one."
  },
  openAlarm: { since: 2, before: "off", without: "An API that is open to the network raises no alarm." },
  moveMember: {
    since: 2,
    before: "off",
    without: "`slct member move` is refused, but only while the leader runs an older release."
  },
  storedVersion: { since: 2, before: "off", without: "The settings in the log do not name the cluster version." },
  atomicChanges: {
    since: 3,
    before: "refuse",
    fields: ["If", "Force", "Amend", "Nest", "Reopen", "Replace", "Close[].IfOpen", "Send", "IfEnded", "Inherit"],
    refusal: "A state can be changed without its lock"
  },
  endTraits: {
    since: 3,
    before: "refuse",
    fields: ["AtEnd", "ResumeOn"],
    refusal: "A state can have AtEnd or ResumeOn"
  },
  takes: {
    since: 3,
    before: "refuse",
    fields: ["Needs", "Limit", "Free", "Spend", "Rest"],
    refusal: "A select can take places at limits",
    without: "Only workers of 0.2.0 and 0.3.0 begin runs that have limits, and the cluster stores no definitions."
  },
  endedOwners: {
    since: 3,
    before: "off",
    without: "A channel refuses its 101st owner, even if others have ended. Each turn of a chat stores its whole history."
  },
  listedChannels: {
    since: 3,
    before: "off",
    without: "The channels of a run stay on the disk for up to one retention time after the run is removed."
  },
  ownWaitFirst: {
    since: 3,
    before: "off",
    without: "An older poll gets a state before the commit that waits for it, so a worker replays the run more often."
  },
  debts: {
    since: 4,
    before: "off",
    without: "Retention and restarts delete a run with a failed compensation. The label `slct=owed` counts among the 16 labels."
  },
  failedChildren: {
    since: 4,
    before: "off",
    without: "Retention deletes a failed child before its parent, so a retry of the parent cannot continue it."
  },
  references: {
    since: 4,
    before: "refuse",
    fields: ["OfRun"],
    refusal: "A receive can have OfRun",
    without: "A run that waits for another one can get the result of a later run with that ID, or wait for ever for a deleted one."
  },
  timely: {
    since: 4,
    before: "refuse",
    fields: ['Choice: "timely"'],
    refusal: "A select can have the Choice timely",
    without: "If a workflow finds both a stored value and an overdue deadline, either can win."
  },
  offers: {
    since: 4,
    before: "off",
    without: "A run that no worker has begun keeps its place at a limit, and one that a worker releases loses its turn. A paused run gets the place of a take."
  },
  endedRests: {
    since: 4,
    before: "refuse",
    fields: ["Rest[].For"],
    refusal: "A rest can be ended",
    without: "This applies only to `null`. `slct limit reset --hold` cannot end a hold."
  },
  leaseError: {
    since: 4,
    before: "off",
    without: "The `LastError` after the end of a lease is `no put-back came before the lease ended`."
  },
  lateSpends: {
    since: 4,
    before: "refuse",
    fields: ["SpendAfter"],
    refusal: "A commit can have SpendAfter",
    without: "A rate counts the task of a Python or HTTP worker when the node delivers it, not when it begins."
  },
  expiredHolders: {
    since: 4,
    before: "off",
    without: "The state of a client's take stays paused after its lease has ended, until you delete it."
  },
  timedCloses: { since: 4, before: "refuse", fields: ["KeepFor"], refusal: "A close can have KeepFor" },
  listedLimits: {
    since: 4,
    before: "off",
    without: "`slct limit ls` can miss an idle limit for takes until it is older than the retention time."
  },
  valuesInBackups: {
    since: 4,
    before: "off",
    without: "`slct backup FILE` writes the large values to a second file, `FILE.values`."
  },
  packedStates: {
    since: 4,
    before: "off",
    without: "A finished run keeps six or more records instead of two, so a node with millions of runs is slower."
  },
  removalKeys: {
    since: 4,
    before: "off",
    without: "After a long outage, timers wait until the leader has read all overdue removals."
  }
};
function has(version, feature) {
  return version >= features[feature].since;
}

// cdf7afe6:select/keys.ts
function pad(n) {
  return n.toString().padStart(16, "0");
}
var keys = {
  /** {@link Meta} */
  meta: "m",
  /** {@link State} */
  state: (id) => `s\0${id}`,
  /** {@link Raw}: the data of a state, if it is too large for the record of the state (states/data.ts). */
  data: (id) => `d\0${id}`,
  /** The beginning of all keys of `entry`. */
  entries: "j\0",
  /** One entry of the journal that a state has in one life (states/journal.ts): {@link Raw}, which a node may have compressed. */
  entry: (life, position) => `j\0${pad(life)}\0${pad(position)}`,
  /** A string: one page of the history of a state (states/history.ts). */
  history: (id, page) => `h\0${id}\0${page}`,
  /** {@link Chan} */
  chan: (id) => `c\0${id}`,
  /** {@link Buffered}: the value at one position of a buffer. */
  value: (chan, position) => `v\0${chan}\0${pad(position)}`,
  /** {@link Waiter} */
  waiter: (selectSeq, caseIndex) => `w\0${pad(selectSeq)}\0${caseIndex}`,
  /** {@link Deadline}, sorted by time, then by registration. */
  deadline: (dueMs, seq) => `t\0${pad(dueMs)}\0${pad(seq)}`,
  /** The beginning of all keys of `removal`. */
  removals: "e\0",
  /**
   * A {@link Deadline} that only removes old records. There can be millions of them, so they have a range of their own,
   * which the search for due timers need not read (timers/timer.ts).
   */
  removal: (dueMs, seq) => `e\0${pad(dueMs)}\0${pad(seq)}`,
  /** {@link PendingRecord}, sorted as the states became pending. */
  pending: (seq) => `p\0${pad(seq)}`,
  /** The beginning of all keys of `demand`. */
  demands: "q\0",
  /** {@link Demand} */
  demand: (seq) => `q\0${pad(seq)}`,
  /** {@link Pool} */
  pool: (id) => `o\0${id}`,
  /** {@link Ticket} */
  ticket: (selectSeq) => `k\0${pad(selectSeq)}`,
  /** The ID of a state: one row of a list of a pool (limits/lists.ts). */
  row: (position) => `l\0${position}`,
  /** {@link Remembered} */
  request: (route, target, requestId) => `r\0${route}\0${target}\0${requestId}`
};
function isDeadlineKey(key) {
  return key.startsWith("t\0") || key.startsWith(keys.removals);
}
function dueOf(deadlineKey) {
  return Number(deadlineKey.slice(2, 18));
}

// cdf7afe6:select/earlier/pending.ts
function completePending(view, id) {
  const state = view.get(keys.state(id));
  return { id, taker: state?.callback ? "callback" : "poll" };
}

// cdf7afe6:select/states/draft.ts
function openState(txn, id) {
  const known = txn.states.get(id);
  if (known) return known.removed ? void 0 : known;
  const before = txn.get(keys.state(id));
  if (before === void 0) return void 0;
  const now = Object.assign(blank(id, before.createdAtMs), before);
  now.data = before.data;
  now.selects = [...before.selects];
  const draft = draftOf(id, before, now);
  txn.states.set(id, draft);
  return draft;
}
function newState(txn, id) {
  const draft = draftOf(id, void 0, blank(id, txn.nowMs));
  txn.states.set(id, draft);
  return draft;
}
function stateExists(txn, id) {
  return peekState(txn, id) !== void 0;
}
function peekState(txn, id) {
  const known = txn.states.get(id);
  if (known) return known.removed ? void 0 : known.now;
  return txn.get(keys.state(id));
}
var weight = {
  "state.deleted": 5,
  "state.created": 4,
  "state.paused": 3,
  "state.handed_out": 1,
  "state.resolved": 0
};
var weightOf = (event) => weight[event] ?? 2;
function touch(draft, event) {
  if (draft.event === void 0 || weightOf(event) > weightOf(draft.event)) draft.event = event;
}
function wake(txn, draft) {
  if (draft.woken) return;
  draft.woken = true;
  txn.woken.push(draft);
}
function statusOf(state) {
  if (state.paused) return "paused";
  if (state.lock) return "running";
  if (state.selects.some((select) => select.result !== void 0)) return "pending";
  if (state.selects.length > 0) return "waiting";
  return state.failed ? "failed" : "done";
}
function isEnded(status) {
  return status === "done" || status === "failed";
}
function endsNow({ before, now, removed }) {
  const isOver = (state) => state.selects.length === 0 && state.lock === void 0;
  return (removed || isOver(now)) && (before === void 0 || !isOver(before));
}
function canDeliver(draft) {
  const { now } = draft;
  if (draft.removed || now.anonymous || now.paused || now.lock || now.delayed) return false;
  return now.selects.some((select) => select.result !== void 0);
}
function sealedState(draft) {
  return draft.record ??= recordOf(draft.now);
}
function draftOf(id, before, now) {
  return {
    id,
    before,
    now,
    event: void 0,
    quiet: false,
    removed: false,
    woken: false,
    isForced: false,
    record: void 0
  };
}
function blank(id, nowMs) {
  return {
    id,
    status: "waiting",
    version: 0,
    selects: [],
    data: null,
    callback: void 0,
    vars: void 0,
    lock: void 0,
    attempt: 0,
    attemptsMax: void 0,
    labels: void 0,
    priority: void 0,
    pendingSeq: void 0,
    paused: void 0,
    delayed: void 0,
    expiredLock: void 0,
    lastDetails: void 0,
    lastError: void 0,
    lastErrorAtMs: void 0,
    failingSinceMs: void 0,
    createdAtMs: nowMs,
    updatedAtMs: nowMs,
    lastPut: void 0,
    anonymous: void 0,
    retainKey: void 0,
    failed: void 0,
    life: void 0,
    inherits: void 0,
    atEnd: void 0,
    resumeOn: void 0,
    limit: void 0,
    places: void 0,
    offer: void 0,
    arrival: void 0,
    hasLeftQueues: void 0,
    restsEndedSeq: void 0,
    journal: void 0,
    history: void 0,
    listed: void 0,
    startId: void 0
  };
}
function recordOf(now) {
  const { id, status, version, selects, attempt, createdAtMs, updatedAtMs } = now;
  const state = {
    id,
    status,
    version,
    selects,
    attempt,
    createdAtMs,
    updatedAtMs
  };
  if (now.data !== void 0) state.data = now.data;
  if (now.callback) state.callback = now.callback;
  if (now.vars) state.vars = now.vars;
  if (now.attemptsMax !== void 0) state.attemptsMax = now.attemptsMax;
  if (now.labels) state.labels = now.labels;
  if (now.priority) state.priority = now.priority;
  if (now.lock) state.lock = now.lock;
  if (now.pendingSeq !== void 0) state.pendingSeq = now.pendingSeq;
  if (now.paused) state.paused = now.paused;
  if (now.delayed) state.delayed = now.delayed;
  if (now.expiredLock !== void 0) state.expiredLock = now.expiredLock;
  if (now.lastDetails) state.lastDetails = now.lastDetails;
  if (now.lastError !== void 0) state.lastError = now.lastError;
  if (now.lastErrorAtMs !== void 0) state.lastErrorAtMs = now.lastErrorAtMs;
  if (now.failingSinceMs !== void 0) state.failingSinceMs = now.failingSinceMs;
  if (now.lastPut) state.lastPut = now.lastPut;
  if (now.anonymous) state.anonymous = now.anonymous;
  if (now.retainKey !== void 0) state.retainKey = now.retainKey;
  if (now.failed) state.failed = true;
  if (now.life !== void 0) state.life = now.life;
  if (now.journal) state.journal = now.journal;
  if (now.history) state.history = now.history;
  if (now.inherits) state.inherits = now.inherits;
  if (now.atEnd) state.atEnd = now.atEnd;
  if (now.resumeOn !== void 0) state.resumeOn = now.resumeOn;
  if (now.limit) state.limit = now.limit;
  if (now.places) state.places = now.places;
  if (now.offer) state.offer = now.offer;
  if (now.arrival !== void 0) state.arrival = now.arrival;
  if (now.hasLeftQueues) state.hasLeftQueues = true;
  if (now.restsEndedSeq !== void 0) state.restsEndedSeq = now.restsEndedSeq;
  if (now.listed) state.listed = now.listed;
  if (now.startId !== void 0) state.startId = now.startId;
  return state;
}

// cdf7afe6:select/states/history.ts
var changesMax = 100;
var pageChanges = 8;
var ringPages = Math.ceil(changesMax / pageChanges);
var textMax = 200;
var plainRequest = "";
function note(txn, { id, now, removed }, kind, ...about) {
  if (!txn.has("history") || now.anonymous || removed) return;
  about[0] &&= about[0].slice(0, textMax);
  const count = (now.history?.count ?? 0) + 1;
  const rest = about.length === 0 ? "]" : `,${JSON.stringify(about).slice(1)}`;
  const tail = `${now.history?.tail ?? ""}["${kind}",${txn.nowMs},${txn.index}${rest}
`;
  const isFull2 = count % pageChanges === 0;
  if (isFull2) txn.put(keys.history(id, (count / pageChanges - 1) % ringPages), tail);
  now.history = { count, tail: isFull2 ? "" : tail };
}
function noteResult(txn, draft, { op, ok, select, chan }, met) {
  if (op === "take") return;
  if (op === "time" || op === "default") return note(txn, draft, op, select);
  const { other, sinceMs = txn.nowMs } = met;
  const moved = op === "send" ? "sent" : "received";
  note(txn, draft, ok ? moved : "closed", select, other, chan);
  if (!ok || chan == null) return;
  const state = nameOf(draft.id);
  txn.effects.push({ kind: "moved", chan, side: op, state, other, waitedMs: txn.nowMs - sinceMs });
  const used = txn.chans.get(chan);
  if (txn.has("history") && used?.buffer) {
    used.last = Object.assign({}, used.last, { [op]: { state, atMs: txn.nowMs } });
    used.changed = true;
  }
}
var carrierPrefix = "";
function nameOf(id) {
  return id.startsWith(carrierPrefix) ? plainRequest : id;
}
function historyKeys({ id, history }) {
  const length = Math.min(ringPages, Math.floor((history?.count ?? 0) / pageChanges));
  return Array.from({ length }, (_, page) => keys.history(id, page));
}

// cdf7afe6:select/timers/timer.ts
var dueMsMax = Number.MAX_SAFE_INTEGER;
function wholeMs(ms) {
  return Math.min(Math.ceil(ms), dueMsMax);
}
function settleCase(spec, nowMs) {
  switch (spec.op) {
    case "time": {
      const dueMs = "deadlineMs" in spec ? spec.deadlineMs : nowMs + spec.form.afterMs;
      return { op: "time", deadlineMs: wholeMs(dueMs), form: spec.form };
    }
    case "recv":
    case "send":
    case "take":
      if ("ofRun" in spec) return { op: "recv", chan: spec.chan };
      return spec.notBeforeMs === void 0 ? spec : { ...spec, notBeforeMs: wholeMs(spec.notBeforeMs) };
    case "default":
      return spec;
  }
}
function arm(txn, dueMs, deadline, seq) {
  const keyOf = isNumerous(deadline) && txn.has("removalKeys") ? keys.removal : keys.deadline;
  const key = keyOf(dueMs, seq ?? txn.nextSeq());
  if (seq === void 0) txn.create(key, deadline);
  else txn.put(key, deadline);
  txn.effects.push({ kind: "armed", key });
  return key;
}
function isNumerous({ kind }) {
  return kind === "retain" || kind === "request" || kind === "owned";
}
function disarm(txn, key) {
  txn.del(key);
}

// cdf7afe6:select/channels/chan.ts
function openChan(txn, id) {
  const chan = txn.chans.get(id) ?? draftOf2(txn, id);
  if (chan.owners.length > 0 && isAbandoned(chan, (one) => isOwner(txn, id, one))) clearChan(txn, chan);
  return chan;
}
function draftOf2(txn, id) {
  const record = txn.get(keys.chan(id));
  const draft = {
    id,
    stored: record !== void 0,
    explicit: record?.explicit ?? false,
    buffer: record?.buffer ?? 0,
    first: record?.first ?? 0,
    count: record?.count ?? 0,
    sendq: openQueue(record?.sendq),
    recvq: openQueue(record?.recvq),
    closed: record?.closed,
    last: record?.last,
    owners: record?.owners ?? [],
    ownedKey: record?.ownedKey,
    changed: false
  };
  txn.chans.set(id, draft);
  return draft;
}
function isOwner(txn, chan, owner) {
  return txn.nowMs < (owner.untilMs ?? Infinity) && standsFor(peekState(txn, owner.state), chan, owner);
}
function standsFor(state, chan, { life }) {
  if (state?.life === life) return true;
  return state?.inherits !== void 0 && life >= state.inherits.sinceLife && chan.startsWith(state.inherits.prefix);
}
function isAbandoned({ owners, closed, sendq, recvq }, isThere) {
  if (owners === void 0 || owners.some(isThere)) return false;
  return closed === void 0 || sendq.count + recvq.count === 0;
}
var pageBytes = 1024 * 1024;
var removedMax = 500;
function clearChan(txn, chan) {
  removeValues(txn, { chan: chan.id, first: chan.first, count: chan.count });
  if (chan.ownedKey !== void 0) disarm(txn, chan.ownedKey);
  if (chan.closed?.deadlineKey !== void 0) disarm(txn, chan.closed.deadlineKey);
  if (chan.closed?.atMs !== void 0) txn.closed -= 1;
  const first = chan.first + chan.count;
  const nothing = { explicit: false, buffer: 0, count: 0, closed: void 0, owners: [], ownedKey: void 0 };
  Object.assign(chan, { ...nothing, first, last: void 0, changed: true });
  txn.effects.push({ kind: "chan", type: "chan.deleted", id: chan.id });
}
function removeValues(txn, { chan, first, count }) {
  const now = Math.min(count, removedMax - txn.removed);
  for (let at = 0; at < now; at++) txn.del(keys.value(chan, first + at));
  txn.removed += now;
  txn.values.buffered -= now;
  if (now > 0) txn.values.dropped = (txn.values.dropped ?? 0) + now;
  if (count > now) arm(txn, txn.nowMs, { kind: "values", chan, first: first + now, count: count - now });
}
function queueOf(chan, side) {
  return side === "send" ? chan.sendq : chan.recvq;
}
function isIdle(chan) {
  return chan.count === 0 && chan.sendq.count === 0 && chan.recvq.count === 0;
}
function isKnown(chan) {
  return chan.explicit || chan.owners.length > 0 || !isIdle(chan);
}
function enqueue(txn, key, where, waiter) {
  const chan = openChan(txn, where.chan);
  const queue = queueOf(chan, where.side);
  const last = queue.tail;
  if (last === void 0) {
    queue.head = key;
    queue.sole = waiter;
  } else {
    const next = Object.assign({}, waiterAt(txn, chan, where.side, last), { next: key });
    if (queue.sole) txn.create(last, next);
    else txn.put(last, next);
    queue.sole = void 0;
    txn.create(key, Object.assign({}, waiter, where, { prev: last }));
  }
  queue.tail = key;
  queue.count += 1;
  chan.changed = true;
}
function unlink(txn, key, where) {
  const chan = openChan(txn, where.chan);
  const queue = queueOf(chan, where.side);
  if (queue.sole) {
    if (queue.head !== key) return false;
    queue.head = queue.tail = queue.sole = void 0;
  } else {
    const waiter = findWaiter(txn, chan, where.side, key);
    if (waiter === void 0) return false;
    const { prev, next } = waiter;
    if (prev === void 0) queue.head = next;
    else txn.put(prev, linked(waiterAt(txn, chan, where.side, prev), { next }));
    if (next === void 0) queue.tail = prev;
    else txn.put(next, linked(waiterAt(txn, chan, where.side, next), { prev }));
    txn.del(key);
  }
  queue.count -= 1;
  chan.changed = true;
  return true;
}
function waiterAt(txn, chan, side, key) {
  const waiter = findWaiter(txn, chan, side, key);
  invariant(waiter !== void 0, `no waiter ${key} in its queue`);
  return waiter;
}
function findWaiter(txn, chan, side, key) {
  const queue = queueOf(chan, side);
  if (queue.sole) return queue.head === key ? Object.assign({}, queue.sole, { chan: chan.id, side }) : void 0;
  return queue.count > 0 ? txn.get(key) : void 0;
}
function oldestWaiterMs(txn, chan) {
  const heads = ["send", "recv"].flatMap((side) => {
    const { head } = queueOf(chan, side);
    return head === void 0 ? [] : [waiterAt(txn, chan, side, head).sinceMs];
  });
  return heads.length === 0 ? void 0 : Math.min(...heads);
}
function pushValue(txn, chan, data, sent) {
  const value = data === void 0 ? {} : { data };
  if (txn.has("history")) Object.assign(value, { from: sent.from });
  if (txn.has("timely")) Object.assign(value, { atMs: sent.atMs });
  txn.put(keys.value(chan.id, chan.first + chan.count), value);
  chan.count += 1;
  txn.values.buffered += 1;
  chan.changed = true;
}
function oldestValue(txn, chan) {
  const value = txn.get(keys.value(chan.id, chan.first));
  invariant(value !== void 0, `no value at ${chan.first} of channel ${chan.id}`);
  return value;
}
function shiftValue(txn, chan) {
  const value = oldestValue(txn, chan);
  txn.del(keys.value(chan.id, chan.first));
  chan.first += 1;
  chan.count -= 1;
  txn.values.buffered -= 1;
  chan.changed = true;
  return value;
}
function sealChan(txn, chan) {
  if (!chan.changed) return;
  if (isKnown(chan)) txn.put(keys.chan(chan.id), chanRecord(chan));
  else if (chan.stored) txn.del(keys.chan(chan.id));
}
function chanRecord(chan) {
  const { id, explicit, buffer, first, count, closed, owners, ownedKey } = chan;
  const record = { id, explicit, buffer, first, count, sendq: sealQueue(chan.sendq), recvq: sealQueue(chan.recvq) };
  if (chan.last) Object.assign(record, { last: chan.last });
  if (closed) Object.assign(record, { closed });
  if (owners.length > 0) Object.assign(record, { owners });
  return ownedKey === void 0 ? record : Object.assign(record, { ownedKey });
}
function openQueue(queue) {
  const head = queue?.head;
  return { head, tail: queue?.tail ?? head, count: queue?.count ?? 0, sole: queue?.sole };
}
function sealQueue({ head, tail, count, sole }) {
  if (head === void 0 || tail === void 0) return { count };
  return sole ? { head, count, sole } : { head, tail, count };
}
function linked(waiter, link) {
  const { prev, next, ...rest } = waiter;
  const links = { prev, next, ...link };
  if (links.prev !== void 0) Object.assign(rest, { prev: links.prev });
  return links.next === void 0 ? rest : Object.assign(rest, { next: links.next });
}

// cdf7afe6:select/json.ts
function isSameJson(one, other) {
  return isSameText(one, other) || isSameValue(parse(one), parse(other));
}
function isSameText(one, other) {
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}
function parse(text) {
  return JSON.parse(new TextDecoder().decode(text));
}
function isSameValue(one, other) {
  if (one === other) return true;
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return false;
  if (!isList(one) && !isList(other)) return isSameObject(one, other);
  if (!isList(one) || !isList(other) || one.length !== other.length) return false;
  return one.every((item, at) => isSameValue(item, other[at]));
}
function isSameObject(one, other) {
  const keys2 = Object.keys(one);
  if (keys2.length !== Object.keys(other).length) return false;
  return keys2.every((key) => Object.hasOwn(other, key) && isSameValue(one[key], other[key]));
}
function isList(value) {
  return Array.isArray(value);
}
var encoder = new TextEncoder();
function rawOf(value) {
  return encoder.encode(JSON.stringify(value));
}
function withField(object, name, value = rawOf(null)) {
  const isEmpty = object.length === "{}".length;
  const key = encoder.encode(`${isEmpty ? "" : ","}${JSON.stringify(name)}:`);
  const whole = new Uint8Array(object.length + key.length + value.length);
  let at = 0;
  for (const part of [object.subarray(0, -1), key, value, object.subarray(-1)]) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
var bytes = { quote: 34, backslash: 92, openList: 91, closeList: 93, openObject: 123, closeObject: 125 };
function depthOf(text) {
  let depth = 0;
  let deepest = 0;
  let isInString = false;
  for (let at = 0; at < text.length; at++) {
    const byte = text[at];
    if (byte === bytes.backslash) at++;
    else if (byte === bytes.quote) isInString = !isInString;
    else if (isInString) continue;
    else if (byte === bytes.openList || byte === bytes.openObject) deepest = Math.max(deepest, ++depth);
    else if (byte === bytes.closeList || byte === bytes.closeObject) depth--;
  }
  return deepest;
}

// cdf7afe6:select/order.ts
var two32 = 4294967296;
var v = new Int32Array(8);
function add(a, b) {
  const lo = ((v[a] ?? 0) >>> 0) + ((v[b] ?? 0) >>> 0);
  v[a + 1] = (v[a + 1] ?? 0) + (v[b + 1] ?? 0) + (lo >= two32 ? 1 : 0);
  v[a] = lo;
}
function rotateXor(a, bits, b) {
  const lo = v[a] ?? 0;
  const hi = v[a + 1] ?? 0;
  v[a] = (lo << bits | hi >>> 32 - bits) ^ (v[b] ?? 0);
  v[a + 1] = (hi << bits | lo >>> 32 - bits) ^ (v[b + 1] ?? 0);
}
function swap(a) {
  const lo = v[a] ?? 0;
  v[a] = v[a + 1] ?? 0;
  v[a + 1] = lo;
}
function round() {
  add(0, 2);
  rotateXor(2, 13, 0);
  swap(0);
  add(4, 6);
  rotateXor(6, 16, 4);
  add(0, 6);
  rotateXor(6, 21, 0);
  add(4, 2);
  rotateXor(2, 17, 4);
  swap(4);
}
function compress({ hi, lo }) {
  v[6] = (v[6] ?? 0) ^ lo;
  v[7] = (v[7] ?? 0) ^ hi;
  round();
  round();
  v[0] = (v[0] ?? 0) ^ lo;
  v[1] = (v[1] ?? 0) ^ hi;
}
function wordAt(bytes2, at) {
  const half = (from) => (bytes2[from] ?? 0) | (bytes2[from + 1] ?? 0) << 8 | (bytes2[from + 2] ?? 0) << 16 | (bytes2[from + 3] ?? 0) << 24;
  return { lo: half(at), hi: half(at + 4) };
}
function wordOf(n) {
  return { hi: Math.floor(n / two32), lo: n % two32 };
}
function sipHash(key, words) {
  const k0 = wordAt(key, 0);
  const k1 = wordAt(key, 8);
  v.set([k0.lo ^ 1886610805, k0.hi ^ 1936682341, k1.lo ^ 1852075885, k1.hi ^ 1685025377]);
  v.set([k0.lo ^ 1852142177, k0.hi ^ 1819895653, k1.lo ^ 2037671283, k1.hi ^ 1952801890], 4);
  for (const word of words) compress(word);
  compress({ hi: words.length * 8 << 24, lo: 0 });
  v[4] = (v[4] ?? 0) ^ 255;
  for (let i = 0; i < 4; i += 1) round();
  const half = (i) => ((v[i] ?? 0) ^ (v[i + 2] ?? 0) ^ (v[i + 4] ?? 0) ^ (v[i + 6] ?? 0)) >>> 0;
  return { hi: half(1), lo: half(0) };
}
function pick(count, { seed, index, seq }) {
  const { hi, lo } = sipHash(seed, [wordOf(index), wordOf(seq)]);
  return Math.floor((hi * 2097152 + (lo >>> 11)) / 2 ** 53 * count);
}
function shuffled(count, { seed, index, seq }) {
  const drawn = Array.from({ length: count }, (_, i) => ({ i, word: sipHash(seed, [index, seq, i].map(wordOf)) }));
  return drawn.sort((a, b) => a.word.hi - b.word.hi || a.word.lo - b.word.lo || a.i - b.i).map(({ i }) => i);
}
function tokenOf({ seed, index, seq }) {
  const hex = ({ hi, lo }) => hi.toString(16).padStart(8, "0") + lo.toString(16).padStart(8, "0");
  const half = (n) => hex(sipHash(seed, [wordOf(index), wordOf(seq), wordOf(n)]));
  return `${seq.toString(36)}-${half(1)}${half(2)}`;
}

// cdf7afe6:protocol/frozen/fingerprint.ts
function fingerprint(text, begin = 2166136261) {
  return hashOf(text, begin).toString(16).padStart(8, "0");
}
function hashOf(text, begin) {
  let hash = begin;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 16777619);
  return hash >>> 0;
}
function longFingerprint(text) {
  return [2166136261, 19088743, 2654435769, 1779033702].map((begin) => fingerprint(text, begin)).join("");
}

// cdf7afe6:protocol/frozen/names.ts
var encoder2 = new TextEncoder();
function resultChannel(id) {
  return `${id}/result`;
}
function resultOwner(chan) {
  return typeof chan === "string" ? /^(.+)\/result$/s.exec(chan)?.[1] : void 0;
}
function cancelChannel(id) {
  return `${id}/cancel`;
}
function isPassOf(id, chan) {
  return chan.startsWith(id) && /^\/~permit\/[^/]+\/./.test(chan.slice(id.length));
}
var partBytesMax = 48;
function partOf(text) {
  const isPlain = /^[^/\p{Cc}\p{Cs}]+$/u.test(text) && encoder2.encode(text).length <= partBytesMax;
  return isPlain ? text : longFingerprint(text);
}
var namespace = /^[\w.-]{1,40}:/;
function namespaceOf(name) {
  return name.includes(":") ? namespace.exec(name)?.[0] ?? "" : "";
}
function splitId(wholeId) {
  const space = namespaceOf(wholeId);
  if (space === "" || space === wholeId) return { namespace: void 0, id: wholeId };
  return { namespace: space.slice(0, -1), id: wholeId.slice(space.length) };
}
function isSchedule(wholeId) {
  return splitId(wholeId).id.startsWith("slct.schedule/");
}
var cancelSelect = "cancel";
var owedLabel = "slct=owed";
function owedText(id) {
  const wayOut = "Retry or settle that compensation first, or undo its work by hand and delete the run with force";
  return `${id} owes a compensation that has failed. ${wayOut}`;
}

// cdf7afe6:protocol/frozen/gone.ts
function goneResult(id) {
  const message = `the run ${id} is gone: it was deleted, or a later run has its ID`;
  return { error: { message, code: "gone", details: { ID: splitId(id).id } } };
}

// cdf7afe6:protocol/frozen/present.ts
function present(fields) {
  const found = {};
  for (const name in fields) {
    const value = fields[name];
    if (value !== void 0) found[name] = value;
  }
  return found;
}

// cdf7afe6:select/states/packed.ts
var chanRoot = keys.chan("");
var startRoot = keys.request("put", "", "").slice(0, -1);
var nobody = { count: 0 };
function packerOfChan(chan) {
  const end = chan.lastIndexOf("/");
  return packerOfAll(chan) ?? (end < 0 ? void 0 : chan.slice(0, end));
}
function packerOfAll(prefix) {
  const end = prefix.indexOf("/~");
  return end < 0 ? void 0 : prefix.slice(0, end);
}
function packerOf(key) {
  if (key.startsWith(chanRoot)) return packerOfChan(key.slice(chanRoot.length));
  return key.startsWith(startRoot) ? key.slice(startRoot.length, key.lastIndexOf("\0")) : void 0;
}
function packChan({ id, life }, chan) {
  const { explicit, buffer, first, closed, last, owners, ownedKey } = chan;
  const isSoleOwner = owners?.length === 1 && isPlainOwner(owners[0], id, life);
  return present({
    explicit: explicit || void 0,
    buffer: buffer === 0 ? void 0 : buffer,
    first: first === 0 ? void 0 : first,
    last,
    closed,
    owners: isSoleOwner ? void 0 : owners,
    ownedKey
  });
}
function isPlainOwner(owner, id, life) {
  return owner?.state === id && owner.life === life && (owner.untilMs ?? owner.isUnread ?? owner.isEarlier) === void 0;
}
function packedChan(state, id) {
  if (state?.packed === void 0) return void 0;
  const kept = state.packed.chans[id.slice(state.id.length)];
  if (kept === void 0) return void 0;
  const owners = [{ state: state.id, life: state.life ?? 0 }];
  const plain = { id, explicit: false, buffer: 0, first: 0, count: 0, sendq: nobody, recvq: nobody, owners };
  return Object.assign(plain, kept);
}
function withoutParts(state) {
  if (state.packed === void 0) return state;
  const plain = { ...state };
  delete plain.packed;
  return plain;
}
function unpack(state, nowMs) {
  const { id, packed, startId = "" } = state;
  const records = /* @__PURE__ */ new Map([[keys.state(id), withoutParts(state)]]);
  if (packed === void 0) return records;
  for (const rest in packed.chans) records.set(keys.chan(id + rest), packedChan(state, id + rest));
  if (packed.data !== void 0) records.set(keys.data(id), packed.data);
  for (const [page, text] of packed.history?.entries() ?? []) records.set(keys.history(id, page), text);
  if (packed.start !== void 0 && nowMs < dueOf(packed.start.deadlineKey)) {
    const key = keys.request("put", id, startId);
    records.set(key, packed.start);
    records.set(packed.start.deadlineKey, { kind: "request", key });
  }
  return records;
}

// cdf7afe6:select/outcome.ts
function refuse(code, message, details) {
  return details === void 0 ? { ok: false, code, message } : { ok: false, code, message, details };
}
function accept(respond) {
  return { ok: true, respond };
}
var done = accept(() => ({ kind: "done" }));

// cdf7afe6:select/channels/owner.ts
var ownersMax = 100;
var listedMax = 4;
var packedMax = 8;
var checkMs = { min: 1e3, max: 24 * 36e5 };
function ownChan(txn, draft, id) {
  const chan = openChan(txn, id);
  draft.now.life ??= txn.nextSeq();
  const owner = { state: draft.id, life: draft.now.life };
  if (chan.owners.some((one) => isSame(one, owner) && one.untilMs === void 0)) return void 0;
  const known = chan.owners.filter(
    (one) => !isSame(one, owner) && !(one.state === draft.id && isInherited(txn, id, one))
  );
  const others = known.length < ownersMax ? known : withRoom(txn, id, known);
  if (others.length >= ownersMax)
    return refuse("too_many", `channel ${id} belongs to ${ownersMax} states`, { Chan: id });
  if (chan.owners.length === 0 && !list(txn, draft, id)) chan.ownedKey = armCheck(txn, id, checkMs.min);
  chan.owners = [...others, owner];
  chan.changed = true;
  return void 0;
}
function list(txn, draft, chan) {
  const { id, before, now, removed } = draft;
  const { listed = [] } = now;
  const canPack = txn.has("packedStates") && chan.startsWith(`${id}/~`) && packerOfChan(chan) === id;
  if (!txn.has("listedChannels") || removed || before !== void 0 && !canPack) return false;
  const rest = chan.slice(id.length);
  if (canPack && listed.includes(rest)) return true;
  if (!chan.startsWith(id) || listed.length >= (canPack ? packedMax : listedMax)) return false;
  now.listed = [...listed, rest];
  if (before !== void 0) draft.quiet = true;
  return true;
}
function leaveListed(txn, { id, now: { listed = [] } }) {
  for (const rest of listed) txn.parts.push(() => checkListed(txn, id + rest));
}
function checkListed(txn, id) {
  const chan = openChan(txn, id);
  if (chan.owners.length === 0 || chan.ownedKey !== void 0) return;
  const goneMs = txn.has("packedStates") ? lastRemovalMs(txn, chan) : void 0;
  if (goneMs === void 0) chan.ownedKey = armCheck(txn, id, checkMs.min);
  else chan.ownedKey = arm(txn, wholeMs(goneMs + checkMs.min), { kind: "owned", chan: id, afterMs: checkMs.min });
  chan.changed = true;
}
function lastRemovalMs(txn, { id, owners }) {
  let lastMs = txn.nowMs;
  for (const owner of owners.filter((one) => isOwner(txn, id, one))) {
    const retainKey = peekState(txn, owner.state)?.retainKey;
    if (retainKey === void 0) return void 0;
    lastMs = Math.max(lastMs, dueOf(retainKey));
  }
  return lastMs;
}
function withRoom(txn, id, known) {
  const owners = known.filter((one) => isOwner(txn, id, one));
  if (owners.length < ownersMax || !txn.has("endedOwners")) return owners;
  const ended = owners.find(({ state }) => peekState(txn, state)?.selects.length === 0);
  return owners.filter((one) => one !== ended);
}
function disownChan(txn, draft, id) {
  const chan = openChan(txn, id);
  const owner = { state: draft.id, life: draft.now.life ?? 0 };
  if (!chan.owners.some((one) => isSame(one, owner) && one.untilMs === void 0)) return;
  const untilMs = wholeMs(txn.nowMs + txn.settings.retentionMs);
  chan.owners = chan.owners.map((one) => isSame(one, owner) ? { ...one, untilMs } : one);
  if (chan.ownedKey !== void 0) disarm(txn, chan.ownedKey);
  chan.ownedKey = armCheck(txn, id, checkMs.min);
  chan.changed = true;
}
function freeChan(txn, id, state) {
  const chan = openChan(txn, id);
  const earlier2 = chan.owners.filter((one) => one.state === state);
  if (earlier2.length > 0 && !earlier2.some((one) => isInherited(txn, id, one))) clearChan(txn, chan);
}
function reopenChan(txn, id, state) {
  const chan = openChan(txn, id);
  if (!chan.closed) return;
  const others = chan.owners.filter((one) => one.state !== state && isOwner(txn, id, one));
  clearChan(txn, chan);
  setOwners(txn, chan, others);
}
function setOwners(txn, chan, owners) {
  if (owners.length === 0) return;
  if (chan.owners.length === 0) chan.ownedKey = armCheck(txn, chan.id, checkMs.min);
  chan.owners = owners;
  chan.changed = true;
}
function checkOwners(txn, { chan: id, afterMs }) {
  const chan = openChan(txn, id);
  if (chan.ownedKey === void 0 || txn.get(chan.ownedKey) !== void 0) return;
  chan.ownedKey = armCheck(txn, id, Math.min(2 * afterMs, checkMs.max));
  chan.changed = true;
}
function isInherited(txn, chan, owner) {
  return peekState(txn, owner.state)?.life !== owner.life && isOwner(txn, chan, owner);
}
function armCheck(txn, chan, afterMsMin) {
  const afterMs = Math.max(txn.settings.retentionMs, afterMsMin);
  return arm(txn, wholeMs(txn.nowMs + afterMs), { kind: "owned", chan, afterMs });
}
function isSame(one, other) {
  return one.state === other.state && one.life === other.life;
}

// cdf7afe6:select/states/reference.ts
var referencesMax = 90;
function referTo(txn, draft, id) {
  const chan = openChan(txn, resultChannel(id));
  if (draft.id === id || !chan.owners.some(({ state }) => state === id)) return;
  const others = chan.owners.filter((one) => !isOf(draft, one));
  const needsRoom = others.length === chan.owners.length && others.length >= referencesMax;
  const leaving = needsRoom ? needlessOwner(txn, chan, id) : void 0;
  if (needsRoom && leaving === void 0) return;
  draft.now.life ??= txn.nextSeq();
  const owner = { state: draft.id, life: draft.now.life, isUnread: true };
  setOwners(txn, chan, [...others.filter((one) => one !== leaving), owner]);
}
function needlessOwner(txn, chan, id) {
  const others = chan.owners.filter(({ state }) => state !== id);
  return others.find(({ isUnread }) => !isUnread) ?? others.find((one) => !isOwner(txn, chan.id, one));
}
function freeForRun(txn, id, state) {
  if (!txn.has("references") || id !== resultChannel(state)) return freeChan(txn, id, state);
  const chan = openChan(txn, id);
  const others = chan.owners.filter((one) => one.state !== state && isOwner(txn, id, one));
  freeChan(txn, id, state);
  if (others.length === 0) return;
  const own = chan.owners.filter((one) => one.state === state);
  const earlier2 = others.slice(-referencesMax).map((one) => ({ ...one, isEarlier: true }));
  setOwners(txn, chan, [...own, ...earlier2]);
}
function noteRead(txn, draft, id) {
  const chan = openChan(txn, id);
  const owner = chan.owners.find((one) => one.isUnread && isOf(draft, one));
  if (owner === void 0) return;
  const read = present({ ...owner, isUnread: void 0 });
  const owners = chan.owners.map((one) => one === owner ? read : one);
  setOwners(txn, chan, owners);
}
function goneValue(txn, draft, one, spawning) {
  if (one.op !== "recv" || one.ofRun === void 0) return void 0;
  const id = resultOwner(one.chan);
  if (id === void 0 || spawning?.has(id) || !isGone(txn, draft, id, one.ofRun)) return void 0;
  return rawOf(goneResult(id));
}
function isGone(txn, draft, id, meant) {
  const chan = openChan(txn, resultChannel(id));
  const owner = chan.owners.find((one) => isOf(draft, one));
  if (meant === "unread") return owner?.isEarlier === true && owner.isUnread === true;
  if (meant === "spawned" && owner?.isEarlier) return true;
  const run2 = peekState(txn, id);
  if (run2 === void 0) return chan.closed === void 0;
  return meant !== "spawned" && run2.createdAtMs > meant;
}
function isOf({ id, now }, owner) {
  return owner.state === id && owner.life === now.life;
}

// cdf7afe6:select/timers/timely.ts
function storedChoice(choice) {
  return choice === "timely" ? "random" : choice;
}
function inTime(cases, ready, sinceMs) {
  const deadlines = cases.map((one) => one.op === "time" ? one.deadlineMs : Infinity);
  const dueMs = Math.min(...ready.map((at) => deadlines[at] ?? Infinity));
  if (dueMs === Infinity) return ready;
  const isEarly = (one) => (one?.op === "recv" || one?.op === "send") && Math.max(sinceMs(one) ?? 0, one.notBeforeMs ?? 0) <= dueMs;
  const early = ready.filter((at) => isEarly(cases[at]));
  return early.length > 0 ? early : ready.filter((at) => deadlines[at] === dueMs);
}

// cdf7afe6:select/select.ts
function register(txn, draft, spec, spawning) {
  const cases = spec.cases.map((one) => settleCase(one, txn.nowMs));
  const select = { id: spec.id, seq: txn.nextSeq(), choice: storedChoice(spec.choice), cases };
  draft.now.selects.push(select);
  const party = { draft, select, parked: false };
  const gone = spec.cases.map((one) => goneValue(txn, draft, one, spawning));
  const chosen = choose(txn, party, spec.choice, gone);
  if (chosen === void 0) park(txn, party);
  else if (gone[chosen]) complete(txn, party, chosen, { ok: false, closed: true, data: gone[chosen] });
  else proceed(txn, party, chosen);
}
function withdrawSelect(txn, select) {
  select.cases.forEach((one, at) => {
    if (one.op === "time") return disarm(txn, deadlineKeyOf(select, at, one.deadlineMs));
    if (one.op === "take") {
      if (one.notBeforeMs !== void 0) disarm(txn, deadlineKeyOf(select, at, one.notBeforeMs));
      txn.limits.withdrawn.push(select.seq);
      return;
    }
    if (one.op === "default" || one.chan === null) return;
    const wasWaiting = unlink(txn, keys.waiter(select.seq, at), { chan: one.chan, side: one.op });
    if (!wasWaiting && one.notBeforeMs !== void 0) disarm(txn, deadlineKeyOf(select, at, one.notBeforeMs));
  });
}
function withdrawSelects(txn, selects) {
  for (const select of selects) if (!select.result) txn.parts.push(() => withdrawSelect(txn, select));
}
function caseDue(txn, deadline) {
  const draft = openState(txn, deadline.state);
  const select = draft?.now.selects.find(({ id }) => id === deadline.select);
  const one = select?.cases[deadline.case];
  invariant(draft && select?.seq === deadline.seq && !select.result && one, "a deadline outlived its select");
  const party = { draft, select, parked: true };
  if (isReady(txn, party, one)) proceed(txn, party, deadline.case);
  else parkCase(txn, party, deadline.case);
}
var releasedMax = 200;
function releaseWaiters(txn, chan) {
  for (const side of ["recv", "send"]) {
    const queue = queueOf(chan, side);
    for (let key = queue.head; key !== void 0; key = queue.head) {
      if (txn.has("inPieces") && txn.released >= releasedMax) return false;
      const waiter = waiterAt(txn, chan, side, key);
      const party = partyOf(txn, waiter);
      txn.released += party.select.cases.length;
      complete(txn, party, waiter.case, side === "recv" ? drained(chan) : { ok: false, error: "closed" });
    }
  }
  return true;
}
function releaseReceivers(txn, chan) {
  const releaseNext = () => {
    if (chan.recvq.head === void 0) return;
    const waiter = waiterAt(txn, chan, "recv", chan.recvq.head);
    complete(txn, partyOf(txn, waiter), waiter.case, drained(chan));
  };
  for (let left = chan.closed ? chan.recvq.count : 0; left > 0; left--) txn.parts.push(releaseNext);
}
function fillBuffer(txn, chan) {
  while (chan.sendq.count > 0 && chan.count < chan.buffer) {
    if (txn.released >= releasedMax) return false;
    refill(txn, chan);
  }
  return true;
}
function choose(txn, party, choice, gone) {
  const { select } = party;
  const ready = [];
  let fallback;
  for (const [at, one] of select.cases.entries()) {
    if (one.op === "default") fallback ??= at;
    else if (gone[at] || takesPart(one, txn.nowMs) && isReady(txn, party, one)) {
      if (choice === "order") return at;
      ready.push(at);
    }
  }
  if (ready.length < 2) return ready[0] ?? fallback;
  const left = choice === "timely" ? inTime(select.cases, ready, (one) => readySinceMs(txn, party, one)) : ready;
  return left[pick(left.length, { seed: txn.seed, index: txn.index, seq: select.seq })];
}
function readySinceMs(txn, party, one) {
  invariant((one.op === "recv" || one.op === "send") && one.chan !== null, "only a case with a channel is asked");
  const chan = openChan(txn, one.chan);
  if (one.op === "recv" && chan.count > 0) return oldestValue(txn, chan).atMs;
  return chan.closed ? chan.closed.atMs : partnerOf(txn, chan, one, party)?.sinceMs;
}
function takesPart(one, nowMs) {
  return one.op === "time" || one.op === "default" || one.notBeforeMs === void 0 || one.notBeforeMs <= nowMs;
}
function isReady(txn, party, one) {
  if (one.op === "time") return one.deadlineMs <= txn.nowMs;
  if (one.op === "default" || one.op === "take" || one.chan === null) return false;
  const chan = openChan(txn, one.chan);
  if (chan.closed) return true;
  const room = one.op === "send" ? chan.count < chan.buffer && chan.sendq.count === 0 : chan.count > 0;
  return room || partnerOf(txn, chan, one, party) !== void 0;
}
function partnerOf(txn, chan, one, party) {
  if (chan.closed) return void 0;
  const side = one.op === "send" ? "recv" : "send";
  let key = queueOf(chan, side).head;
  while (key !== void 0) {
    const waiter = waiterAt(txn, chan, side, key);
    if (waiter.state !== party.draft.id || waiter.select !== party.select.id) return waiter;
    key = waiter.next;
  }
  return void 0;
}
function proceed(txn, party, at) {
  const one = party.select.cases[at];
  invariant(one, "the winning case exists");
  if (one.op === "time" || one.op === "default") return complete(txn, party, at, { ok: true });
  invariant(one.op !== "take" && one.chan !== null, "neither a take nor a nil channel is ready");
  if (one.op === "send") sendNow(txn, party, at, { chan: openChan(txn, one.chan), one });
  else receiveNow(txn, party, at, { chan: openChan(txn, one.chan), one });
}
function sendNow(txn, party, at, { chan, one }) {
  if (chan.closed) return complete(txn, party, at, { ok: false, error: "closed" });
  const data = one.op === "send" ? one.data : void 0;
  const receiver = partnerOf(txn, chan, one, party);
  complete(txn, party, at, { ok: true, other: receiver && nameOf(receiver.state) });
  if (receiver) completeWaiter(txn, receiver, party, data);
  else pushValue(txn, chan, data, { from: nameOf(party.draft.id), atMs: txn.nowMs });
}
function receiveNow(txn, party, at, { chan, one }) {
  if (chan.count > 0) {
    const { data, from } = shiftValue(txn, chan);
    complete(txn, party, at, { ok: true, data, other: from });
    refill(txn, chan);
    return;
  }
  const sender = partnerOf(txn, chan, one, party);
  if (sender === void 0) return complete(txn, party, at, drained(chan));
  complete(txn, party, at, { ok: true, data: dataSent(partyOf(txn, sender), sender), other: nameOf(sender.state) });
  completeWaiter(txn, sender, party);
}
function refill(txn, chan) {
  const key = chan.sendq.head;
  if (key === void 0 || chan.closed) return;
  const waiter = waiterAt(txn, chan, "send", key);
  const party = partyOf(txn, waiter);
  txn.released += party.select.cases.length;
  pushValue(txn, chan, dataSent(party, waiter), { from: nameOf(waiter.state), atMs: waiter.sinceMs });
  complete(txn, party, waiter.case, { ok: true, sinceMs: waiter.sinceMs });
}
function dataSent({ select }, waiter) {
  const one = select.cases[waiter.case];
  invariant(one?.op === "send", "a sender waits with a send case");
  return one.data;
}
function park(txn, party) {
  const { cases, choice, seq } = party.select;
  if (cases.some((one) => one.op === "time" || !takesPart(one, txn.nowMs))) txn.nextSeq(cases.length);
  if (txn.has("randomCase") && choice === "random" && sharesChan(cases))
    for (const at of shuffled(cases.length, { seed: txn.seed, index: txn.index, seq })) parkCase(txn, party, at);
  else cases.forEach((_, at) => parkCase(txn, party, at));
}
function sharesChan(cases) {
  if (cases.length < 2) return false;
  const chans = cases.flatMap((one) => "chan" in one && one.chan !== null ? [one.chan] : []);
  return new Set(chans).size < chans.length;
}
function parkCase(txn, { draft, select }, at) {
  const one = select.cases[at];
  if (one === void 0 || one.op === "default") return;
  if (one.op === "time") armCase(txn, { draft, select, at, dueMs: one.deadlineMs, kind: "time" });
  else if (one.op !== "take" && one.chan === null) return;
  else if (one.notBeforeMs !== void 0 && one.notBeforeMs > txn.nowMs) {
    armCase(txn, { draft, select, at, dueMs: one.notBeforeMs, kind: "notBefore" });
  } else if (one.op === "take") txn.limits.arrivals.push({ draft, select });
  else if (one.chan !== null) {
    const waiter = { state: draft.id, select: select.id, case: at, sinceMs: txn.nowMs };
    enqueue(txn, keys.waiter(select.seq, at), { chan: one.chan, side: one.op }, waiter);
  }
}
function armCase(txn, { draft, select: { id, seq }, at, dueMs, kind }) {
  arm(txn, dueMs, { kind, state: draft.id, select: id, seq, case: at }, seq + 1 + at);
}
function deadlineKeyOf(select, at, dueMs) {
  return keys.deadline(dueMs, select.seq + 1 + at);
}
function drained(chan) {
  return { ok: false, closed: true, data: chan.closed?.value, other: chan.closed?.by };
}
function partyOf(txn, waiter) {
  const draft = openState(txn, waiter.state);
  const select = draft?.now.selects.find(({ id }) => id === waiter.select);
  invariant(draft && select && !select.result, `a waiter outlived its select ${waiter.select} of ${waiter.state}`);
  return { draft, select, parked: true };
}
function completeWaiter(txn, waiter, partner, data) {
  const ending = { ok: true, data, other: nameOf(partner.draft.id), sinceMs: waiter.sinceMs };
  complete(txn, partyOf(txn, waiter), waiter.case, ending);
}
function resolveTake(txn, { draft, select }, outcome) {
  const at = select.cases.findIndex(({ op }) => op === "take");
  note(txn, draft, typeof outcome === "number" ? "taken" : outcome, select.id);
  complete(txn, { draft, select, parked: true }, at, { ok: typeof outcome === "number", data: rawOf(outcome) });
}
function complete(txn, { draft, select, parked }, at, ending) {
  const one = select.cases[at];
  invariant(one, "the resolved case exists");
  if (parked) withdrawSelect(txn, select);
  const result = {
    select: select.id,
    case: at,
    op: one.op,
    ok: ending.ok,
    atMs: txn.nowMs,
    index: txn.index,
    order: txn.nextSeq()
  };
  if (one.op === "recv" || one.op === "send") result.chan = one.chan;
  if (ending.data !== void 0) result.data = ending.data;
  if (ending.closed) result.closed = true;
  if (ending.error) result.error = ending.error;
  if (ending.ok && one.op === "send") txn.values.sent += 1;
  if (ending.ok && one.op === "recv") txn.values.received += 1;
  const { id, seq, choice, cases } = select;
  draft.now.selects[draft.now.selects.indexOf(select)] = { id, seq, choice, cases, result };
  noteResult(txn, draft, result, ending);
  if (ending.closed && result.chan) noteRead(txn, draft, result.chan);
  touch(draft, "state.resolved");
  wake(txn, draft);
}

// cdf7afe6:select/states/request.ts
function requestKeyOf(command) {
  if (!("requestId" in command) || command.requestId === void 0) return void 0;
  if (command.kind === "select") return keys.request(command.route, "", command.requestId);
  return keys.request(command.kind, "id" in command ? command.id : command.chan, command.requestId);
}
function recall(txn, { command, join }) {
  const memory = txn.requestKey === void 0 ? void 0 : txn.get(txn.requestKey);
  if (memory === void 0) return void 0;
  const { answer: response, waiting } = memory;
  const wait = "wait" in command ? command.wait : void 0;
  if (waiting !== void 0 && wait !== void 0) {
    join(waiting.demand, wait.ref);
    return repeated(response?.kind === "put" ? { kind: "parked", put: response } : { kind: "parked" });
  }
  return response === void 0 ? refuse("not_ready", "the first request still waits") : repeated(response);
}
function remember(txn, response) {
  if (txn.requestKey === void 0) return;
  if (response.kind !== "parked" || txn.parkedSeq === void 0) return keep(txn, txn.requestKey, response);
  const waiting = { demand: txn.parkedSeq };
  if (!response.put) return txn.put(txn.requestKey, { waiting });
  keep(txn, txn.requestKey, response.put);
  txn.put(txn.requestKey, { answer: response.put, waiting });
}
function settleMemory(txn, key, final) {
  const memory = txn.get(key);
  if (memory?.waiting === void 0) return;
  const response = final ? final(memory.answer) : memory.answer;
  if (response === void 0) txn.del(key);
  else if (memory.answer === void 0) keep(txn, key, response);
  else txn.put(key, { answer: response });
}
function keep(txn, key, response) {
  const deadlineKey = arm(txn, wholeMs(txn.nowMs + txn.settings.requestMemoryMs), { kind: "request", key });
  const canBePacked = response.kind === "put" && response.created && txn.has("packedStates");
  txn.put(key, canBePacked ? { answer: response, deadlineKey } : { answer: response });
}
function repeated(response) {
  return { ok: true, respond: () => response, repeated: true };
}

// cdf7afe6:select/leases/park.ts
function parkDemand(txn, asked) {
  const demand = txn.worker === void 0 ? asked : Object.assign({}, asked, { worker: txn.worker });
  for (const ref of demand.holders) withdrawRef(txn, ref);
  txn.put(keys.demand(demand.seq), demand);
  txn.demands.add(demand);
  txn.parkedSeq = demand.seq;
}
function joinDemand(txn, seq, ref) {
  const parked = txn.demands.get(seq);
  if (!parked || txn.demands.ofRef(ref) === seq) return;
  withdrawRef(txn, ref);
  replaceDemand(txn, { ...parked.demand, holders: [...parked.demand.holders, ref] });
}
function replaceDemand(txn, demand) {
  txn.put(keys.demand(demand.seq), demand);
  txn.demands.replace(demand);
}
function endDemand(txn, seq) {
  txn.del(keys.demand(seq));
  txn.demands.remove(seq);
}
function withdrawRef(txn, ref, waited2 = false) {
  const seq = txn.demands.ofRef(ref);
  const demand = seq === void 0 ? void 0 : txn.demands.get(seq)?.demand;
  if (!demand) return;
  const holders = demand.holders.filter((one) => !sameRef(one, ref));
  if (holders.length > 0 && !waited2) return replaceDemand(txn, { ...demand, holders });
  if (holders.length > 0) txn.effects.push({ kind: "withdrawn", holders });
  endDemand(txn, demand.seq);
  if (demand.requestKey !== void 0) settleMemory(txn, demand.requestKey, void 0);
  if (demand.kind !== "select") return;
  const carrier = openState(txn, demand.match);
  if (!carrier) return;
  carrier.removed = true;
  for (const select of carrier.now.selects) withdrawSelect(txn, select);
}
function sameRef(a, b) {
  return a.seq === b.seq && a.epoch === b.epoch && a.node === b.node;
}

// cdf7afe6:select/states/plan.ts
function checkNew(specs, selectsMax) {
  if (specs.length > selectsMax) return tooMany(selectsMax);
  const carrier = specs.find((spec) => spec.carriesResult);
  if (carrier) return badSelect(carrier.id, "is new and cannot carry a result");
  return checkShape(specs);
}
function planPut(specs, current) {
  const refusal = checkShape(specs) ?? checkCancel(current, new Set(specs.map((spec) => spec.id)));
  if (refusal) return refusal;
  const known = new Map(current.selects.map((select) => [select.id, select]));
  for (const id of current.replace) known.delete(id);
  const added = [];
  const unprocessed = [];
  const changed = /* @__PURE__ */ new Set();
  const delivered = new Set(current.delivered);
  for (const spec of specs) {
    const select = known.get(spec.id);
    if (select && delivered.has(spec.id) && !current.hold) {
      if (spec.carriesResult) unprocessed.push(spec.id);
      else added.push(spec);
    } else if (!select) {
      if (spec.carriesResult) return badSelect(spec.id, "is new and cannot carry a result");
      added.push(spec);
    } else if (!isUnchanged(select, spec, current.nowMs)) {
      if (select.result) return badSelect(spec.id, "has resolved and cannot be reused yet");
      changed.add(spec.id);
    }
  }
  if (unprocessed.length > 0) return notProcessed(unprocessed);
  const there = /* @__PURE__ */ new Set([...specs.map((spec) => spec.id), ...current.cancel]);
  const dropped = current.selects.filter(({ id, result }) => !result && (changed.has(id) || !there.has(id)));
  if (dropped.length > 0) {
    const ids = dropped.map((select) => select.id);
    return refuse("select_dropped", `unresolved selects are missing or changed: ${ids.join(", ")}`, { Selects: ids });
  }
  return { ok: true, ...keep2(current), added };
}
function planPatch(specs, current) {
  const refusal = checkShape(specs) ?? checkCancel(current, new Set(specs.map((spec) => spec.id)));
  if (refusal) return refusal;
  const { kept, cancelled } = keep2(current);
  const taken = new Set(kept.map((select) => select.id));
  const twice = specs.find((spec) => taken.has(spec.id));
  if (twice) return badSelect(twice.id, "is there already");
  const carriers = specs.filter((spec) => spec.carriesResult).map((spec) => spec.id);
  const unprocessed = carriers.filter((id) => current.delivered.includes(id));
  if (unprocessed.length > 0) return notProcessed(unprocessed);
  if (carriers[0] !== void 0) return badSelect(carriers[0], "is new and cannot carry a result");
  return { ok: true, kept, cancelled, added: specs };
}
function planForced(specs, { selects }) {
  return checkNew(specs, Infinity) ?? { ok: true, kept: [], cancelled: selects, added: specs };
}
function tooMany(selectsMax) {
  return refuse("too_many", `a state has at most ${selectsMax} selects`);
}
function keep2({ selects, delivered, hold, cancel }) {
  if (cancel.length === 0 && (hold || delivered.length === 0)) return { kept: selects, cancelled: [] };
  const withdrawn = new Set(cancel);
  const gone = new Set(hold ? cancel : [...cancel, ...delivered]);
  return {
    kept: selects.filter((select) => !gone.has(select.id)),
    cancelled: selects.filter((select) => withdrawn.has(select.id))
  };
}
function checkShape(specs) {
  for (const spec of specs) {
    let defaults = 0;
    for (const one of spec.cases) if (one.op === "default") defaults += 1;
    if (defaults > 1) return badSelect(spec.id, "has more than one default");
  }
  if (specs.length < 2) return void 0;
  const seen = /* @__PURE__ */ new Set();
  for (const { id } of specs) {
    if (seen.has(id)) return badSelect(id, "is listed twice");
    seen.add(id);
  }
  return void 0;
}
function checkCancel({ selects, cancel, replace: replace2 }, listed) {
  for (const id of cancel) {
    const select = selects.find((one) => one.id === id);
    if (!select) return badSelect(id, "is cancelled but unknown");
    if (listed.has(id) && !replace2.includes(id)) return badSelect(id, "is cancelled and listed");
    if (select.result) {
      return { ...refuse("already_resolved", `select ${id} resolved before it was cancelled`), result: select.result };
    }
  }
  return void 0;
}
function badSelect(id, why) {
  return refuse("bad_request", `select ${id} ${why}`);
}
function notProcessed(ids) {
  return refuse("result_not_processed", `delivered results are still there: ${ids.join(", ")}`, { Selects: ids });
}
function isUnchanged(select, spec, nowMs) {
  if (select.choice !== storedChoice(spec.choice) || select.cases.length !== spec.cases.length) return false;
  return select.cases.every((one, at) => {
    const other = spec.cases[at];
    return other !== void 0 && isSameCase(one, other, nowMs);
  });
}
function isSameCase(one, spec, nowMs) {
  if (one.op === "time") return spec.op === "time" && isSameTime(one, spec, nowMs);
  if (one.op === "default") return spec.op === "default";
  if (one.op === "take") return spec.op === "take" && isSameTake(one, spec);
  if (spec.op !== one.op || spec.chan !== one.chan) return false;
  const other = settleCase(spec, nowMs);
  if (!("chan" in other) || other.notBeforeMs !== one.notBeforeMs) return false;
  return one.op !== "send" || other.op === "send" && isSameData(one.data, other.data);
}
function isSameTake(one, spec) {
  const textOf = ({ needs, as, evict, isRevocable, notBeforeMs }) => JSON.stringify([needs, as, evict?.chan, isRevocable, notBeforeMs && wholeMs(notBeforeMs)]);
  return textOf(one) === textOf(spec) && isSameData(one.evict?.value, spec.evict?.value);
}
function isSameTime({ deadlineMs, form }, spec, nowMs) {
  if (!("deadlineMs" in spec)) return form.kind === "after" && form.afterMs === spec.form.afterMs;
  const settled = settleCase(spec, nowMs);
  if (settled.op === "time" && settled.deadlineMs === deadlineMs) return true;
  return form.kind === "chan" && spec.form.kind === "chan" && form.chan === spec.form.chan;
}
var nullText = Uint8Array.of(110, 117, 108, 108);
function isSameData(one = nullText, other = nullText) {
  return isSameJson(one, other);
}

// cdf7afe6:select/states/anonymous.ts
function runAnonymous(txn, { cases, choice, wait }) {
  const spec = { id: "1", cases, choice };
  const refusal = checkNew([spec], 1);
  if (refusal) return refusal;
  const { seq, id, result } = carry(txn, spec);
  if (result) return accept(() => ({ kind: "result", result }));
  if (!wait) return refuse("not_ready", "no case is ready");
  const demand = { seq, kind: "select", match: id, slots: 1, leaseMs: 0, holders: [wait.ref] };
  parkDemand(txn, txn.requestKey === void 0 ? demand : Object.assign(demand, { requestKey: txn.requestKey }));
  return accept(() => ({ kind: "parked" }));
}
function sendAtOnce(txn, chan, data) {
  const cases = [{ op: "send", chan, ...data && { data } }, { op: "default" }];
  return carry(txn, { id: "1", cases, choice: "order" }).result?.op === "send";
}
function receiveAtOnce(txn, chan) {
  carry(txn, { id: "1", cases: [{ op: "recv", chan }, { op: "default" }], choice: "order" });
}
function carry(txn, spec) {
  const seq = txn.nextSeq();
  const id = carrierPrefix + seq.toString();
  const carrier = newState(txn, id);
  carrier.now.anonymous = { demand: seq };
  register(txn, carrier, spec);
  return { seq, id, result: carrier.now.selects[0]?.result };
}

// cdf7afe6:select/channels/commands.ts
function makeChan(txn, make) {
  const isNew = !openChan(txn, make.chan).explicit;
  const refusal = applyMake(txn, make);
  const respond = () => {
    const chan = openChan(txn, make.chan);
    const sinceMs = oldestWaiterMs(txn, chan);
    const made = { kind: "chan", chan: chanRecord(chan), created: isNew };
    return sinceMs === void 0 ? made : { ...made, oldestWaiterMs: sinceMs };
  };
  return refusal ?? accept(respond);
}
function closeChan(txn, close) {
  const isNew = !isKnown(openChan(txn, close.chan));
  const refusal = applyClose(txn, close);
  if (refusal === void 0 && close.keepMs !== void 0) keepFor(txn, openChan(txn, close.chan), close.keepMs);
  const closed = () => ({ ...chanRecord(openChan(txn, close.chan)), sendq: { count: 0 }, recvq: { count: 0 } });
  return refusal ?? accept(() => ({ kind: "chan", chan: closed(), created: isNew }));
}
function keepFor(txn, chan, keepMs) {
  const deadlineKey = arm(txn, wholeMs(txn.nowMs + keepMs), { kind: "closed", chan: chan.id });
  chan.closed = { ...chan.closed, deadlineKey };
  chan.changed = true;
}
var wakingMs = 1e3;
function expireClosed(txn, id) {
  const chan = openChan(txn, id);
  if (chan.closed === void 0) return;
  if (hasWaiters(chan)) return keepFor(txn, chan, wakingMs);
  const { value, atMs } = chan.closed;
  chan.closed = present({ value, atMs });
  chan.changed = true;
  if (chan.owners.length === 0) clearChan(txn, chan);
}
function dropChan(txn, id) {
  const chan = openChan(txn, id);
  if (chan.stored && chan.changed && !isKnown(chan)) return done;
  if (!chan.explicit && isIdle(chan)) return refuse("not_found", `there is no channel ${id}`, { Chan: id });
  if (!isIdle(chan)) return refuse("busy", `channel ${id} has waiters or values`, { Chan: id });
  clearChan(txn, chan);
  return done;
}
function applyMake(txn, make) {
  const owner = txn.has("owners") && make.owner !== void 0 ? openState(txn, make.owner) : void 0;
  if (owner && owner.now.life === void 0) owner.quiet = true;
  return makeBuffer(txn, make) ?? (owner && ownChan(txn, owner, make.chan));
}
function makeBuffer(txn, { chan: id, buffer, keepWaiters = false }) {
  const chan = openChan(txn, id);
  if (chan.closed) return refuse("closed", `channel ${id} is closed`, { Chan: id });
  if (hasWaiters(chan) && !(keepWaiters && txn.has("keepWaiters")))
    return refuse("exists", `channel ${id} has waiters`, { Chan: id });
  if (chan.explicit) {
    if (chan.buffer === buffer) return void 0;
    return refuse("exists", `channel ${id} has a buffer of ${chan.buffer}`, { Chan: id, Buffer: chan.buffer });
  }
  chan.explicit = true;
  chan.buffer = buffer;
  chan.changed = true;
  if (txn.has("owners")) chan.first = txn.nextSeq();
  txn.effects.push({ kind: "chan", type: "chan.made", id });
  if (!fillBuffer(txn, chan)) postpone(txn, id);
  return void 0;
}
function applyClose(txn, { chan: id, value, ifOpen }, by) {
  const chan = openChan(txn, id);
  if (chan.closed) return ifOpen ? void 0 : refuse("closed", `channel ${id} is closed already`, { Chan: id });
  chan.closed = txn.has("closedAt") ? present({ value, atMs: txn.nowMs, by }) : present({ value });
  if (txn.has("closedAt")) txn.closed += 1;
  chan.explicit = true;
  chan.changed = true;
  txn.effects.push({ kind: "chan", type: "chan.closed", id });
  if (!releaseWaiters(txn, chan)) postpone(txn, id);
  return void 0;
}
function continueWaking(txn, id) {
  const chan = openChan(txn, id);
  const isOver = chan.closed ? releaseWaiters(txn, chan) : fillBuffer(txn, chan);
  if (!isOver) postpone(txn, id);
  else txn.effects.push({ kind: "waking", chan: id, over: true });
}
function postpone(txn, id) {
  arm(txn, txn.nowMs, { kind: "wake", chan: id });
  txn.effects.push({ kind: "waking", chan: id, over: false });
}
function hasWaiters(chan) {
  return queueOf(chan, "send").count + queueOf(chan, "recv").count > 0;
}

// cdf7afe6:select/leases/demand.ts
var Demands = class {
  #parked = /* @__PURE__ */ new Map();
  #callbacks = { head: void 0, tail: void 0 };
  #polls = /* @__PURE__ */ new Map();
  /** The number of prefixes of each length. */
  #prefixLengths = /* @__PURE__ */ new Map();
  #states = /* @__PURE__ */ new Map();
  /** Per node and epoch: the demand of each ref, by the `seq` of the ref. */
  #owners = /* @__PURE__ */ new Map();
  #callers = /* @__PURE__ */ new Map();
  #selects = 0;
  /** The number of parked demands, not counting plain requests. */
  get size() {
    return this.#parked.size - this.#selects;
  }
  /** Nodes that make callbacks, in the order of their names. */
  get callers() {
    return [...new Set(this.#callers.values())].sort();
  }
  get(seq) {
    return this.#parked.get(seq);
  }
  /** Demands must be added in the order of their `seq`, which is the order of each queue. */
  add(demand) {
    const queue = this.#openQueue(demand);
    const parked = {
      demand,
      left: demand.slots,
      queue,
      prev: queue?.tail,
      next: void 0,
      queued: true
    };
    if (queue) {
      if (queue.tail) queue.tail.next = parked;
      else queue.head = parked;
      queue.tail = parked;
    }
    this.#parked.set(demand.seq, parked);
    if (demand.kind === "select") this.#selects += 1;
    if (demand.kind === "caller") this.#callers.set(demand.seq, demand.holders[0]?.node ?? "");
    for (const ref of demand.holders) this.#own(ref, demand.seq);
  }
  remove(seq) {
    const parked = this.#parked.get(seq);
    if (!parked) return;
    this.dequeue(parked);
    this.#parked.delete(seq);
    this.#callers.delete(seq);
    if (parked.demand.kind === "select") this.#selects -= 1;
    for (const ref of parked.demand.holders) this.#disown(ref);
  }
  /** Replaces a demand by a copy with other holders or slots. It keeps its position in the queue. */
  replace(demand) {
    const parked = this.#parked.get(demand.seq);
    if (!parked) return;
    for (const ref of parked.demand.holders) this.#disown(ref);
    for (const ref of demand.holders) this.#own(ref, demand.seq);
    parked.demand = demand;
    parked.left = demand.slots;
  }
  /**
   * The oldest demand that takes this pending state.
   * @param isOwnFirst a commit that waits for the state goes before all polls, because its sender has the state in
   *   memory
   */
  match(state, isOwnFirst = false) {
    if (state.callback) return this.#callbacks.head;
    let oldest = this.#states.get(state.id)?.head;
    if (oldest && isOwnFirst) return oldest;
    for (const length of this.#prefixLengths.keys()) {
      if (length > state.id.length) continue;
      const head = this.#polls.get(state.id.slice(0, length))?.head;
      if (head && (oldest === void 0 || head.demand.seq < oldest.demand.seq)) oldest = head;
    }
    return oldest;
  }
  /** Demands of `PUT ?wait` for one state, the oldest first. */
  onState(id) {
    const seqs = [];
    for (let one = this.#states.get(id)?.head; one; one = one.next) seqs.push(one.demand.seq);
    return seqs;
  }
  /** The demand with which `ref` waits. */
  ofRef(ref) {
    return this.#owners.get(ownerOf(ref))?.refs.get(ref.seq);
  }
  /** Refs of `node` from epochs before `epoch`, the oldest first. */
  refsBefore(node, epoch) {
    return [...this.#owners.values()].filter((owner) => owner.node === node && owner.epoch < epoch).sort((a, b) => a.epoch - b.epoch).flatMap(
      (owner) => [...owner.refs.keys()].sort((a, b) => a - b).map((seq) => ({ node, epoch: owner.epoch, seq }))
    );
  }
  /** Takes a demand out of its queue: it gets no more states. */
  dequeue(parked) {
    const { queue, prev, next } = parked;
    if (!queue || !parked.queued) return;
    parked.queued = false;
    if (prev) prev.next = next;
    else queue.head = next;
    if (next) next.prev = prev;
    else queue.tail = prev;
    if (queue.head === void 0) this.#closeQueue(parked.demand);
  }
  #openQueue({ kind, match }) {
    if (kind === "select" || kind === "caller") return void 0;
    if (kind === "callback") return this.#callbacks;
    const queues = kind === "poll" ? this.#polls : this.#states;
    const known = queues.get(match);
    if (known) return known;
    const queue = { head: void 0, tail: void 0 };
    queues.set(match, queue);
    if (kind === "poll") this.#prefixLengths.set(match.length, (this.#prefixLengths.get(match.length) ?? 0) + 1);
    return queue;
  }
  #closeQueue({ kind, match }) {
    if (kind === "state") this.#states.delete(match);
    if (kind !== "poll") return;
    this.#polls.delete(match);
    const others = (this.#prefixLengths.get(match.length) ?? 0) - 1;
    if (others > 0) this.#prefixLengths.set(match.length, others);
    else this.#prefixLengths.delete(match.length);
  }
  #own(ref, seq) {
    const key = ownerOf(ref);
    let owner = this.#owners.get(key);
    if (!owner) this.#owners.set(key, owner = { node: ref.node, epoch: ref.epoch, refs: /* @__PURE__ */ new Map() });
    owner.refs.set(ref.seq, seq);
  }
  #disown(ref) {
    const key = ownerOf(ref);
    const refs = this.#owners.get(key)?.refs;
    refs?.delete(ref.seq);
    if (refs?.size === 0) this.#owners.delete(key);
  }
};
function ownerOf({ node, epoch }) {
  return `${epoch} ${node}`;
}

// cdf7afe6:protocol/frozen/limits.ts
var units = Object.entries({ d: 864e5, h: 36e5, m: 6e4, s: 1e3 });
function boundText({ count, periodMs }) {
  if (count === null || periodMs === void 0) return String(count ?? "none");
  const [unit, ms] = units.find(([, ms2]) => periodMs % ms2 === 0) ?? ["ms", 1];
  return `${count}/${periodMs === ms ? "" : periodMs / ms}${unit}`;
}
var limitType = "slct.limit";
var rulePrefix = `${limitType}/~rule/`;
var permitPrefix = `${limitType}/~permit/`;
function ruleId({ kind, name, isShared: isShared2, isKeyed }) {
  return `${rulePrefix}${kind}/${isShared2 ? "~" : ""}${partOf(name)}${isKeyed ? "/keys" : ""}`;
}
function readRuleId(id) {
  const [kind, name = "", keys2] = id.startsWith(rulePrefix) ? id.slice(rulePrefix.length).split("/") : [];
  if (kind !== "concurrency" && kind !== "rate") return void 0;
  const isShared2 = name.startsWith("~");
  return { kind, name: name.slice(isShared2 ? 1 : 0), isShared: isShared2, isKeyed: keys2 !== void 0 };
}
var noKey = "all";
function keyPart(key) {
  return key === noKey ? longFingerprint(key) : partOf(key);
}
function gateId({ kind, name, isShared: isShared2 }, key) {
  const withoutKey = isShared2 ? [] : [noKey];
  const own = key === void 0 ? withoutKey : [keyPart(key)];
  return [limitType, kind, `${isShared2 && key !== void 0 ? "~" : ""}${partOf(name)}`, ...own].join("/");
}
function readGateId(id) {
  const [type, kind, name = "", key] = id.split("/");
  if (type !== limitType || kind !== "concurrency" && kind !== "rate") return void 0;
  if (key === void 0) return { kind, name, isShared: true, isKeyed: false, key };
  const isShared2 = name.startsWith("~");
  const isKeyed = key !== noKey;
  return { kind, name: name.slice(isShared2 ? 1 : 0), isShared: isShared2, isKeyed, key: isKeyed ? key : void 0 };
}
function gateChannel(gate, name) {
  return `${gate}/~${name}`;
}
function queueChannel(gate, priority) {
  return `${gate}/~queue/${priority}`;
}
function readQueueChannel(chan) {
  const [, gate, priority] = /^(.+)\/~queue\/(-?\d+)$/s.exec(String(chan)) ?? [];
  return gate === void 0 ? void 0 : { gate, priority: Number(priority) };
}
function gateReplyChannel(pass2) {
  return `${pass2}/answer`;
}
var startMsMax = 2e3;
function passOf({ pass: pass2, permit }) {
  return pass2 ?? `${permit}/pass`;
}
var replacedReason = "a newer run has replaced it";
function isOfLimit(name) {
  return splitId(name).id.startsWith(`${limitType}/`);
}

// cdf7afe6:select/limits/lists.ts
function listKey(list2, pool) {
  return keys.row(`${list2}\0${pool}\0`);
}
function positionOf({ priority, ranks, seq }, at) {
  const urgency = priority >= 0 ? `0${pad(Number.MAX_SAFE_INTEGER - priority)}` : `1${pad(-priority)}`;
  return urgency + pad(ranks[at] ?? 0) + pad(seq);
}
function agePosition({ age, arrival, seq }) {
  return pad(arrival ?? age) + pad(seq);
}
function firstRow(txn, list2, pool) {
  const prefix = listKey(list2, pool);
  return rowOf(prefix, txn.rows.after(prefix));
}
function lastRow(txn, list2, pool) {
  const prefix = listKey(list2, pool);
  return rowOf(prefix, txn.rows.before(`${prefix}~`));
}
function hasAnyClaim(txn) {
  const prefix = keys.row("claims\0");
  return txn.rows.after(prefix)?.startsWith(prefix) ?? false;
}
function someRows(txn, prefix, from, max) {
  const rows = [];
  for (let key = from === "first" ? prefix : `${prefix}~`; rows.length < max; ) {
    key = from === "first" ? txn.rows.after(key) : txn.rows.before(key);
    const row = rowOf(prefix, key);
    if (key === void 0 || row === void 0) break;
    rows.push(row);
  }
  return rows;
}
function rowOf(prefix, key) {
  if (!key?.startsWith(prefix)) return void 0;
  return { position: key.slice(prefix.length), seq: Number(key.slice(-pad(0).length)) };
}
function laneOf(state) {
  return state.slice(0, state.indexOf("/") + 1);
}
function laneKey(list2, pool, state) {
  return `${listKey(list2, pool)}${laneOf(state)}\0`;
}
function firstInLane(txn, list2, pool, lane) {
  const prefix = laneKey(list2, pool, lane);
  return laneRowOf(prefix, txn.rows.after(prefix));
}
function lastInLane(txn, list2, pool, lane) {
  const prefix = laneKey(list2, pool, lane);
  return laneRowOf(prefix, txn.rows.before(`${prefix}~`));
}
function firstsOfLanes(txn, list2, pool) {
  const prefix = listKey(list2, pool);
  const firsts = [];
  for (let row = laneRowOf(prefix, txn.rows.after(prefix)); row; ) {
    firsts.push(row);
    row = laneRowOf(prefix, txn.rows.after(`${laneKey(list2, pool, row.lane)}~`));
  }
  return firsts;
}
function laneRowOf(prefix, key) {
  if (!key?.startsWith(prefix)) return void 0;
  const [lane = "", position = ""] = key.split("\0").slice(-2);
  return { key, lane, position, seq: Number(key.slice(-pad(0).length)) };
}
function nextQueue(txn, limit, after) {
  const all = keys.row("queue\0");
  const ofLimit = keys.row(`queue\0${limit}\0`);
  const key = txn.rows.after(after === void 0 ? ofLimit : `${listKey("queue", after)}~`);
  return key?.startsWith(ofLimit) ? key.slice(all.length, key.lastIndexOf("\0")) : void 0;
}
var limitsKey = keys.row("limits\0");
function listLimit(txn, id) {
  if (!txn.has("listedLimits") || isOfLimit(id)) return;
  if (peekState(txn, id)?.limit === void 0) removeRow(txn, limitsKey + id);
  else if (txn.get(limitsKey + id) === void 0) addRow(txn, limitsKey + id, id);
}
function addRow(txn, key, state) {
  txn.put(key, state);
  txn.rows.add(key, 0);
}
function removeRow(txn, key) {
  const wasThere = txn.rows.remove(key);
  if (wasThere) txn.del(key);
  return wasThere;
}

// cdf7afe6:select/states/data.ts
var dataInStateMax = 512;
function writeData(txn, { id, before, now }, data) {
  const isApart = data !== void 0 && data.length > dataInStateMax;
  if (isApart) txn.put(keys.data(id), data);
  else if (before !== void 0 && now.data === void 0) txn.del(keys.data(id));
  now.data = isApart ? void 0 : data ?? null;
}
var nested = { bytesMax: 16 * 1024 * 1024, depthMax: 128 };
function nestData(txn, draft, data, name) {
  const whole = withField(data, name, dataOf(txn, draft.now));
  if (whole.length > nested.bytesMax) return refuse("too_large", `nested data has at most ${nested.bytesMax} bytes`);
  if (depthOf(whole) > nested.depthMax) return refuse("too_deep", `nested data has at most ${nested.depthMax} levels`);
  writeData(txn, draft, whole);
  return void 0;
}
function dataOf(records, state) {
  if (state.data === void 0) return state.packed?.data ?? records.get(keys.data(state.id));
  return state.data ?? void 0;
}

// cdf7afe6:select/earlier/gates/stored.ts
var decoder = new TextDecoder();
var liftedPeriodMs = 1e3;
function roleOf(id) {
  const name = id.slice(namespaceOf(id).length);
  if (name.startsWith(rulePrefix)) return "rule";
  return name.startsWith(permitPrefix) ? "permit" : poolOf(id) && "gate";
}
function poolOf(gate) {
  const space = namespaceOf(gate);
  const name = readGateId(gate.slice(space.length));
  return name && { limit: space + ruleId(name), ...name.key && { key: name.key } };
}
function gateOf({ limit, key }) {
  const space = namespaceOf(limit);
  const name = readRuleId(limit.slice(space.length));
  const gate = name && space + gateId(name, key || void 0);
  const found = gate === void 0 ? void 0 : poolOf(gate);
  return found?.limit === limit && found.key === (key || void 0) ? gate : void 0;
}
function limitIn(id, data) {
  if (!id.startsWith(rulePrefix, namespaceOf(id).length)) return void 0;
  const { format, kind, declared, set, keys: keys2 } = fieldsOf(parse2(data));
  if (format !== 1 || !declared) return void 0;
  const period = kind === "rate" && { periodMs: boundIn(declared).periodMs ?? liftedPeriodMs };
  const ofKeys = listOf(keys2).map(listOf).flatMap(
    ([key, bound]) => typeof key === "string" && bound ? [[keyPart(key), { ...period, ...boundIn(bound) }]] : []
  );
  return { ...period, ...boundIn(set ?? declared), ...ofKeys.length > 0 && { keys: ofKeys } };
}
function boundIn(value) {
  const { count, periodMs } = fieldsOf(value);
  return { count: isCount(count) ? count : null, ...isCount(periodMs) && { periodMs: periodMs || 1 } };
}
function ticketIn(value) {
  const { id, permit, pass: pass2, priority, weight: weight2, full, withinMs } = fieldsOf(value);
  if (!isName(id) || !isName(permit)) return void 0;
  const { count, periodMs } = boundIn(value);
  return present({
    count,
    periodMs,
    id,
    permit,
    pass: isName(pass2) ? pass2 : void 0,
    priority: Number.isSafeInteger(priority) ? priority : void 0,
    weight: isCount(weight2) ? weight2 : void 0,
    full: full === "drop" || full === "replace" ? full : void 0,
    withinMs: isCount(withinMs) ? withinMs : void 0
  });
}
function parse2(raw) {
  return raw && JSON.parse(decoder.decode(raw));
}
function fieldsOf(value) {
  return typeof value === "object" && value !== null ? value : {};
}
function listOf(value) {
  return Array.isArray(value) ? value : [];
}
function isCount(value) {
  return Number.isSafeInteger(value) && value >= 0;
}
function isName(value) {
  return typeof value === "string" && value !== "" && !/[\p{Cc}\p{Cs}]/u.test(value);
}

// cdf7afe6:select/limits/starts.ts
var burstMax = 100;
var startsMax = 32;
function fitsAt(bound, load, { weight: weight2, nowMs }) {
  const { count, periodMs = 0 } = bound;
  if (count === null) return nowMs;
  const starts = recent(load.starts, bound, nowMs);
  const counted = starts.reduce((sum, [, started]) => sum + started, load.used);
  let lacking = counted + Math.max(1, Math.min(weight2, count)) - count;
  if (lacking <= 0) return nowMs;
  for (const [atMs, started] of starts) {
    lacking -= started;
    if (lacking <= 0) return atMs + periodMs;
  }
  return Infinity;
}
function recent(starts, { periodMs = 0 }, nowMs) {
  return starts.filter(([atMs]) => atMs + periodMs > nowMs);
}
function spreadOf({ count, periodMs }) {
  if (count === null || periodMs === void 0 || count <= burstMax) return void 0;
  const parts = Math.ceil(count / burstMax);
  return { count: Math.floor(count / parts), periodMs: Math.ceil(periodMs / parts) };
}
function withStart(starts, start) {
  const all = [...starts, start].sort(([one], [other]) => one - other);
  const delays = all.map(([atMs, weight3], at2) => ((all[at2 + 1]?.[0] ?? Infinity) - atMs) * weight3);
  const least = Math.min(...delays);
  if (all.length <= startsMax && least > 0) return all;
  const at = delays.indexOf(least);
  const [[, weight2], [laterMs, laterWeight]] = all.slice(at);
  return all.toSpliced(at, 2, [laterMs, weight2 + laterWeight]);
}

// cdf7afe6:select/limits/pool.ts
var empty = {
  used: 0,
  waiting: 0,
  waitingWeight: 0,
  replacing: 0,
  members: 0,
  starts: [],
  burst: [],
  restsUntilMs: 0,
  isWeighed: false,
  holders: []
};
function openPool(txn, id) {
  const known = txn.limits.pools.get(id);
  if (known) return known;
  const record = txn.get(keys.pool(id)) ?? empty;
  const [name = "", key = ""] = id.split("\0");
  const state = peekState(txn, name);
  const { isConverting } = txn.settings;
  const limit = state?.limit ?? (isConverting && state && limitIn(name, dataOf(txn, state)));
  const gate = isConverting && gateOf({ limit: name, key });
  const isGated = gate !== void 0 && stateExists(txn, gate);
  const pool = {
    id,
    limit,
    isGated,
    changed: false,
    used: record.used,
    waiting: record.waiting,
    waitingWeight: record.waitingWeight,
    replacing: record.replacing,
    members: record.members,
    starts: record.starts,
    burst: record.burst,
    restsUntilMs: record.restsUntilMs,
    isWeighed: record.isWeighed,
    holders: record.holders,
    fallback: record.fallback,
    restSeq: record.restSeq,
    impatientUntilMs: record.impatientUntilMs,
    deadlineKey: record.deadlineKey
  };
  if ((pool.restSeq ?? 0) < (state?.restsEndedSeq ?? 0)) pool.restsUntilMs = 0;
  txn.limits.pools.set(id, pool);
  return pool;
}
function changePool(txn, id) {
  const pool = openPool(txn, id);
  pool.changed = true;
  txn.limits.due.add(pool);
  return pool;
}
var noLimit = { count: null };
function boundOf({ id, limit, fallback }) {
  const key = id.slice(id.indexOf("\0") + 1);
  return limit?.keys?.find(([one]) => one === key)?.[1] ?? limit ?? fallback ?? noLimit;
}
function isRate(pool) {
  return boundOf(pool).periodMs !== void 0;
}
function isStopped(pool, nowMs) {
  return pool.isGated || boundOf(pool).count === 0 || pool.restsUntilMs > nowMs;
}
function opensAt(pool, { weight: weight2 = 1, full }, nowMs) {
  const bound = boundOf(pool);
  const spread = pool.isWeighed || full === "drop" ? void 0 : spreadOf(bound);
  const partAt = spread ? fitsAt(spread, { used: pool.used, starts: pool.burst }, { weight: weight2, nowMs }) : nowMs;
  return Math.max(pool.restsUntilMs, fitsAt(bound, pool, { weight: weight2, nowMs }), partAt);
}
function isFull(pool, { weight: weight2 = 1 }, nowMs) {
  const load = { used: pool.used + pool.waitingWeight, starts: pool.starts };
  return fitsAt(boundOf(pool), load, { weight: weight2, nowMs }) > nowMs;
}
function isExceeded(pool, { weight: weight2 = 1 }, nowMs) {
  return fitsAt(boundOf(pool), { used: pool.used - weight2, starts: pool.starts }, { weight: weight2, nowMs }) > nowMs;
}
function addStart(pool, { atMs, weight: weight2 }) {
  pool.starts = withStart(pool.starts, [atMs, weight2]);
  if (!pool.isWeighed && spreadOf(boundOf(pool))) pool.burst = withStart(pool.burst, [atMs, weight2]);
}
function sealPool(txn, pool, first, yieldsAtMs) {
  const { nowMs } = txn;
  const bound = boundOf(pool);
  pool.starts = recent(pool.starts, bound, nowMs);
  pool.burst = recent(pool.burst, spreadOf(bound) ?? noLimit, nowMs);
  if (pool.restsUntilMs <= nowMs) pool.restsUntilMs = 0;
  if (pool.restsUntilMs === 0) pool.restSeq = void 0;
  if ((pool.impatientUntilMs ?? 0) <= nowMs) pool.impatientUntilMs = void 0;
  const dueMs = Math.min(dueMsOf(txn, pool, first), yieldsAtMs, pool.impatientUntilMs ?? Infinity);
  setDeadline(txn, pool, dueMs);
  const isEmpty = pool.used + pool.waiting + pool.members === 0 && dueMs === Infinity;
  if (isEmpty) txn.del(keys.pool(pool.id));
  else txn.put(keys.pool(pool.id), recordOf2(pool));
}
function dueMsOf({ nowMs, limits }, pool, first) {
  if (first && limits.due.has(pool)) return nowMs;
  if (pool.restsUntilMs > nowMs) return pool.restsUntilMs;
  if (first) return pool.isGated ? Infinity : opensAt(pool, first, nowMs);
  const [lastMs = Infinity] = pool.starts.at(-1) ?? [];
  return lastMs + (boundOf(pool).periodMs ?? 0);
}
function setDeadline(txn, pool, dueMs) {
  const { deadlineKey: old } = pool;
  const isArmed = old !== void 0 && txn.get(old) !== void 0;
  if (isArmed && dueOf(old) === wholeMs(dueMs)) return;
  if (isArmed) disarm(txn, old);
  pool.deadlineKey = dueMs === Infinity ? void 0 : arm(txn, wholeMs(dueMs), { kind: "pool", pool: pool.id });
}
function recordOf2(pool) {
  const { used, waiting, waitingWeight, replacing, members, starts, burst, restsUntilMs, isWeighed, holders } = pool;
  return present({
    used,
    waiting,
    waitingWeight,
    replacing,
    members,
    starts,
    burst,
    restsUntilMs,
    isWeighed,
    holders,
    fallback: pool.fallback,
    restSeq: pool.restSeq,
    impatientUntilMs: pool.impatientUntilMs,
    deadlineKey: pool.deadlineKey
  });
}

// cdf7afe6:select/limits/members.ts
function memberOf({ id, life = 0, arrival }, { seq }) {
  return { state: id, age: arrival ?? life, seq };
}
function addMember(txn, pool, member) {
  addRow(txn, listKey("members", pool) + agePosition(member), member.state);
  changePool(txn, pool).members += 1;
}
function removeMember(txn, pool, member) {
  if (removeRow(txn, listKey("members", pool) + agePosition(member))) changePool(txn, pool).members -= 1;
}

// cdf7afe6:select/limits/types.ts
function poolId({ limit, key = "" }) {
  return `${limit}\0${key}`;
}
function isShared(pool) {
  return readRuleId(splitId(pool.slice(0, pool.indexOf("\0"))).id)?.isShared === true;
}
function isSamePool(one, other) {
  return one.limit === other.limit && one.key === other.key;
}
function shareOf({ limit, key, weight: weight2 }) {
  return { limit, ...key !== void 0 && { key }, ...weight2 !== void 0 && { weight: weight2 } };
}

// cdf7afe6:select/limits/place.ts
var placesMax = 1024;
var holdersMax = 10;
function checkTake(txn, { now }, { id, cases }) {
  const take = cases.find((one) => one.op === "take");
  if (take === void 0) return void 0;
  const unknown = take.needs.find(({ limit, fallback }) => !fallback && !peekState(txn, limit)?.limit);
  if (unknown) {
    const advice = "Create a state with this ID and a Limit, or give the need a Default";
    return refuse("bad_request", `select ${id} needs the limit ${unknown.limit}, which does not exist. ${advice}`);
  }
  if ((now.places?.length ?? 0) < placesMax) return void 0;
  return refuse("too_many", `a state with ${placesMax} places can take no more. Free some of them first`);
}
function releaseNamed(txn, draft, { free = [], spend = [], spendAfterMs }) {
  if (draft.now.places === void 0) return;
  const freed = new Set(free);
  const spent = new Set(spend);
  if (spendAfterMs !== void 0) txn.limits.lateSpends.push({ draft, names: spent, afterMs: spendAfterMs });
  else if (spent.size > 0) txn.limits.releases.push({ draft, how: ({ as }) => spent.has(as) ? "spend" : void 0 });
  if (freed.size > 0) txn.limits.releases.push({ draft, how: ({ as }) => freed.has(as) ? "free" : void 0 });
}
function spendLater(txn, { draft: { id, now }, names, afterMs }) {
  now.places &&= now.places.map((place) => {
    const { as, deadlineKey } = place;
    if (!names.has(as) || !isRate(openPool(txn, poolId(place)))) return place;
    if (deadlineKey !== void 0) disarm(txn, deadlineKey);
    return { ...place, deadlineKey: arm(txn, wholeMs(txn.nowMs + afterMs), { kind: "spend", holder: id, as }) };
  });
}
function spendLate(txn, { holder, as }) {
  const draft = openState(txn, holder);
  if (draft) releaseNamed(txn, draft, { spend: [as] });
}
function confirmPlaces(txn, draft) {
  const { now } = draft;
  if (now.offer) txn.limits.confirmed.add(draft);
  now.places &&= now.places.map((place) => place.phase === "delivered" ? confirmed(place) : place);
}
function confirmed(place) {
  const { as, seq, evict, deadlineKey } = place;
  return { as, ...shareOf(place), seq, ...evict && { evict }, ...deadlineKey !== void 0 && { deadlineKey } };
}
function deliverPlaces(txn, { now }) {
  now.places &&= now.places.map((place) => {
    const { phase, isRevocable } = place;
    if (phase === void 0) return place;
    if (phase === "delivered" && !place.isStale && place.seq === now.offer?.seq) return place;
    const isStale = isExceeded(openPool(txn, poolId(place)), place, txn.nowMs);
    return {
      ...confirmed(place),
      phase: "delivered",
      ...isRevocable && { isRevocable },
      ...isStale && { isStale }
    };
  });
}
function revocation({ isRevocable, phase }) {
  if (!isRevocable) return void 0;
  return phase === "delivered" ? "end" : "free";
}
function releaseOf(draft) {
  const { places, paused, lock } = draft.now;
  if (places === void 0) return void 0;
  if (endsNow(draft)) return { draft, how: () => "end" };
  return paused && !lock ? { draft, how: revocation } : void 0;
}
function release(txn, { draft, how }) {
  const { id, now } = draft;
  const kept = (now.places ?? []).filter((place) => {
    const way = how(place);
    const isStart = (way === "spend" || way === "end") && isRate(openPool(txn, poolId(place)));
    if (way === void 0 || way === "spend" && !isStart) return true;
    const { weight: weight2 = 1 } = place;
    const pool = changePool(txn, poolId(place));
    pool.used -= weight2;
    if (place.deadlineKey !== void 0) disarm(txn, place.deadlineKey);
    if (isStart) addStart(pool, { atMs: txn.nowMs, weight: weight2 });
    if (pool.holders.includes(id)) pool.holders = pool.holders.toSpliced(pool.holders.indexOf(id), 1);
    removeMember(txn, pool.id, memberOf(now, place));
    touch(draft, "state.changed");
    return false;
  });
  now.places = kept.length > 0 ? kept : void 0;
}
function addPlace(txn, { id, now }, place) {
  now.places = [...now.places ?? [], place];
  const pool = changePool(txn, poolId(place));
  if (isRate(pool)) return;
  if (pool.holders.length < holdersMax) pool.holders = [...pool.holders, id];
  if (place.evict) addMember(txn, pool.id, memberOf(now, place));
}

// cdf7afe6:select/limits/offer.ts
var patienceMs = { min: 5e3, max: 6e5 };
var refusedMsMax = 6e4;
var impatientMs = 6e5;
function isOffered(txn, { isRevocable, needs }) {
  if (!isRevocable || !txn.has("offers")) return false;
  return needs.every(({ limit }) => readRuleId(splitId(limit).id) !== void 0);
}
function beginOffer(txn, draft, ticket, phase) {
  const { seq, needs, ranks, yields } = ticket;
  if (yields === void 0 || needs.length === 0 || draft.now.offer !== void 0) return;
  const spots = needs.slice(0, ranks.length).map((need, at) => ({
    pool: poolId(need),
    rank: ranks[at] ?? 0,
    position: positionOf(ticket, at)
  }));
  draft.now.offer = { seq, phase: "aside", spots, sinceMs: txn.nowMs, dueMs: wholeMs(txn.nowMs + yields.afterMs) };
  if (isAside(draft)) return;
  enter(txn, draft, phase === "open" && draft.now.lock ? "delivered" : phase);
}
function deliverOffer(txn, draft) {
  const { offer } = draft.now;
  if (offer?.phase !== "open") return;
  enter(txn, draft, "delivered");
  for (const { pool } of offer.spots) if (isShared(pool)) openPool(txn, pool).changed = true;
}
function yieldOffer(txn, state) {
  const draft = openState(txn, state);
  invariant(draft?.now.offer, "a row outlived its offer");
  const { seq } = draft.now.offer;
  release(txn, { draft, how: (place) => place.seq === seq ? "free" : void 0 });
  enter(txn, draft, "yielded");
}
function releaseOffer(txn, draft, delayMs) {
  const { now } = draft;
  if (now.offer?.phase !== "delivered" && now.offer?.phase !== "yielded") return false;
  const { seq, phase, spots, refusedAtMs = txn.nowMs } = now.offer;
  if (delayMs > 0) {
    const isImpatient = spots.some(({ pool }) => (openPool(txn, pool).impatientUntilMs ?? 0) > txn.nowMs);
    if (isImpatient || txn.nowMs - refusedAtMs >= refusedMsMax) {
      for (const { pool } of spots) changePool(txn, pool).impatientUntilMs = wholeMs(txn.nowMs + impatientMs);
      enter(txn, draft, "left");
      return false;
    }
    now.offer = { ...now.offer, refusedAtMs };
  }
  if (phase === "delivered" && now.attempt === 0) {
    now.places &&= now.places.map((place) => place.seq === seq ? { ...place, phase: "granted" } : place);
    enter(txn, draft, "open");
    for (const { pool } of spots) changePool(txn, pool);
  }
  return true;
}
function reviewOffer(txn, draft) {
  const { offer, selects } = draft.now;
  if (offer === void 0) return;
  if (draft.removed || txn.limits.confirmed.has(draft) || !selects.some(({ seq }) => seq === offer.seq)) {
    if (offer.phase !== "yielded") enter(txn, draft, "left");
    txn.limits.ended.set(draft, offer);
    draft.now.offer = void 0;
  } else if (offer.phase === "aside" || offer.phase === "yielded") {
    const isAway = isAside(draft) || draft.now.failingSinceMs !== void 0;
    enter(txn, draft, isAway ? "aside" : "yielded");
  } else if (offer.phase !== "left" && isAside(draft)) enter(txn, draft, "aside");
}
function dropEnded(txn, draft) {
  const offer = txn.limits.ended.get(draft);
  txn.limits.ended.delete(draft);
  if (offer?.phase === "yielded") removeRows(txn, draft, offer);
  return offer;
}
function inherit(txn, earlier2, { needs }) {
  if (earlier2 === void 0) return { afterMs: patienceMs.min };
  const { phase, spots, sinceMs } = earlier2;
  if (phase === "left") for (const { pool } of spots) changePool(txn, pool).impatientUntilMs = void 0;
  const isSame2 = spots.every(({ pool }, at) => needs[at] !== void 0 && poolId(needs[at]) === pool);
  const afterMs = Math.min(Math.max(patienceMs.min, 2 * (txn.nowMs - sinceMs)), patienceMs.max);
  return isSame2 ? { afterMs, ranks: spots.map(({ rank }) => rank) } : { afterMs };
}
function isAside({ now }) {
  return now.paused !== void 0 && now.lock === void 0;
}
function enter(txn, draft, phase) {
  const { offer } = draft.now;
  if (offer === void 0 || offer.phase === phase) return;
  removeRows(txn, draft, offer);
  draft.now.offer = { ...offer, phase };
  draft.quiet = true;
  for (const key of rowsOf(draft.id, draft.now.offer)) addRow(txn, key, draft.id);
}
function removeRows(txn, { id }, offer) {
  for (const key of rowsOf(id, offer)) removeRow(txn, key);
  if (offer.phase === "yielded") for (const { pool } of offer.spots) changePool(txn, pool);
}
function rowsOf(id, { phase, spots }) {
  if (phase !== "open" && phase !== "yielded") return [];
  return spots.map(({ pool, position }) => laneKey(phase === "open" ? "offers" : "turns", pool, id) + position);
}

// cdf7afe6:select/leases/lock.ts
function lockRefusal(now, reason, message) {
  const details = { reason, Version: now.version };
  return refuse("lock_error", message, now.lock ? { ...details, LockUntil: now.lock.untilMs } : details);
}
function checkLock(txn, { now }, token) {
  if (token === void 0) return lockRefusal(now, "missing", "this needs the lock of the state");
  if (now.lock?.token === token) {
    return txn.nowMs <= now.lock.untilMs ? void 0 : lockRefusal(now, "expired", "the lease is over");
  }
  if (now.lock === void 0 && now.expiredLock === token) return lockRefusal(now, "expired", "the lease is over");
  return lockRefusal(now, "stale", "this lock is not the current one");
}
function takeLease(txn, draft, leaseMs, worker) {
  const { now } = draft;
  clearDelay(txn, draft);
  const token = tokenOf({ seed: txn.seed, index: txn.index, seq: txn.nextSeq() });
  const untilMs = wholeMs(txn.nowMs + leaseMs);
  const deadlineKey = arm(txn, untilMs, { kind: "lease", state: draft.id, token });
  const delivered = now.selects.filter((select) => select.result !== void 0).map((select) => select.id);
  const lock = { token, untilMs, leaseMs, deadlineKey, delivered };
  now.lock = worker === void 0 ? lock : Object.assign(lock, { worker });
  note(txn, draft, "handed_out", worker ?? (now.callback && "callback"));
  now.expiredLock = void 0;
  now.attempt += 1;
  deliverPlaces(txn, draft);
  deliverOffer(txn, draft);
  touch(draft, "state.handed_out");
}
function extendLease(txn, { now }, untilMs) {
  if (!now.lock) return;
  disarm(txn, now.lock.deadlineKey);
  const until = wholeMs(untilMs);
  const deadlineKey = arm(txn, until, { kind: "lease", state: now.id, token: now.lock.token });
  now.lock = { ...now.lock, untilMs: until, deadlineKey };
}
function renewLease(txn, draft) {
  const { lock } = draft.now;
  if (lock) extendLease(txn, draft, Math.max(lock.untilMs, txn.nowMs + lock.leaseMs));
}
function dropLease(txn, draft) {
  const { now } = draft;
  if (!now.lock) return;
  disarm(txn, now.lock.deadlineKey);
  now.lock = void 0;
  wake(txn, draft);
}
function abandonLease(txn, draft) {
  draft.now.lastDetails = draft.now.lock?.details ?? draft.now.lastDetails;
  dropLease(txn, draft);
}
function setDelay(txn, draft, delayMs) {
  clearDelay(txn, draft);
  if (!(delayMs > 0)) return;
  const untilMs = wholeMs(txn.nowMs + delayMs);
  draft.now.delayed = { untilMs, deadlineKey: arm(txn, untilMs, { kind: "delay", state: draft.id }) };
}
function clearDelay(txn, { now }) {
  if (!now.delayed) return;
  disarm(txn, now.delayed.deadlineKey);
  now.delayed = void 0;
}
function pause(txn, draft, reason) {
  note(txn, draft, "paused", reason);
  draft.now.paused = { reason };
  touch(draft, "state.paused");
}
function resume(txn, draft) {
  const { now } = draft;
  now.paused = void 0;
  now.lastError = void 0;
  now.lastErrorAtMs = void 0;
  now.failingSinceMs = void 0;
  now.attempt = 0;
  clearDelay(txn, draft);
  touch(draft, "state.resumed");
  note(txn, draft, "resumed");
  wake(txn, draft);
}

// cdf7afe6:select/states/end.ts
function closeAtEnd(txn, draft) {
  const { atEnd } = draft.now;
  if (atEnd !== void 0 && endsNow(draft)) for (const one of atEnd) closeIfOpen(txn, draft, one);
}
function closeIfOpen(txn, draft, closing) {
  const chan = openChan(txn, closing.chan);
  if (chan.closed || draft.removed && !isKnown(chan)) return;
  const needsOwner = !chan.explicit && chan.owners.length === 0;
  applyClose(txn, closing, draft.id);
  if (needsOwner) ownChan(txn, draft, closing.chan);
}
function resumeIfDue(txn, draft) {
  const { now, before } = draft;
  if (now.resumeOn === void 0 || now.paused === void 0 || draft.removed) return;
  const select = now.selects.find(({ id }) => id === now.resumeOn);
  if (select?.result === void 0) return;
  const isNew = before?.selects.find(({ seq }) => seq === select.seq)?.result === void 0;
  const wasMissed = now.lock === void 0 && before?.lock?.delivered.includes(select.id) === false;
  if (isNew || wasMissed) resume(txn, draft);
}

// cdf7afe6:select/leases/abandoned.ts
function isAbandonedHolder({
  id,
  paused,
  lock
}) {
  return paused !== void 0 && lock === void 0 && splitId(id).id.startsWith("slct.holder/");
}

// cdf7afe6:select/states/debt.ts
function hasFailedCompensation(txn, { now }) {
  return owes(now) && txn.has("debts");
}
function owes({ labels }) {
  return labels?.includes(owedLabel) === true;
}
function checkDebt(txn, draft) {
  return hasFailedCompensation(txn, draft) ? refuse("owed", owedText(draft.id), { ID: draft.id }) : void 0;
}

// cdf7afe6:select/states/callers.ts
var callersMax = 16;
function neededUntilMs(txn, id, seen = /* @__PURE__ */ new Set([id])) {
  if (!txn.has("failedChildren") || peekState(txn, id)?.status !== "failed") return 0;
  const chan = openChan(txn, resultChannel(id));
  let lastMs = 0;
  for (const owner of chan.owners) {
    if (seen.size >= callersMax) break;
    if (seen.has(owner.state) || owner.isEarlier || !isOwner(txn, chan.id, owner)) continue;
    if (isSchedule(owner.state)) continue;
    seen.add(owner.state);
    const keptMs = Math.max(removalMs(txn, owner.state), neededUntilMs(txn, owner.state, seen));
    lastMs = Math.max(lastMs, Math.min(keptMs, owner.untilMs ?? Infinity));
  }
  return lastMs;
}
function removalMs(txn, id) {
  const state = peekState(txn, id);
  return state?.retainKey === void 0 || owes(state) ? Infinity : dueOf(state.retainKey);
}

// cdf7afe6:select/states/condition.ts
function missing({ id }) {
  return refuse("not_found", `there is no state ${id}`);
}
function checkVersion(version, ifVersion) {
  if (ifVersion === void 0 || ifVersion === version && version > 0) return void 0;
  return refuse("version_mismatch", `the version is ${version}`, { Version: version });
}
function checkCondition(state, condition) {
  if (condition === void 0) return void 0;
  if (state === void 0) return refuse("version_mismatch", "there is no state", { Version: 0 });
  const { status, version, life = 0 } = state;
  const details = { Version: version, Life: life, Status: status };
  if (condition.life !== void 0 && condition.life !== life)
    return refuse("version_mismatch", `the life of the state is ${life}`, details);
  const facts = { open: !isEnded(status), ended: isEnded(status), failed: status === "failed" };
  if (condition.is === void 0 || facts[condition.is]) return void 0;
  return refuse("version_mismatch", `the state is ${status}`, details);
}

// cdf7afe6:select/earlier/gates/version.ts
function firstVersionWith(places) {
  return places?.some(({ limit }) => isOfLimit(limit)) ? 2 : 1;
}

// cdf7afe6:select/states/settle.ts
function byPriority(a, b) {
  return (b.now.priority ?? 0) - (a.now.priority ?? 0);
}
function settleWoken(txn, draft) {
  if (draft.isForced) startAfresh(txn, draft);
  resumeIfDue(txn, draft);
  if (draft !== txn.ownWait?.draft && draft.now.pendingSeq === void 0 && canDeliver(draft))
    deliverOrQueue(txn, draft);
}
function startAfresh(txn, draft) {
  leavePending(txn, draft);
  for (const seq of txn.demands.onState(draft.id)) {
    const parked = txn.demands.get(seq);
    if (parked) txn.demands.dequeue(parked);
    txn.grants.set(seq, []);
  }
}
function leavePending(txn, { id, now }) {
  if (now.pendingSeq === void 0) return;
  txn.del(keys.pending(now.pendingSeq));
  txn.pending.remove(id);
  now.pendingSeq = void 0;
}
function grant(txn, seq, draft) {
  const parked = txn.demands.get(seq);
  if (!parked) return;
  takeLease(txn, draft, parked.demand.leaseMs, parked.demand.worker);
  const drafts = txn.grants.get(seq);
  if (drafts) drafts.push(draft);
  else txn.grants.set(seq, [draft]);
  parked.left -= 1;
  if (parked.left <= 0) txn.demands.dequeue(parked);
}
function deliveryOf(txn, draft) {
  const state = sealedState(draft);
  const data = dataOf(txn, state);
  return data === void 0 ? { state } : { state, data };
}
function deliverOrQueue(txn, draft) {
  const demand = txn.demands.match(draft.now, txn.has("ownWaitFirst"));
  if (demand) return grant(txn, demand.demand.seq, draft);
  const seq = txn.nextSeq();
  draft.now.pendingSeq = seq;
  const taker = draft.now.callback ? "callback" : "poll";
  const { priority } = draft.now;
  const record = priority ? { id: draft.id, taker, priority } : { id: draft.id, taker };
  txn.create(keys.pending(seq), record);
  txn.pending.add(taker, draft.id, seq, priority);
}
function serveOwnWait(txn, own) {
  const { draft, wait } = own;
  if (canDeliver(draft)) {
    takeLease(txn, draft, wait.leaseMs, txn.worker);
    own.delivered = true;
    return;
  }
  if (wait.ref === void 0 || isEnded(statusOf(draft.now))) {
    txn.ownWait = void 0;
    return;
  }
  const demand = { seq: txn.nextSeq(), kind: "state", match: draft.id, slots: 1, leaseMs: wait.leaseMs };
  const { requestKey } = txn;
  parkDemand(txn, Object.assign(demand, { holders: [wait.ref] }, requestKey === void 0 ? {} : { requestKey }));
}
function settleState(txn, draft) {
  const { now, before } = draft;
  if (draft.event === void 0 || now.anonymous) return;
  if (now.pendingSeq !== void 0 && !canDeliver(draft)) leavePending(txn, draft);
  if (draft.removed) return;
  now.status = statusOf(now);
  now.version = before ? before.version + 1 : firstVersionWith(now.places);
  now.updatedAtMs = txn.nowMs;
  if (isEnded(now.status) && now.status !== before?.status) note(txn, draft, now.failed ? "failed" : "done");
  const isOver = isEnded(now.status) || isAbandonedHolder(now) && txn.has("expiredHolders");
  if (isOver && now.limit === void 0 && !hasFailedCompensation(txn, draft)) {
    now.retainKey ??= arm(txn, wholeMs(txn.nowMs + txn.settings.retentionMs), { kind: "retain", state: draft.id });
  } else if (now.retainKey !== void 0) {
    disarm(txn, now.retainKey);
    now.retainKey = void 0;
  }
}
function sealState(txn, draft) {
  const { id, event } = draft;
  if (draft.now.anonymous) sealAnonymous(txn, draft, draft.now.anonymous.demand);
  else if (draft.removed) {
    txn.del(keys.state(id));
    txn.count(draft.before?.status, void 0);
    txn.effects.push({ kind: "state", type: "state.deleted", id });
  } else if (event !== void 0) {
    const state = sealedState(draft);
    txn.put(keys.state(id), state);
    txn.count(draft.before?.status, state.status);
    txn.effects.push({ kind: "state", type: event, id, state });
  } else if (draft.quiet) {
    txn.put(keys.state(id), sealedState(draft));
  }
}
function sealAnonymous(txn, draft, demandSeq) {
  const result = draft.now.selects[0]?.result;
  if (!draft.removed && !result) {
    if (!draft.before) txn.put(keys.state(draft.id), sealedState(draft));
    return;
  }
  if (!draft.before) return;
  txn.del(keys.state(draft.id));
  const demand = txn.demands.get(demandSeq)?.demand;
  if (!result || !demand) return;
  endDemand(txn, demandSeq);
  if (demand.requestKey !== void 0) settleMemory(txn, demand.requestKey, () => ({ kind: "result", result }));
  txn.effects.push({ kind: "answered", holders: demand.holders, result });
}
function sealGrant(txn, seq, drafts) {
  const parked = txn.demands.get(seq);
  if (!parked) return;
  const deliveries = drafts.map((draft) => deliveryOf(txn, draft));
  const demand = { ...parked.demand, slots: parked.left };
  if (demand.kind === "callback" && demand.slots > 0) replaceDemand(txn, demand);
  else endDemand(txn, seq);
  if (demand.requestKey !== void 0) {
    settleMemory(txn, demand.requestKey, (put) => servedResponse(put, deliveries));
  }
  txn.effects.push({ kind: "granted", demand, deliveries });
}
function servedResponse(put, deliveries) {
  if (put?.kind !== "put") return { kind: "handOuts", handOuts: deliveries };
  return deliveries.length === 0 ? put : { kind: "handOuts", handOuts: deliveries, put };
}

// cdf7afe6:select/leases/commands.ts
function lockState(txn, command) {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const mismatch = checkVersion(draft.now.version, command.ifVersion);
  if (mismatch) return mismatch;
  return command.lock === void 0 ? takeById(txn, draft, command) : heartbeat(txn, draft, command);
}
function unlockState(txn, command) {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const refusal = checkVersion(draft.now.version, command.ifVersion) ?? checkLock(txn, draft, command.lock);
  if (refusal) return refusal;
  abandonLease(txn, draft);
  note(txn, draft, "released");
  draft.now.attempt = Math.max(0, draft.now.attempt - 1);
  if (!releaseOffer(txn, draft, command.delayMs) && draft.now.places)
    txn.limits.releases.push({ draft, how: (place) => place.phase === "delivered" ? revocation(place) : void 0 });
  setDelay(txn, draft, command.delayMs);
  touch(draft, "state.released");
  return stateResponse(draft);
}
var acceptedMs = { first: 1e3, max: 3e5 };
function noteFailure(txn, draft, error) {
  const { now } = draft;
  note(txn, draft, "error", error);
  now.lastError = error;
  if (!txn.has("callbackRetry")) return;
  now.lastErrorAtMs = txn.nowMs;
  if (now.callback) now.failingSinceMs ??= txn.nowMs;
}
function isGivenUp(txn, { now: { attempt, attemptsMax: own, callback, failingSinceMs } }) {
  const { attemptsMax, callbackRetryMs } = txn.settings;
  const clusterMs = own === void 0 ? callbackRetryMs : null;
  const retryMs = callback && txn.has("callbackRetry") ? callback.retryMs ?? clusterMs : void 0;
  if (retryMs == null) return own !== 0 && attempt >= (own ?? attemptsMax);
  return txn.nowMs - (failingSinceMs ?? txn.nowMs) >= retryMs;
}
function failCallback(txn, command) {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const refusal = checkLock(txn, draft, command.lock);
  if (refusal) return refusal;
  abandonLease(txn, draft);
  noteFailure(txn, draft, command.error);
  touch(draft, "state.released");
  if (command.pause) pause(txn, draft, "callback");
  else if (isGivenUp(txn, draft)) pause(txn, draft, "attempts");
  else setDelay(txn, draft, command.delayMs);
  return stateResponse(draft);
}
function expireLease(txn, { state, token }) {
  const draft = openState(txn, state);
  const lock = draft?.now.lock;
  if (!draft || lock?.token !== token || lock.untilMs > txn.nowMs) return;
  abandonLease(txn, draft);
  draft.now.expiredLock = token;
  touch(draft, "state.released");
  const error = txn.has("leaseError") ? "its worker did not answer before the lease ended" : "no put-back came before the lease ended";
  if (txn.has("callbackRetry")) noteFailure(txn, draft, error);
  if (draft.now.paused) return;
  if (isGivenUp(txn, draft)) pause(txn, draft, "attempts");
  else if (txn.has("callbackRetry") && draft.now.callback) {
    const { first, max } = acceptedMs;
    setDelay(txn, draft, Math.min(max, first * 2 ** Math.min(draft.now.attempt - 1, 30)));
  }
}
function stateResponse(draft) {
  return accept(() => ({ kind: "state", id: draft.id, status: draft.now.status, version: draft.now.version }));
}
function takeById(txn, draft, command) {
  if (draft.now.lock) return lockRefusal(draft.now, "missing", "the state is locked by somebody else");
  if (draft.now.paused && !(command.paused && txn.has("lockPaused")))
    return refuse("busy", "the state is paused", { Version: draft.now.version });
  takeLease(txn, draft, command.forMs, txn.worker);
  storeDetails(draft, command);
  return accept(() => ({ kind: "handOuts", handOuts: [deliveryOf(txn, draft)] }));
}
function heartbeat(txn, draft, command) {
  const refusal = checkLock(txn, draft, command.lock);
  if (refusal) return refusal;
  extendLease(txn, draft, txn.nowMs + command.forMs);
  storeDetails(draft, command);
  draft.quiet = true;
  const { lock } = draft.now;
  return accept(() => ({ kind: "lease", token: lock?.token ?? "", untilMs: lock?.untilMs ?? 0 }));
}
function storeDetails({ now }, { details }) {
  if (now.lock && details) now.lock = { ...now.lock, details };
}

// cdf7afe6:select/states/journal.ts
var journalMax = 1e6;
function checkJournal(length, { keep: keep3 = length, add: add2 = [] }) {
  if (keep3 > length) {
    return refuse("bad_request", `Journal.Keep is ${keep3}, and the journal has ${length} entries`, {
      JournalLength: length
    });
  }
  if (add2.length === 0 || keep3 + add2.length <= journalMax) return void 0;
  return refuse("too_many", `a journal has at most ${journalMax} entries`, { JournalLength: length });
}
function writeJournal(txn, { id, now }, { keep: keep3, add: add2 = [] }) {
  const before = now.journal?.length ?? 0;
  const kept = keep3 ?? before;
  const length = kept + add2.length;
  const life = now.life ??= txn.nextSeq();
  const isCut = kept < before;
  now.journal = length === 0 ? void 0 : { id: isCut ? txn.nextSeq() : now.journal?.id ?? txn.nextSeq(), length };
  for (const [at, entry] of add2.entries()) txn.parts.push(() => txn.put(keys.entry(life, kept + at), entry));
  if (length < before) removeEntries(txn, { owner: { state: id, life }, from: length, to: before });
}
function removeEntries(txn, { owner, from, to }) {
  const first = Math.min(to, Math.max(from, lengthNow(txn, owner)));
  const end = Math.min(to, first + removedMax - txn.removed);
  for (let at = first; at < end; at++) txn.del(keys.entry(owner.life, at));
  txn.removed += end - first;
  if (end < to) arm(txn, txn.nowMs, { kind: "journal", owner, from: end, to });
}
function lengthNow(txn, { state, life }) {
  const now = peekState(txn, state);
  return now?.life === life ? now.journal?.length ?? 0 : 0;
}
var pageBytes2 = 1024 * 1024;

// cdf7afe6:select/states/state.ts
function deleteState(txn, command) {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const refusal = checkVersion(draft.now.version, command.ifVersion) ?? (command.force ? void 0 : checkLock(txn, draft, command.lock) ?? checkDebt(txn, draft));
  if (refusal) return refusal;
  removeState(txn, draft);
  return done;
}
function pauseState(txn, command) {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const refusal = checkVersion(draft.now.version, command.ifVersion);
  if (refusal) return refusal;
  if (!draft.now.paused) pause(txn, draft, command.reason);
  return stateResponse(draft);
}
function resumeState(txn, command) {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  const refusal = checkVersion(draft.now.version, command.ifVersion);
  if (refusal) return refusal;
  const { callback } = command;
  if (txn.has("callbackCorrection") && callback !== void 0) {
    if (draft.now.lock) return lockRefusal(draft.now, "missing", "the state is locked: its callback cannot change now");
    if (!draft.now.paused && draft.now.callback?.uri !== callback?.uri)
      return refuse("busy", "the state is not paused: its callback cannot change", { Version: draft.now.version });
    if (draft.now.paused) draft.now.callback = callback ?? void 0;
  }
  if (draft.now.paused) resume(txn, draft);
  return stateResponse(draft);
}
function removeState(txn, draft) {
  const { now } = draft;
  withdrawSelects(txn, now.selects);
  if (now.lock) disarm(txn, now.lock.deadlineKey);
  if (now.retainKey !== void 0) disarm(txn, now.retainKey);
  clearDelay(txn, draft);
  writeData(txn, draft, void 0);
  for (const key of historyKeys(now)) txn.del(key);
  draft.removed = true;
  leaveListed(txn, draft);
  if (now.limit) txn.limits.changed.push({ limit: draft.id });
  const { life, journal } = now;
  if (life !== void 0 && journal)
    removeEntries(txn, { owner: { state: now.id, life }, from: 0, to: journal.length });
  touch(draft, "state.deleted");
  for (const seq of txn.demands.onState(draft.id)) txn.grants.set(seq, []);
}

// cdf7afe6:select/timers/expire.ts
function expireDeadlines(txn, keys2) {
  for (const key of keys2) {
    if (!isDeadlineKey(key)) continue;
    if (dueOf(key) <= txn.nowMs) txn.parts.push(() => expireOne(txn, key));
    else if (txn.has("shorterRetention")) txn.parts.push(() => hasten(txn, key));
  }
  return done;
}
var ownedMsMax = 24 * 36e5;
function latestMs({ kind }, nowMs, { retentionMs }) {
  if (kind === "retain") return wholeMs(nowMs + retentionMs);
  return kind === "owned" ? wholeMs(nowMs + Math.max(retentionMs, ownedMsMax)) : Infinity;
}
function hasten(txn, key) {
  const deadline = txn.get(key);
  if (deadline === void 0 || dueOf(key) <= latestMs(deadline, txn.nowMs, txn.settings)) return;
  txn.del(key);
  if (deadline.kind === "owned") return checkOwners(txn, { ...deadline, afterMs: 0 });
  const draft = deadline.kind === "retain" ? openState(txn, deadline.state) : void 0;
  if (draft === void 0) return;
  const dueMs = Math.max(draft.now.updatedAtMs + txn.settings.retentionMs, txn.nowMs);
  draft.now.retainKey = arm(txn, wholeMs(dueMs), { kind: "retain", state: draft.id });
  draft.quiet = true;
}
function expireOne(txn, key) {
  const deadline = txn.get(key);
  if (deadline === void 0) return;
  txn.del(key);
  expire(txn, deadline);
}
function expire(txn, deadline) {
  switch (deadline.kind) {
    case "time":
    case "notBefore":
      return caseDue(txn, deadline);
    case "lease":
      return expireLease(txn, deadline);
    case "delay":
      return endDelay(txn, deadline.state);
    case "retain":
      return endRetention(txn, deadline);
    case "request":
      return txn.del(deadline.key);
    case "owned":
      return checkOwners(txn, deadline);
    case "values":
      return removeValues(txn, deadline);
    case "journal":
      return removeEntries(txn, deadline);
    case "wake":
      return continueWaking(txn, deadline.chan);
    case "closed":
      return expireClosed(txn, deadline.chan);
    case "pool":
      return void txn.limits.woken.push(deadline.pool);
    case "spend":
      return spendLate(txn, deadline);
    case "limit":
      return void txn.limits.changed.push(deadline);
    default:
      return unreachable(deadline);
  }
}
function endDelay(txn, id) {
  const draft = openState(txn, id);
  if (!draft?.now.delayed) return;
  draft.now.delayed = void 0;
  touch(draft, "state.changed");
  wake(txn, draft);
}
var recheckMsMin = 1e3;
function endRetention(txn, { state: id, removal }) {
  const untilMs = removal?.status === "done" ? 0 : neededUntilMs(txn, id);
  const isNeeded = untilMs > txn.nowMs;
  if (removal !== void 0 && !isNeeded) txn.packing?.skipReading(id, removal);
  const draft = openState(txn, id);
  if (!draft || draft.now.lock) return;
  if (draft.now.selects.length > 0 && !(isAbandonedHolder(draft.now) && txn.has("expiredHolders"))) return;
  const owes2 = hasFailedCompensation(txn, draft);
  if (!owes2 && !isNeeded) return removeState(txn, draft);
  const recheckMs = txn.nowMs + Math.max(txn.settings.retentionMs, recheckMsMin);
  const nextMs = wholeMs(Math.min(untilMs, recheckMs));
  draft.now.retainKey = owes2 ? void 0 : arm(txn, nextMs, { kind: "retain", state: id });
  draft.quiet = true;
}

// cdf7afe6:select/states/extras.ts
function applyExtras(txn, draft, { extras, selects }) {
  const { reopen = [], make = [], close = [], spawn, strict = false } = extras;
  const { own = [], disown = [] } = txn.has("owners") ? extras : {};
  releaseNamed(txn, draft, extras);
  if (extras.rest) txn.limits.rests.push(...extras.rest);
  for (const one of reopen) txn.parts.push(() => reopenChan(txn, one, draft.id));
  for (const one of make) txn.parts.push(() => applyMake(txn, one));
  for (const one of close) txn.parts.push(() => applyClose(txn, one, draft.id));
  if (draft.before === void 0) for (const one of own) txn.parts.push(() => freeForRun(txn, one, draft.id));
  for (const one of spawn ?? []) freeForChild(txn, one);
  for (const one of own) txn.parts.push(() => ownChan(txn, draft, one));
  const spawning = spawn && new Set(spawn.map(({ id }) => id));
  for (const select of selects)
    txn.parts.push(() => checkTake(txn, draft, select) ?? register(txn, draft, select, spawning));
  const children = spawn?.map((spec) => spawnLater(txn, spec, { parent: draft, strict }));
  for (const one of disown) txn.parts.push(() => disownChan(txn, draft, one));
  return children && (() => children.map(reportOf));
}
function createState(txn, spec, parent) {
  const { id, data, vars, callback } = spec;
  const draft = newState(txn, id);
  if (txn.has("atomicChanges")) draft.now.life = txn.nextSeq();
  writeTraits(txn, draft, spec);
  draft.now.vars = vars;
  draft.now.callback = callback;
  if (data !== void 0) writeData(txn, draft, data);
  touch(draft, "state.created");
  note(txn, draft, "created", null, parent?.id);
  if (parent) note(txn, parent, "spawned", null, id);
  return draft;
}
function writeTraits(txn, { now }, traits) {
  const { attemptsMax, labels, priority, atEnd, resumeOn, limit } = traits;
  if (attemptsMax !== void 0 && txn.has("attemptsMax")) now.attemptsMax = attemptsMax ?? void 0;
  if (!txn.has("labels")) return;
  if (labels !== void 0) now.labels = labels ?? void 0;
  if (priority !== void 0) now.priority = priority ?? void 0;
  if (atEnd !== void 0) now.atEnd = atEnd ?? void 0;
  if (resumeOn !== void 0) now.resumeOn = resumeOn ?? void 0;
  if (limit === void 0 || limit === null && now.limit === void 0) return;
  now.limit = limit ?? void 0;
  txn.limits.changed.push({ limit: now.id });
}
function freeForChild(txn, { id, own = [] }) {
  if (!txn.has("owners")) return;
  for (const one of own) txn.parts.push(() => stateExists(txn, id) ? void 0 : freeForRun(txn, one, id));
}
function spawnLater(txn, spec, { parent, strict }) {
  const child = { id: spec.id, draft: void 0 };
  txn.parts.push(() => {
    const refusal = checkNew(spec.selects, txn.settings.selectsMax);
    if (refusal) return refusal;
    if (!stateExists(txn, spec.id)) child.draft = createState(txn, spec, parent);
    else if (strict) return refuse("exists", `state ${spec.id} exists`, { ID: spec.id });
    return void 0;
  });
  for (const one of txn.has("owners") && spec.own || []) {
    txn.parts.push(() => child.draft && (ownChan(txn, child.draft, one) ?? ownChan(txn, parent, one)));
  }
  if (spec.isAwaited) txn.parts.push(() => referTo(txn, parent, spec.id));
  for (const select of spec.selects)
    txn.parts.push(() => child.draft && (checkTake(txn, child.draft, select) ?? register(txn, child.draft, select)));
  return child;
}
function reportOf({ id, draft }) {
  return draft ? { id, status: draft.now.status, version: draft.now.version } : { id, code: "exists" };
}

// cdf7afe6:select/version.ts
function versionOf(meta) {
  return meta?.settings?.version ?? firstVersion;
}

// cdf7afe6:select/command.ts
function selectsOf(command) {
  return (command.kind === "put" ? command.selects : command.add) ?? [];
}

// cdf7afe6:select/earlier/gates/translation.ts
function withoutGates(command) {
  const limit = command.limit === void 0 ? limitIn(command.id, command.data) : void 0;
  if (limit && command.kind === "patch" && isOverruled(command)) return withoutChange(command);
  const members = limit ? { limit } : runMembers(command);
  return members ? Object.assign({}, command, members) : command;
}
function isOverruled({ data, lock }) {
  const { defined, declared } = fieldsOf(parse2(data));
  return lock !== void 0 && typeof defined === "string" && defined !== boundText(boundIn(declared));
}
function withoutChange({ kind, id, lock = "", digest, requestId }) {
  return { kind, id, lock, digest, ...requestId !== void 0 && { requestId } };
}
function runMembers(command) {
  const { id, spawn = [], close = [], free = [], spend = [], rest = [] } = command;
  const ofLimits = spawn.filter((one) => one.id.startsWith(`${namespaceOf(id)}${limitType}/`));
  const passes = close.filter(({ chan }) => isPassOf(id, chan));
  if (ofLimits.length + passes.length === 0) return void 0;
  const namesOf = (hasStarted) => passes.filter(({ value }) => parse2(value) === true === hasStarted).map(({ chan }) => chan);
  const selects = selectsOf(command);
  const takes = selects.filter((select) => !tellsPriority(select)).map((select) => withTake(id, select) ?? select);
  return {
    ...command.kind === "put" ? { selects: takes } : { add: takes },
    spawn: spawn.filter((one) => !ofLimits.includes(one)),
    free: [...free, ...namesOf(false)],
    spend: [...spend, ...namesOf(true)],
    rest: [...rest, ...ofLimits.flatMap(restsOf)]
  };
}
function tellsPriority({ cases: [first] }) {
  return first?.op === "send" && gateAt(first.chan, "priority") !== void 0;
}
function withTake(id, select) {
  const [send] = select.cases;
  if (send?.op !== "send" || send.chan === null) return void 0;
  const pool = poolOf(readQueueChannel(send.chan)?.gate ?? "");
  const ticket = pool && ticketIn(parse2(send.data));
  return pool && ticket && { ...select, cases: [takeOf(id, { pool, ticket, queue: send.chan })] };
}
function takeOf(id, { pool, ticket, queue }) {
  const { weight: weight2, full, pass: pass2 } = ticket;
  const weighed = weight2 && full !== "replace" ? { weight: weight2 } : {};
  const need = { ...pool, ...weighed, ...full && { full }, fallback: boundIn(ticket) };
  const earlier2 = { chan: queue, ...pass2 === void 0 && { ticket: rawOf({ ...ticket }) }, ...spentAfter(ticket) };
  return { op: "take", needs: [need], as: namespaceOf(id) + passOf(ticket), evict: evictionOf(id), earlier: earlier2 };
}
function evictionOf(id) {
  return { chan: cancelChannel(id), value: rawOf(replacedReason) };
}
function spentAfter({ periodMs, withinMs }) {
  if (periodMs === void 0) return {};
  return { spentAfterMs: withinMs === void 0 ? 0 : withinMs + startMsMax };
}
function restsOf({ selects }) {
  const restOf = (one) => {
    if (one.op !== "send") return [];
    const pool = poolOf(gateAt(one.chan, "in") ?? "");
    const { holdMs } = fieldsOf(parse2(one.data));
    return pool && isCount(holdMs) ? [{ ...pool, forMs: holdMs }] : [];
  };
  return selects.flatMap(({ cases }) => cases.flatMap(restOf));
}
function gateAt(chan, name) {
  const end = gateChannel("", name);
  const gate = chan?.endsWith(end) ? chan.slice(0, -end.length) : "";
  return poolOf(gate) && gate;
}

// cdf7afe6:select/earlier/gates/conversion.ts
var sendersMax = 100;
function checkFrozen(txn, command) {
  if (command.kind !== "put" && command.kind !== "patch" && command.kind !== "delete") return void 0;
  if ((roleOf(command.id) ?? "rule") === "rule") return void 0;
  const message = "the cluster is converting this state into a limit of its own, and will delete it";
  const held = command.lock === void 0 ? void 0 : openState(txn, command.id);
  return held ? lockRefusal(held.now, "stale", message) : refuse("busy", message);
}
function convert(txn, { what, names }) {
  const { isConverting, ...settings } = txn.settings;
  if (!isConverting) return done;
  if (what === "end") txn.settings = settings;
  else if (what === "queue") for (const chan of names) txn.parts.push(() => convertQueue(txn, chan));
  else {
    const convertOne = { rule: convertRule, permit: convertPermit, gate: convertGate }[what];
    for (const id of names)
      txn.parts.push(() => {
        const draft = openState(txn, id);
        if (draft) convertOne(txn, draft);
      });
  }
  return done;
}
function convertRule(txn, draft) {
  const limit = draft.now.limit ? void 0 : limitIn(draft.id, dataOf(txn, draft.now));
  if (limit === void 0) return;
  writeTraits(txn, draft, { limit });
  touch(draft, "state.changed");
}
function convertQueue(txn, id) {
  const chan = openChan(txn, id);
  for (; chan.sendq.head !== void 0 && txn.released < sendersMax; txn.released++) {
    const waiter = waiterAt(txn, chan, "send", chan.sendq.head);
    const run2 = openState(txn, waiter.state);
    const select = run2.now.selects.find((one) => one.id === waiter.select);
    const take = run2.now.anonymous ? void 0 : withTake(run2.id, select);
    if (take) replaceSelect(txn, run2, select, take);
    else receiveAtOnce(txn, id);
  }
}
function replaceSelect(txn, run2, old, spec) {
  if (!old.result) withdrawSelect(txn, old);
  run2.now.selects = run2.now.selects.filter((one) => one !== old);
  register(txn, run2, spec);
  touch(run2, "state.changed");
}
function convertPermit(txn, draft) {
  const data = fieldsOf(parse2(dataOf(txn, draft.now)));
  const space = namespaceOf(draft.id);
  const [select] = draft.now.selects;
  const first = select?.cases[0];
  removeState(txn, draft);
  if (first?.op === "send") {
    const site2 = siteOf(txn, gateAt(first.chan, "in") ?? "");
    if (site2 && !select?.result) countNotice(site2, parse2(first.data), txn.nowMs);
    return;
  }
  const { gate, until } = data;
  const ticket = ticketIn(data);
  const site = isName(gate) && namespaceOf(gate) === "" ? siteOf(txn, space + gate) : void 0;
  if (!site || !ticket) return;
  const hasEnded = select?.result?.chan === space + resultChannel(ticket.id);
  adopt(txn, site, { ticket, hasEnded, untilMs: isCount(until) ? until : void 0 });
}
function siteOf(txn, gate, data) {
  const name = poolOf(gate);
  const state = peekState(txn, gate);
  if (name === void 0) return void 0;
  const pool = changePool(txn, poolId(name));
  const { bound } = data ?? fieldsOf(state && parse2(dataOf(txn, state)));
  if (bound) pool.fallback ??= boundIn(bound);
  return { gate, name, pool };
}
function countNotice({ pool }, notice, atMs) {
  const { holdMs, freed, startedAt } = fieldsOf(notice);
  if (isCount(holdMs)) restUntil(pool, atMs + holdMs);
  countStart(pool, [startedAt, freed]);
}
function countStart(pool, [atMs, weight2]) {
  if (typeof atMs === "number" && isCount(Math.ceil(atMs)) && isCount(weight2)) addStart(pool, { atMs, weight: weight2 });
}
function restUntil(pool, untilMs) {
  pool.restsUntilMs = Math.max(pool.restsUntilMs, wholeMs(untilMs));
}
function convertGate(txn, draft) {
  const stored = fieldsOf(parse2(dataOf(txn, draft.now)));
  const { carry: carry2 } = fieldsOf(Object.values(fieldsOf(stored["loops"]))[0]);
  const data = carry2 ? { ...fieldsOf(carry2), bound: carry2 } : stored;
  removeState(txn, draft);
  const site = siteOf(txn, draft.id, data);
  if (site === void 0) return;
  const { starts, heldUntil, isWeighed, holders, heads } = data;
  const ticketsIn = (list2) => listOf(list2).flatMap((one) => ticketIn(one) ?? []);
  site.pool.isGated = false;
  site.pool.isWeighed ||= isWeighed === true;
  for (const start of listOf(starts)) countStart(site.pool, carry2 ? [start, 1] : listOf(start));
  if (isCount(heldUntil)) restUntil(site.pool, heldUntil);
  for (const ticket of ticketsIn(holders)) adopt(txn, site, { ticket });
  for (const ticket of ticketsIn(heads)) requeue(txn, site, ticket);
  for (const { result } of draft.now.selects) if (result?.op === "recv") countResult(txn, site, result);
  if (stored["codec"] !== void 0) convertEncoded(txn, site, draft);
}
function countResult(txn, site, { chan, data, atMs }) {
  if (chan === gateChannel(site.gate, "in")) return countNotice(site, parse2(data), atMs);
  const ticket = chan?.startsWith(`${site.gate}/~`) ? ticketIn(parse2(data)) : void 0;
  if (ticket === void 0) return;
  site.pool.fallback = boundIn(ticket);
  const isQueued = readQueueChannel(chan) !== void 0;
  const { spentAfterMs } = spentAfter(ticket);
  if (isQueued && ticket.weight === void 0)
    adopt(txn, site, { ticket, untilMs: spentAfterMs === void 0 ? void 0 : atMs + spentAfterMs });
  else if (isQueued || ticket.full !== "drop") requeue(txn, site, ticket);
}
function convertEncoded(txn, site, { now }) {
  const cases = now.selects.flatMap((select) => select.cases);
  for (const one of cases) {
    const chan = one.op === "recv" && one.chan || "";
    const id = resultOwner(chan) ?? /^(.+)\/~permit\/[^/]+$/s.exec(chan)?.[1];
    const run2 = id === void 0 ? void 0 : openRun(txn, site, id);
    if (run2) givePlace(txn, site, run2, { as: chan });
  }
  if (!site.gate.startsWith(`${limitType}/rate/`, namespaceOf(site.gate).length)) return;
  restUntil(site.pool, now.updatedAtMs + (boundOf(site.pool).periodMs ?? 0));
  for (const one of cases) if (one.op === "time") restUntil(site.pool, one.deadlineMs);
}
function adopt(txn, site, { ticket, hasEnded, untilMs }) {
  const space = namespaceOf(site.gate);
  const as = space + passOf(ticket);
  const weight2 = ticket.weight || void 0;
  const { closed } = openChan(txn, as);
  if (closed && parse2(closed.value) !== true) return;
  const isValid = !closed && !hasEnded && txn.nowMs < (untilMs ?? Infinity);
  const run2 = isValid && openChan(txn, space + ticket.permit).closed && openRun(txn, site, space + ticket.id);
  if (run2) givePlace(txn, site, run2, { as, weight: weight2, untilMs });
  else if (untilMs !== void 0) countStart(site.pool, [closed?.atMs ?? Math.min(untilMs, txn.nowMs), weight2 ?? 1]);
}
function openRun(txn, { gate, pool }, id) {
  const run2 = namespaceOf(id) === namespaceOf(gate) && !roleOf(id) ? openState(txn, id) : void 0;
  if (run2 === void 0 || run2.now.anonymous) return void 0;
  const { selects, lock, places = [] } = run2.now;
  const cases = selects.flatMap((select) => select.result ? [] : select.cases);
  const shares = [...places, ...cases.flatMap((one) => one.op === "take" ? one.needs : [])];
  return (lock ?? selects[0]) && shares.every((one) => poolId(one) !== pool.id) ? run2 : void 0;
}
function givePlace(txn, { name, pool }, run2, { as, weight: weight2, untilMs }) {
  const spending = untilMs && { deadlineKey: arm(txn, wholeMs(untilMs), { kind: "spend", holder: run2.id, as }) };
  const marks = { phase: "granted", seq: txn.nextSeq(), evict: evictionOf(run2.id) };
  run2.now.life ??= txn.nextSeq();
  run2.quiet = true;
  pool.used += weight2 ?? 1;
  addPlace(txn, run2, { as, ...name, ...weight2 && { weight: weight2 }, ...marks, ...spending });
}
function requeue(txn, site, ticket) {
  const space = namespaceOf(site.gate);
  const queue = queueChannel(site.gate, ticket.priority ?? 0);
  const isAsking = (one) => one?.op === "send" ? one.chan === queue && ticketIn(parse2(one.data))?.pass === ticket.pass : one?.op === "recv" && one.chan === space + gateReplyChannel(passOf(ticket));
  const run2 = openRun(txn, site, space + ticket.id);
  const select = run2?.now.selects.find(({ cases: cases2 }) => isAsking(cases2[0]));
  const delivered = run2?.now.lock?.delivered ?? [];
  if (!run2 || !select || delivered.includes(cancelSelect)) return;
  if (delivered.includes(select.id)) {
    abandonLease(txn, run2);
    run2.now.attempt = Math.max(0, run2.now.attempt - 1);
  }
  const cases = [takeOf(run2.id, { pool: site.name, ticket, queue })];
  replaceSelect(txn, run2, select, { id: select.id, choice: "order", cases });
}
function mayHaveGates(meta) {
  if (has(versionOf(meta), "takes")) return meta.settings.isConverting === true;
  return Object.values(meta.counts).some((count) => count > 0);
}

// cdf7afe6:select/limits/work.ts
var LimitWork = class {
  releases = [];
  lateSpends = [];
  rests = [];
  /** Limits with a new value. The keys up to `after` have been looked at. */
  changed = [];
  /** Pools whose deadline is due. */
  woken = [];
  arrivals = [];
  /** The `seq` of each select with a take that no longer waits. */
  withdrawn = [];
  /** States with an offer whose holder has committed. */
  confirmed = /* @__PURE__ */ new Set();
  /** The offers that end in this entry. */
  ended = /* @__PURE__ */ new Map();
  /** The `seq` of each take that would replace others, and that no worker has checked. */
  unchecked = [];
  pools = /* @__PURE__ */ new Map();
  due = /* @__PURE__ */ new Set();
};

// cdf7afe6:select/states/packing.ts
var packedBytesMax = 16 * 1024;
var stateRoot = keys.state("");
var Packing = class {
  #view;
  /** The writes of the entry. Undefined deletes a record. */
  #writes;
  #nowMs;
  /** The records in each packed state that the entry has read, as they were before the entry. */
  #opened;
  /** All of those records, by their keys. */
  #parts;
  constructor(view, writes, nowMs) {
    this.#view = view;
    this.#writes = writes;
    this.#nowMs = nowMs;
  }
  /** The record as it was before the entry, even if a state holds it. */
  get(key) {
    const part = this.#parts?.get(key);
    if (part !== void 0) return part;
    const own = this.#view.get(key);
    if (own !== void 0) return isPacked(key, own) ? this.#open(own).get(key) : own;
    const packer = packerOf(key);
    if (packer === void 0 || this.#opened?.has(packer)) return void 0;
    const state = this.#view.get(keys.state(packer));
    return state?.packed === void 0 ? void 0 : this.#open(state).get(key);
  }
  /**
   * Prepares the removal of a packed state without reading it. Unless the entry has read the state already, it gets a
   * stand-in that is built from the deadline.
   */
  skipReading(id, removal) {
    if (!this.#opened?.has(id)) this.#open(standIn(id, removal));
  }
  /**
   * The last step of an entry. It changes the writes.
   * @param drafts the states that the entry has opened
   * @returns an effect for each deadline that stands alone again
   */
  finish(drafts) {
    const separated = /* @__PURE__ */ new Set();
    const ids = /* @__PURE__ */ new Set();
    for (const { id, now } of drafts.values()) if (now.retainKey !== void 0) ids.add(id);
    for (const [id, records] of this.#opened ?? []) {
      if (this.#separate(id, records, separated)) ids.add(id);
    }
    for (const id of ids) {
      const state = this.#writes.get(keys.state(id));
      if (state?.retainKey === void 0) continue;
      if (isEnded(state.status)) this.#pack(state, state.retainKey);
      else if (this.#opened?.has(id) && !this.#writes.has(state.retainKey))
        this.#writes.set(state.retainKey, { kind: "retain", state: id });
    }
    const effects = [];
    for (const key of separated) {
      if (this.#writes.get(key) === void 0) this.#writes.delete(key);
      else if (isDeadlineKey(key)) effects.push({ kind: "armed", key });
    }
    return effects;
  }
  #open(state) {
    const records = unpack(state, this.#nowMs);
    (this.#opened ??= /* @__PURE__ */ new Map()).set(state.id, records);
    this.#parts ??= /* @__PURE__ */ new Map();
    for (const [key, record] of records) this.#parts.set(key, record);
    return records;
  }
  /**
   * If the entry has changed one record of a packed state, writes the others too. @returns whether the entry has
   * changed one
   */
  #separate(id, records, separated) {
    if (![...records.keys()].some((key) => this.#writes.has(key))) return false;
    for (const [key, record] of records) {
      if (!this.#writes.has(key)) this.#writes.set(key, record);
      if (key !== keys.state(id)) separated.add(key);
    }
    return true;
  }
  #pack(state, retainKey) {
    const packed = present({
      chans: this.#takeChans(state),
      data: this.#takeData(state),
      history: this.#takeHistory(state),
      start: this.#takeStart(state, retainKey)
    });
    this.#writes.set(keys.state(state.id), Object.assign({}, state, { packed }));
    const deadline = present({ kind: "retain", state: state.id, removal: removalOf(state, packed) });
    this.#writes.set(retainKey, deadline);
  }
  #takeChans(state) {
    const chans = {};
    for (const rest of state.listed ?? []) {
      const id = state.id + rest;
      const chan = packerOfChan(id) === state.id ? this.#alone(keys.chan(id)) : void 0;
      if (chan === void 0 || !isPackable(chan)) continue;
      chans[rest] = packChan(state, chan);
      this.#writes.set(keys.chan(id), void 0);
    }
    return chans;
  }
  #takeData({ id, data }) {
    const apart = data === void 0 ? this.#alone(keys.data(id)) : void 0;
    if (apart === void 0 || apart.length > packedBytesMax) return void 0;
    this.#writes.set(keys.data(id), void 0);
    return apart;
  }
  #takeHistory(state) {
    const pageKeys = historyKeys(state);
    if (pageKeys.length === 0) return void 0;
    const pages = pageKeys.map((key) => this.#alone(key) ?? "");
    for (const key of pageKeys) this.#writes.set(key, void 0);
    return pages;
  }
  /** A response that outlives the state stays alone, because a repeated start needs it after the removal too. */
  #takeStart({ id, startId }, retainKey) {
    if (startId === void 0) return void 0;
    const key = keys.request("put", id, startId);
    const { answer: response, waiting, deadlineKey } = this.#alone(key) ?? {};
    if (response?.kind !== "put" || waiting !== void 0 || deadlineKey === void 0) return void 0;
    if (dueOf(deadlineKey) <= this.#nowMs || dueOf(deadlineKey) > dueOf(retainKey)) return void 0;
    this.#writes.set(key, void 0);
    this.#writes.set(deadlineKey, void 0);
    return { answer: response, deadlineKey };
  }
  /** The record under its own key, outside of any packed state, with the writes of this entry. */
  #alone(key) {
    return this.#writes.has(key) ? this.#writes.get(key) : this.#view.get(key);
  }
};
function isPacked(key, record) {
  return key.startsWith(stateRoot) && record.packed !== void 0;
}
function isPackable({ owners, count, sendq, recvq, closed }) {
  const isIdle2 = count === 0 && sendq.count === 0 && recvq.count === 0;
  return isIdle2 && owners !== void 0 && (closed?.value?.length ?? 0) <= packedBytesMax;
}
function removalOf(state, packed) {
  const { status, createdAtMs, updatedAtMs, labels, listed = [], life, journal } = state;
  if (state.data === void 0 && packed.data === void 0) return void 0;
  if ((state.places ?? state.offer ?? state.delayed) !== void 0) return void 0;
  let closed = 0;
  for (const rest of listed) {
    const chan = packed.chans[rest];
    if (chan === void 0 || (chan.owners ?? chan.ownedKey ?? chan.closed?.deadlineKey) !== void 0)
      return void 0;
    if (chan.closed?.atMs !== void 0) closed += 1;
  }
  const entries = life === void 0 || journal === void 0 ? void 0 : { life, length: journal.length };
  return present({ status, createdAtMs, updatedAtMs, labels, listed, closed, journal: entries });
}
function standIn(id, removal) {
  const { status, createdAtMs, updatedAtMs, listed, journal } = removal;
  const chans = {};
  for (const [at, rest] of listed.entries()) chans[rest] = at < removal.closed ? { closed: { atMs: updatedAtMs } } : {};
  return {
    id,
    status,
    version: 0,
    selects: [],
    data: null,
    attempt: 0,
    createdAtMs,
    updatedAtMs,
    life: journal?.life ?? 0,
    journal: { id: 0, length: journal?.length ?? 0 },
    listed,
    packed: { chans }
  };
}

// cdf7afe6:select/txn.ts
var stepRecords = 500;
var Txn = class {
  nowMs;
  index;
  seed;
  settings;
  pending;
  demands;
  rows;
  states = /* @__PURE__ */ new Map();
  chans = /* @__PURE__ */ new Map();
  woken = [];
  effects = [];
  /**
   * The work that a handler leaves for later, in order: one function for each part of a request that can have many. If
   * a part returns a refusal, the whole entry is refused.
   */
  parts = [];
  /** Cases of the selects that closed channels and buffers with room have resolved in this entry. */
  released = 0;
  /** Values of deleted channels that this entry has removed. */
  removed = 0;
  values;
  /** The number of channels that have a time of closing. */
  closed;
  /** States that parked demands get in this entry, by the `seq` of the demand. */
  grants = /* @__PURE__ */ new Map();
  ownWait;
  /** The key under which the response is remembered. Undefined without a Request-Id. */
  requestKey;
  /** The name of the client, if it asks for a state. */
  worker;
  /** The demand that this entry parked. */
  parkedSeq;
  /** Undefined before cluster version 4. */
  packing;
  #view;
  #writes = /* @__PURE__ */ new Map();
  #created = /* @__PURE__ */ new Set();
  /** Records read and written since the last step ended. */
  #touched = 0;
  #seq;
  #counts;
  #limits;
  constructor(view, { meta, entry, indexes, requestKey }) {
    this.#view = view;
    this.#seq = meta.seq;
    this.#counts = meta.counts;
    this.values = { ...meta.values };
    this.closed = meta.closed ?? 0;
    this.nowMs = Math.max(meta.nowMs, entry.nowMs);
    this.index = entry.index;
    this.seed = meta.seed;
    this.settings = meta.settings;
    this.pending = indexes.pending;
    this.demands = indexes.demands;
    this.rows = indexes.rows;
    this.requestKey = requestKey;
    this.worker = this.has("workerNames") && "worker" in entry.command ? entry.command.worker : void 0;
    this.packing = this.has("packedStates") ? new Packing(view, this.#writes, this.nowMs) : void 0;
  }
  /** Most entries have nothing to do with limits, so this object is created at its first use. */
  get limits() {
    return this.#limits ??= new LimitWork();
  }
  get usesLimits() {
    return this.#limits !== void 0;
  }
  /** Whether the cluster has the feature at this entry. */
  has(feature) {
    return has(versionOf(this), feature);
  }
  /** Whether the entry has done enough for one step: then the caller yields. */
  endsStep() {
    if (this.#touched < stepRecords) return false;
    this.#touched = 0;
    return true;
  }
  /** The record under `key`, with the writes of this entry so far. keys.ts tells its type. */
  get(key) {
    this.#touched += 1;
    const written = this.#writes.get(key);
    if (written !== void 0 || this.#writes.has(key)) return written;
    return (this.packing ?? this.#view).get(key);
  }
  put(key, value) {
    this.#touched += 1;
    this.#writes.set(key, value);
  }
  /**
   * Like `put`, but only for a new key: the key contains a sequence number of this entry, or the entry creates its
   * owner.
   */
  create(key, value) {
    this.#touched += 1;
    this.#writes.set(key, value);
    this.#created.add(key);
  }
  del(key) {
    this.#touched += 1;
    this.#writes.set(key, void 0);
  }
  /** @returns the first of `count` consecutive sequence numbers */
  nextSeq(count = 1) {
    const first = this.#seq + 1;
    this.#seq += count;
    return first;
  }
  /** Counts a state with a new status. `from` is undefined for a new state, `to` for a deleted one. */
  count(from, to) {
    if (from === to) return;
    const counts = { ...this.#counts };
    if (from !== void 0) counts[from] = (counts[from] ?? 0) - 1;
    if (to !== void 0) counts[to] = (counts[to] ?? 0) + 1;
    this.#counts = counts;
  }
  /** Writes everything to the view, the meta record last. */
  commit() {
    for (const effect of this.packing?.finish(this.states) ?? []) this.effects.push(effect);
    writeChanges(this.#view, { writes: this.#writes, created: this.#created });
    this.#view.put(keys.meta, this.#meta());
  }
  /**
   * The record is written out twice, because every entry makes one. With a spread, applying an entry takes a quarter
   * longer.
   */
  #meta() {
    const { nowMs, seed, settings, values, closed } = this;
    const seq = this.#seq;
    const counts = this.#counts;
    if (!this.has("closedAt")) return { seq, nowMs, seed, settings, counts, values };
    return { seq, nowMs, seed, settings, counts, values, closed };
  }
};
function writeChanges(view, { writes, created }) {
  if (writes.size > stepRecords && view.take !== void 0) return view.take({ writes, created });
  for (const [key, value] of writes) {
    if (value === void 0) view.del(key);
    else view.put(key, value, created.has(key));
  }
}

// cdf7afe6:select/group.ts
function* applyGroup(view, commands, apply) {
  const layer = new Layer(view);
  const outcomes = [];
  const effects = [];
  for (const command of commands) {
    const applied = yield* apply(layer, command);
    outcomes.push(applied.outcome);
    for (const effect of applied.effects) effects.push(effect);
    yield;
  }
  writeChanges(view, layer);
  return { outcome: { ok: true, answer: { kind: "group", outcomes } }, effects };
}
var Layer = class {
  writes = /* @__PURE__ */ new Map();
  created = /* @__PURE__ */ new Set();
  #below;
  constructor(below) {
    this.#below = below;
  }
  get(key) {
    return this.writes.has(key) ? this.writes.get(key) : this.#below.get(key);
  }
  put(key, value, isNew = false) {
    if (isNew && !this.writes.has(key)) this.created.add(key);
    this.writes.set(key, value);
  }
  del(key) {
    this.writes.set(key, void 0);
  }
};

// cdf7afe6:select/earlier/gates/places.ts
function adaptToEarlier(txn, draft, { needs, as, earlier: earlier2 }) {
  const afterMs = earlier2?.spentAfterMs;
  draft.now.places &&= draft.now.places.map((place) => {
    if (!needs.some((need) => isSamePool(place, need))) return place;
    const { deadlineKey, ...rest } = place;
    if (deadlineKey !== void 0) disarm(txn, deadlineKey);
    const deadline = { kind: "spend", holder: draft.id, as };
    return afterMs ? { ...rest, as, deadlineKey: arm(txn, wholeMs(txn.nowMs + afterMs), deadline) } : { ...rest, as };
  });
  if (afterMs === 0) release(txn, { draft, how: (place) => place.as === as ? "spend" : void 0 });
}

// cdf7afe6:select/limits/pause.ts
var placePrefix = "take.";
function isInCode({ as, notBeforeMs }) {
  return as?.startsWith(placePrefix) === true && notBeforeMs === void 0;
}
function waitsInCode({ cases, result }) {
  return !result && cases.some((one) => one.op === "take" && isInCode(one));
}
function reviewPause(txn, draft) {
  const { now } = draft;
  if ((now.paused ?? now.hasLeftQueues) === void 0 || draft.removed || !txn.has("offers")) return;
  const selects = now.selects.filter(waitsInCode);
  const hasLeftQueues = now.paused !== void 0 && selects.length > 0 || void 0;
  draft.quiet ||= hasLeftQueues !== now.hasLeftQueues;
  now.hasLeftQueues = hasLeftQueues;
  for (const select of selects) {
    const { arrivals, withdrawn } = txn.limits;
    const at = arrivals.findIndex((taker) => taker.select === select);
    if (at >= 0) arrivals.splice(at, 1);
    if (hasLeftQueues) withdrawn.push(select.seq);
    else if (txn.get(keys.ticket(select.seq)) === void 0) arrivals.push({ draft, select });
  }
}

// cdf7afe6:select/limits/turns.ts
function ticketOf(txn, { seq }) {
  const ticket = txn.get(keys.ticket(seq));
  invariant(ticket, "a row outlived its ticket");
  return ticket;
}
function nextInTurn(txn, pool) {
  const first = firstRow(txn, "queue", pool);
  if (first === void 0 || !isHeldUp(txn, pool, { ...first, lane: laneOf(ticketOf(txn, first).state) })) return first;
  return freeHeads(txn, pool)[0];
}
function isHeldUp(txn, pool, { lane, position }) {
  const turn = firstInLane(txn, "turns", pool, lane);
  return turn !== void 0 && turn.position < position;
}
function freeHeads(txn, pool) {
  return firstsOfLanes(txn, "lanes", pool).filter((head) => !isHeldUp(txn, pool, head)).sort(byPosition);
}
function waitsForOtherTypes(txn, pool, state) {
  return firstInLane(txn, "turns", pool, laneOf(state)) === void 0 && nextInTurn(txn, pool) === void 0;
}
function offerBehind(txn, pool, first) {
  const lasts = firstsOfLanes(txn, "offers", pool).flatMap(({ lane }) => lastInLane(txn, "offers", pool, lane) ?? []);
  const worst = lasts.sort(byPosition).at(-1);
  return worst && worst.position > first.position ? stateOf(txn, worst) : void 0;
}
var claimsMax = 16;
function overdueFor(txn, pool, state) {
  const claims = someRows(txn, listKey("claims", pool), "last", claimsMax).map((row) => ticketOf(txn, row)).filter(({ yields }) => yields !== void 0).map((claim) => ({ state: claim.state, dueMs: stalledFromMs(txn, claim), claim }));
  const offers = firstsOfLanes(txn, "offers", pool).map((best) => ({
    state: stateOf(txn, lastInLane(txn, "offers", pool, best.lane) ?? best),
    dueMs: dueMsOf2(txn, best)
  }));
  const others = [...claims, ...offers].filter((one) => laneOf(one.state) !== laneOf(state) && one.dueMs < Infinity);
  return others.sort((one, other) => one.dueMs - other.dueMs)[0];
}
function stalledFromMs(txn, { needs, ranks, state }) {
  const pool = poolId(needs[ranks.length - 1]);
  const unseen = [firstInLane(txn, "turns", pool, laneOf(state)), firstInLane(txn, "offers", pool, laneOf(state))];
  return Math.min(...unseen.map((row) => row ? dueMsOf2(txn, row) : Infinity));
}
function dueMsOf2(txn, row) {
  return peekState(txn, stateOf(txn, row))?.offer?.dueMs ?? Infinity;
}
function poolsOfStalled(txn, pool) {
  if (!hasAnyClaim(txn)) return [];
  const unseen = [...firstsOfLanes(txn, "turns", pool), ...firstsOfLanes(txn, "offers", pool)];
  const lists = unseen.map(({ lane }) => isShared(pool) ? laneKey("lanes", pool, lane) : listKey("queue", pool));
  const tickets = lists.flatMap((list2) => someRows(txn, list2, "first", claimsMax)).map((row) => ticketOf(txn, row));
  return tickets.flatMap(({ needs, ranks }) => needs.slice(0, ranks.length - 1).map(poolId)).filter(isShared);
}
function contestAt(txn, pool) {
  const heads = freeHeads(txn, pool).filter(({ lane }) => firstInLane(txn, "offers", pool, lane) === void 0);
  const contests = heads.flatMap((head) => {
    const rival = ticketOf(txn, head);
    const overdue = overdueFor(txn, pool, rival.state);
    return overdue ? { ...overdue, rival } : [];
  });
  return contests.sort((one, other) => one.dueMs - other.dueMs)[0];
}
function byPosition(one, other) {
  return one.position < other.position ? -1 : 1;
}
function stateOf(txn, { key }) {
  const state = txn.get(key);
  invariant(state, "each key of the index has its row");
  return state;
}

// cdf7afe6:select/limits/ticket.ts
function arrive(txn, taker) {
  const { draft, select } = taker;
  if (draft.removed || !draft.now.selects.includes(select)) return;
  const take = takeIn(select);
  const lacking = take.needs.filter((need) => !draft.now.places?.some((place) => isPlaceFor(place, take, need)));
  for (const need of lacking) announce(txn, need);
  const isOpen = (need) => !isStopped(openPool(txn, poolId(need)), txn.nowMs);
  const drops = (need) => need.full === "drop" && !findsRoom(txn, draft, need);
  if (lacking.filter(isOpen).some(drops)) return resolveTake(txn, taker, "dropped");
  const needs = lacking.sort(inOrder).map((need) => {
    const { full, fallback } = need;
    const kept = { ...shareOf(need), ...fallback && { fallback } };
    const mayReplace = !isRate(openPool(txn, poolId(need))) && lacking.every((one) => isSamePool(one, need) || isOpen(one));
    return full === "drop" || full && mayReplace ? { ...kept, full } : kept;
  });
  const age = draft.now.life ??= txn.nextSeq();
  const plain = { seq: select.seq, state: draft.id, priority: draft.now.priority ?? 0, age, needs, ranks: [] };
  const ticket = txn.has("offers") ? withTurn(txn, taker, plain) : plain;
  for (const need of ticket.needs) if (need.full === "replace") addMember(txn, poolId(need), ticket);
  advance(txn, ticket);
}
var yieldsMax = 100;
function findsRoom(txn, { id }, need) {
  const pool = openPool(txn, poolId(need));
  for (let yields = 0; yields < yieldsMax; yields++) {
    const waitingWeight = waitsForOtherTypes(txn, pool.id, id) ? 0 : pool.waitingWeight;
    if (!isFull({ ...pool, waitingWeight }, need, txn.nowMs)) return true;
    const overdue = isShared(pool.id) ? overdueFor(txn, pool.id, id) : void 0;
    if (overdue === void 0 || overdue.dueMs > txn.nowMs) return false;
    makeWay(txn, overdue);
  }
  return false;
}
function makeWay(txn, { state, claim }) {
  if (claim) sendToWorker(txn, claim);
  else yieldOffer(txn, state);
}
function withTurn(txn, { draft, select }, ticket) {
  const { now, before } = draft;
  const take = takeIn(select);
  const hasLane = ticket.needs.some((need) => isShared(poolId(need))) && { hasLane: true };
  if (isInCode(take) && now.places?.some(({ as }) => as === take.as))
    return { ...ticket, ...hasLane, priority: Number.MAX_SAFE_INTEGER };
  if (!isOffered(txn, take)) return { ...ticket, ...hasLane };
  if ((take.notBeforeMs ?? 0) > now.createdAtMs && now.arrival === void 0 && now.places === void 0) {
    now.arrival = txn.nextSeq();
    draft.quiet = true;
  }
  const arrival = now.arrival !== void 0 && { arrival: now.arrival };
  const offered = { ...ticket, ...hasLane, ...arrival, yields: inherit(txn, dropEnded(txn, draft), ticket) };
  const isOfWorker = now.lastPut !== void 0 || before?.lock !== void 0 && before.life === now.life;
  if (isOfWorker) return { ...offered, checkedAtMs: txn.nowMs };
  if (ticket.needs.some(({ full }) => full === "replace")) txn.limits.unchecked.push(ticket.seq);
  const needs = ticket.needs.map(({ full, ...need }) => full === "drop" ? { ...need, full } : need);
  return { ...offered, needs };
}
function sendToWorker(txn, ticket) {
  const taker = takerOf(txn, ticket);
  withdrawTicket(txn, ticket.seq);
  beginOffer(txn, taker.draft, ticket, "yielded");
  resolveTake(txn, taker, Math.floor(txn.nowMs));
}
function isPlaceFor(place, { as = place.as, earlier: earlier2 }, need) {
  return isSamePool(place, need) && (as === place.as || earlier2 !== void 0);
}
function announce(txn, need) {
  const pool = changePool(txn, poolId(need));
  pool.fallback = need.fallback ?? pool.fallback;
  pool.isWeighed ||= need.weight !== void 0;
  listLimit(txn, need.limit);
}
function inOrder(one, other) {
  return widthOf(one) - widthOf(other) || (poolId(one) < poolId(other) ? -1 : 1);
}
function widthOf({ limit, key }) {
  return (key === void 0 ? 2 : 0) + (readRuleId(splitId(limit).id)?.isShared ? 1 : 0);
}
function advance(txn, ticket) {
  const { ranks, needs, age } = ticket;
  if (ranks.length === needs.length) return grant2(txn, ticket);
  const rank = ranks.length === 0 ? age : ticket.yields?.ranks?.[ranks.length] ?? txn.nextSeq();
  stand(txn, { ...ticket, ranks: [...ranks, rank] });
}
function currentNeed({ needs, ranks }) {
  return needs[ranks.length - 1];
}
function stand(txn, ticket) {
  const need = currentNeed(ticket);
  const { fallback } = openPool(txn, poolId(need));
  announce(txn, fallback ? { ...need, fallback } : need);
  txn.put(keys.ticket(ticket.seq), ticket);
  for (const key of queueRows(ticket)) addRow(txn, key, ticket.state);
  countWaiting(txn, need, 1);
}
function leaveQueue(txn, ticket) {
  for (const key of queueRows(ticket)) removeRow(txn, key);
  countWaiting(txn, currentNeed(ticket), -1);
}
function queueRows(ticket) {
  const at = ticket.ranks.length - 1;
  const pool = poolId(currentNeed(ticket));
  const inQueue = rowKey("queue", ticket, at);
  if (!ticket.hasLane || !isShared(pool)) return [inQueue];
  return [inQueue, laneKey("lanes", pool, ticket.state) + positionOf(ticket, at)];
}
function countWaiting(txn, need, by) {
  const pool = changePool(txn, poolId(need));
  pool.waiting += by;
  pool.waitingWeight += by * (need.weight ?? 1);
  if (need.full === "replace") pool.replacing += by;
}
function rowKey(list2, ticket, at) {
  return listKey(list2, poolId(ticket.needs[at])) + positionOf(ticket, at);
}
function pass(txn, ticket) {
  const need = currentNeed(ticket);
  leaveQueue(txn, ticket);
  changePool(txn, poolId(need)).used += need.weight ?? 1;
  if (ticket.ranks.length < ticket.needs.length)
    addRow(txn, rowKey("claims", ticket, ticket.ranks.length - 1), ticket.state);
  advance(txn, ticket);
}
function stepBack(txn, ticket, at) {
  giveUp(txn, ticket, at);
  stand(txn, { ...ticket, ranks: ticket.ranks.slice(0, at + 1) });
}
function giveUp(txn, ticket, from) {
  leaveQueue(txn, ticket);
  for (let at = from; at < ticket.ranks.length - 1; at++) {
    const need = ticket.needs[at];
    removeRow(txn, rowKey("claims", ticket, at));
    changePool(txn, poolId(need)).used -= need.weight ?? 1;
  }
}
function withdrawTicket(txn, seq) {
  const ticket = txn.get(keys.ticket(seq));
  if (ticket === void 0) return;
  giveUp(txn, ticket, 0);
  endTicket(txn, ticket);
}
function endTicket(txn, ticket) {
  for (const need of ticket.needs) removeMember(txn, poolId(need), ticket);
  txn.del(keys.ticket(ticket.seq));
}
function grant2(txn, ticket) {
  const taker = takerOf(txn, ticket);
  const { draft, select } = taker;
  const take = takeIn(select);
  for (const at of ticket.needs.keys()) removeRow(txn, rowKey("claims", ticket, at));
  endTicket(txn, ticket);
  const { as = select.id, evict, isRevocable } = take;
  const marks = { seq: select.seq, ...evict && { evict }, ...isRevocable && { isRevocable } };
  for (const need of ticket.needs) addPlace(txn, draft, { as, ...shareOf(need), phase: "granted", ...marks });
  beginOffer(txn, draft, ticket, "open");
  if (take.earlier) adaptToEarlier(txn, draft, { ...take, as });
  resolveTake(txn, taker, Math.floor(txn.nowMs));
  const lost = releaseOf(draft);
  if (lost) release(txn, lost);
}
function takerOf(txn, { state, seq }) {
  const draft = openState(txn, state);
  const select = draft?.now.selects.find((one) => one.seq === seq);
  invariant(draft && select && !select.result, `a ticket outlived its select in ${state}`);
  return { draft, select };
}
function takeIn({ cases }) {
  return cases.find((one) => one.op === "take");
}

// cdf7afe6:select/limits/admit.ts
var movesMax = 200;
var keysMax = 100;
function* admit(txn) {
  const { releases, rests, changed, woken, arrivals, due, lateSpends } = txn.limits;
  for (const rest of rests) applyRest(txn, rest);
  for (const one of releases) {
    release(txn, one);
    if (txn.endsStep()) yield;
  }
  for (const pool of woken) changePool(txn, pool);
  for (const { limit, after } of changed) {
    listLimit(txn, limit);
    reconsider(txn, limit, after);
  }
  for (const one of lateSpends) spendLater(txn, one);
  const takers = arrivals.sort((a, b) => (b.draft.now.priority ?? 0) - (a.draft.now.priority ?? 0)).values();
  for (let moves = 0; ; ) {
    if (txn.endsStep()) yield;
    if (withdrawNext(txn)) continue;
    if (moves < movesMax && due.size > 0) {
      moves += serveNextPool(txn);
      continue;
    }
    if (checkNext(txn)) continue;
    if (admitNext(txn, takers)) continue;
    if (!dropNextOffer(txn)) return;
  }
}
function withdrawNext(txn) {
  const seq = txn.limits.withdrawn.pop();
  if (seq === void 0) return false;
  withdrawTicket(txn, seq);
  return true;
}
function serveNextPool(txn) {
  const { due } = txn.limits;
  const pool = due.values().next().value;
  invariant(pool, "a pool is due");
  if (serve(txn, pool)) return 1;
  due.delete(pool);
  return 0;
}
function checkNext(txn) {
  const seq = txn.limits.unchecked.pop();
  if (seq === void 0) return false;
  const waiting = txn.get(keys.ticket(seq));
  if (waiting) sendToWorker(txn, waiting);
  return true;
}
function admitNext(txn, takers) {
  const taker = takers.next().value;
  if (taker === void 0) return false;
  arrive(txn, taker);
  return true;
}
function dropNextOffer(txn) {
  const draft = txn.limits.ended.keys().next().value;
  if (draft === void 0) return false;
  dropEnded(txn, draft);
  return true;
}
function applyRest(txn, rest) {
  if (rest.forMs !== null) {
    const pool = changePool(txn, poolId(rest));
    pool.restsUntilMs = Math.max(pool.restsUntilMs, txn.nowMs + rest.forMs);
    if (txn.has("endedRests")) pool.restSeq = txn.nextSeq();
    return;
  }
  const limit = rest.key === void 0 ? openState(txn, rest.limit) : void 0;
  if (limit?.now.limit) {
    limit.now.restsEndedSeq = txn.nextSeq();
    limit.quiet = true;
    txn.limits.changed.push({ limit: limit.id });
  }
  changePool(txn, poolId(rest)).restsUntilMs = 0;
}
function sealPools(txn) {
  for (const { id, changed } of [...txn.limits.pools.values()])
    for (const other of changed ? poolsOfStalled(txn, id) : []) openPool(txn, other).changed = true;
  for (const pool of txn.limits.pools.values()) {
    if (!pool.changed) continue;
    const first = nextInTurn(txn, pool.id);
    const contest = first && !isStopped(pool, txn.nowMs) ? contestAt(txn, pool.id) : void 0;
    const yieldsAtMs = Math.max(txn.nowMs, contest?.dueMs ?? Infinity);
    sealPool(txn, pool, first && currentNeed(ticketOf(txn, first)), yieldsAtMs);
  }
}
function reconsider(txn, limit, after) {
  for (let count = 0, pool = nextQueue(txn, limit, after); pool !== void 0; pool = nextQueue(txn, limit, pool)) {
    changePool(txn, pool);
    count += 1;
    if (count < keysMax) continue;
    arm(txn, txn.nowMs, { kind: "limit", limit, after: pool });
    return;
  }
}
function serve(txn, pool) {
  if (pool.waiting === 0 || isStopped(pool, txn.nowMs)) return false;
  if (pool.replacing > 0 && pool.members > (boundOf(pool).count ?? Infinity)) {
    replaceOldest(txn, pool.id);
    return true;
  }
  const first = nextInTurn(txn, pool.id);
  if (first === void 0) return false;
  const ticket = ticketOf(txn, first);
  if (opensAt(pool, currentNeed(ticket), txn.nowMs) > txn.nowMs)
    return displace(txn, pool.id, first) || takeOffer(txn, pool.id, first);
  const lost = ticket.needs.slice(0, ticket.ranks.length - 1).find((need) => isVoid(txn, need));
  if (lost) return displace(txn, poolId(lost));
  pass(txn, ticket);
  return true;
}
function isVoid(txn, claim) {
  const pool = openPool(txn, poolId(claim));
  return isStopped(pool, txn.nowMs) || isExceeded(pool, claim, txn.nowMs);
}
function displace(txn, pool, first) {
  const worst = lastRow(txn, "claims", pool);
  if (worst === void 0 || first && worst.position < first.position) return false;
  const ticket = ticketOf(txn, worst);
  const at = ticket.needs.findIndex((need) => poolId(need) === pool);
  stepBack(txn, ticket, at);
  return true;
}
function takeOffer(txn, pool, first) {
  const worse = offerBehind(txn, pool, first);
  if (worse) {
    yieldOffer(txn, worse);
    return true;
  }
  const contest = contestAt(txn, pool);
  if (contest === void 0 || contest.dueMs > txn.nowMs) return false;
  const { yields, checkedAtMs = -Infinity } = contest.rival;
  if (yields === void 0 || txn.nowMs < checkedAtMs + patienceMs.min) makeWay(txn, contest);
  else sendToWorker(txn, contest.rival);
  return true;
}
function replaceOldest(txn, pool) {
  const oldest = firstRow(txn, "members", pool);
  invariant(oldest, "a pool has the members that it counts");
  const ticket = txn.get(keys.ticket(oldest.seq));
  if (ticket) return resolveTake(txn, takerOf(txn, ticket), "replaced");
  const draft = openState(txn, txn.get(listKey("members", pool) + oldest.position) ?? "");
  const place = draft?.now.places?.find(({ seq }) => seq === oldest.seq);
  invariant(draft && place?.evict, "a member without a ticket has a place");
  removeMember(txn, pool, memberOf(draft.now, place));
  closeIfOpen(txn, draft, place.evict);
}

// cdf7afe6:select/leases/pending.ts
var Treap = class {
  #root;
  #size = 0;
  #random = 2654435769;
  get size() {
    return this.#size;
  }
  add(id, seq, priority = 0) {
    const own = { id, seq, priority };
    const node = { own, weight: this.#draw(), left: void 0, right: void 0, next: own };
    const [left, right] = split(this.#root, id);
    this.#root = merge(merge(left, node), right);
    this.#size += 1;
  }
  /** All IDs, in the order of delivery. */
  ids() {
    const found = [];
    const open = this.#root ? [this.#root] : [];
    for (let node = open.pop(); node; node = open.pop()) {
      found.push(node.own);
      if (node.left) open.push(node.left);
      if (node.right) open.push(node.right);
    }
    return found.sort(compare).map(({ id }) => id);
  }
  /** @returns whether the ID was in the treap */
  remove(id) {
    const removed = { found: false };
    this.#root = without(this.#root, id, removed);
    if (removed.found) this.#size -= 1;
    return removed.found;
  }
  next(prefix) {
    let node = this.#root;
    while (node && !node.own.id.startsWith(prefix)) node = node.own.id < prefix ? node.right : node.left;
    if (!node) return void 0;
    if (prefix === "") return node.next.id;
    let next = node.own;
    for (let one = node.left; one; ) {
      const hit = one.own.id.startsWith(prefix);
      if (hit) next = earlier(earlier(next, one.own), one.right?.next);
      one = hit ? one.left : one.right;
    }
    for (let one = node.right; one; ) {
      const hit = one.own.id.startsWith(prefix);
      if (hit) next = earlier(earlier(next, one.own), one.left?.next);
      one = hit ? one.right : one.left;
    }
    return next.id;
  }
  /** The first ID that sorts behind `id`. */
  after(id) {
    let found;
    for (let node = this.#root; node; node = node.own.id > id ? node.left : node.right)
      if (node.own.id > id) found = node.own.id;
    return found;
  }
  /** The last ID that sorts before `id`. */
  before(id) {
    let found;
    for (let node = this.#root; node; node = node.own.id < id ? node.right : node.left)
      if (node.own.id < id) found = node.own.id;
    return found;
  }
  /** xorshift32 */
  #draw() {
    let x = this.#random;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    return this.#random = x;
  }
};
function compare(a, b) {
  return b.priority - a.priority || a.seq - b.seq;
}
function earlier(one, other) {
  return other !== void 0 && compare(other, one) < 0 ? other : one;
}
function renew(node) {
  node.next = earlier(earlier(node.own, node.left?.next), node.right?.next);
  return node;
}
function split(node, id) {
  if (!node) return [void 0, void 0];
  if (node.own.id < id) {
    const [left2, right2] = split(node.right, id);
    node.right = left2;
    return [renew(node), right2];
  }
  const [left, right] = split(node.left, id);
  node.left = right;
  return [left, renew(node)];
}
function merge(left, right) {
  if (!left || !right) return left ?? right;
  if (left.weight > right.weight) {
    left.right = merge(left.right, right);
    return renew(left);
  }
  right.left = merge(left, right.left);
  return renew(right);
}
function without(node, id, removed) {
  if (!node) return void 0;
  if (node.own.id === id) {
    removed.found = true;
    return merge(node.left, node.right);
  }
  if (id < node.own.id) node.left = without(node.left, id, removed);
  else node.right = without(node.right, id, removed);
  return renew(node);
}
var PendingStates = class {
  #polled = new Treap();
  #called = new Treap();
  get size() {
    return this.#polled.size + this.#called.size;
  }
  /** The pending states with a callback, in the order of delivery. */
  get called() {
    return this.#called.ids();
  }
  add(taker, id, seq, priority = 0) {
    this.#queue(taker).add(id, seq, priority);
  }
  remove(id) {
    if (!this.#polled.remove(id)) this.#called.remove(id);
  }
  /** Removes and returns the next state whose ID starts with `prefix`. */
  take(taker, prefix) {
    const queue = this.#queue(taker);
    const id = queue.next(prefix);
    if (id !== void 0) queue.remove(id);
    return id;
  }
  #queue(taker) {
    return taker === "poll" ? this.#polled : this.#called;
  }
};

// cdf7afe6:select/leases/poll.ts
var pollBytesMax = 4 * 1024 * 1024;
function pollStates(txn, command) {
  withdrawRef(txn, command.ref);
  const max = command.max >= 1 ? command.max : 1;
  if (command.for === "caller") return park2(txn, command, max);
  return command.for === "poll" ? pollForClient(txn, command, max) : pollForDispatcher(txn, command, max);
}
function pollForClient(txn, command, max) {
  const drafts = takeOldest(txn, command, max);
  for (const draft of drafts) takeLease(txn, draft, command.leaseMs, txn.worker);
  if (drafts.length > 0 || !command.park) {
    return accept(() => ({ kind: "handOuts", handOuts: drafts.map((draft) => deliveryOf(txn, draft)) }));
  }
  return park2(txn, command, max);
}
function park2(txn, command, max) {
  parkDemand(txn, demandOf(command, txn.nextSeq(), max));
  return accept(() => ({ kind: "parked" }));
}
function claimStates(txn, { ids, leaseMs }) {
  const drafts = [];
  for (let at = 0, bytes2 = 0; at < ids.length && bytes2 < pollBytesMax; at++) {
    const draft = openPending(txn, ids[at] ?? "");
    if (!draft) continue;
    takeLease(txn, draft, leaseMs, txn.worker);
    drafts.push(draft);
    bytes2 += dataOf(txn, draft.now)?.length ?? 0;
  }
  return accept(() => ({ kind: "handOuts", handOuts: drafts.map((draft) => deliveryOf(txn, draft)) }));
}
function holdStates(txn, { ids, error }) {
  for (const id of ids) {
    const draft = openPending(txn, id);
    if (!draft || draft.now.lastError === error) continue;
    noteFailure(txn, draft, error);
    touch(draft, "state.changed");
  }
  return done;
}
function openPending(txn, id) {
  const draft = openState(txn, id);
  return draft?.now.callback && !draft.now.lock && draft.now.pendingSeq !== void 0 ? draft : void 0;
}
function pollForDispatcher(txn, command, max) {
  const drafts = takeOldest(txn, command, max);
  const slots = command.park ? max : drafts.length;
  if (slots === 0) return done;
  const demand = demandOf(command, txn.nextSeq(), slots);
  parkDemand(txn, demand);
  for (const draft of drafts) grant(txn, demand.seq, draft);
  return drafts.length === slots ? done : accept(() => ({ kind: "parked" }));
}
function takeOldest(txn, command, max) {
  const isPoll = command.for === "poll";
  const drafts = [];
  for (let bytes2 = 0; drafts.length < max && (!txn.has("pollBytes") || bytes2 < pollBytesMax); ) {
    const id = isPoll ? txn.pending.take("poll", command.prefix) : txn.pending.take("callback", "");
    const draft = id === void 0 ? void 0 : openState(txn, id);
    if (!draft) break;
    drafts.push(draft);
    bytes2 += dataOf(txn, draft.now)?.length ?? 0;
  }
  return drafts;
}
function demandOf(command, seq, slots) {
  const match = command.for === "poll" ? command.prefix : "";
  return { seq, kind: command.for, match, slots, leaseMs: command.leaseMs, holders: [command.ref] };
}

// cdf7afe6:select/states/start.ts
function startState(txn, command, found) {
  const { send } = command;
  const started = found === void 0 ? create(txn, command) : useId(txn, command, found);
  if (started.ok && send) txn.parts.push(() => deliver(txn, started.draft, send));
  return started;
}
function useId(txn, command, found) {
  const { status, version } = found.now;
  if (isEnded(status) && command.ifEnded === "replace") return replace(txn, command, found);
  if (command.send === void 0) return lockRefusal(found.now, "exists", "the state exists");
  if (isEnded(status)) return refuse("ended", `the state is ${status}`, { Version: version });
  const notice = command.atEnd?.[0]?.chan;
  if (notice !== void 0 && openChan(txn, notice).closed)
    return refuse("ended", `channel ${notice} is closed`, { Version: version });
  return { ok: true, draft: found, reports: void 0, created: false };
}
function create(txn, command) {
  const malformed = checkNew(command.selects, txn.settings.selectsMax);
  if (malformed) return malformed;
  const [unknown] = command.cancel ?? [];
  if (unknown !== void 0) return refuse("bad_request", `select ${unknown} is cancelled but unknown`);
  if (command.hold) return refuse("bad_request", "a state that is created has no lock to hold");
  const journal = txn.has("journal") ? command.journal : void 0;
  const refusal = journal && checkJournal(0, journal);
  if (refusal) return refusal;
  const draft = createState(txn, command);
  if (txn.has("packedStates")) draft.now.startId = command.requestId;
  if (txn.has("failed") && command.failed === true) draft.now.failed = true;
  if (journal) writeJournal(txn, draft, journal);
  const reports = applyExtras(txn, draft, { extras: command, selects: command.selects });
  return { ok: true, draft, reports, created: true };
}
function replace(txn, command, old) {
  const debt = checkDebt(txn, old);
  if (debt) return debt;
  if (txn.has("references")) releaseReceivers(txn, openChan(txn, resultChannel(old.id)));
  removeState(txn, old);
  sealState(txn, old);
  const started = create(txn, command);
  if (!started.ok) return started;
  started.draft.isForced = true;
  started.draft.now.inherits = inheritanceOf(old, command.inherit);
  return started;
}
function inheritanceOf({ now }, prefix) {
  if (prefix === void 0 || now.status !== "failed" || now.life === void 0) return void 0;
  return now.inherits?.prefix === prefix ? now.inherits : { prefix, sinceLife: now.life };
}
function deliver(txn, { id }, { chan, data, buffer }) {
  const { closed, explicit } = openChan(txn, chan);
  if (closed) return refuse("closed", `channel ${chan} is closed`, { Chan: chan });
  const refusal = explicit ? void 0 : applyMake(txn, { chan, buffer, keepWaiters: true, owner: id });
  if (refusal || sendAtOnce(txn, chan, data)) return refusal;
  return refuse("too_many", `channel ${chan} has no room for a value`, { Chan: chan });
}

// cdf7afe6:select/states/put.ts
function putState(txn, command) {
  const draft = openState(txn, command.id);
  if (command.lock === void 0) {
    const started = checkConditions(draft, command) ?? startState(txn, command, draft);
    return started.ok ? finish(txn, started.draft, { command, ...started }) : started;
  }
  if (!draft) return missing(command);
  return repeat(txn, draft, command) ?? commit(txn, draft, command);
}
function patchState(txn, command) {
  const draft = openState(txn, command.id);
  if (!draft) return missing(command);
  if (txn.has("callbackCorrection") && isCorrection(draft, command)) return correct(txn, draft, command);
  if (isConditionalClose(command)) return closeIf(txn, draft, command);
  return repeat(txn, draft, command) ?? commit(txn, draft, command);
}
function isCorrection({ now }, command) {
  if (command.callback === void 0 || !now.paused || now.lock) return false;
  return Object.keys(command).every((field) => correctionFields.has(field));
}
var correctionFields = /* @__PURE__ */ new Set(["kind", "id", "digest", "callback", "ifVersion", "requestId", "wait"]);
function correct(txn, draft, command) {
  const mismatch = checkVersion(draft.now.version, command.ifVersion);
  if (mismatch) return mismatch;
  draft.now.callback = command.callback ?? void 0;
  touch(draft, "state.changed");
  note(txn, draft, "changed");
  return finish(txn, draft, { command, reports: void 0, created: false });
}
function isConditionalClose(command) {
  return command.if !== void 0 && Object.keys(command).every((field) => closeFields.has(field));
}
var closeFields = /* @__PURE__ */ new Set(["kind", "id", "digest", "if", "close", "ifVersion", "requestId"]);
function closeIf(txn, draft, command) {
  const mismatch = checkConditions(draft, command);
  if (mismatch) return mismatch;
  for (const one of command.close ?? []) txn.parts.push(() => applyClose(txn, one));
  return finish(txn, draft, { command, reports: void 0, created: false });
}
function commit(txn, draft, command) {
  const journal = txn.has("journal") ? command.journal : void 0;
  const isForced = command.kind === "patch" && command.force === true;
  const isAmended = command.kind === "patch" && command.amend === true;
  const refusal = checkConditions(draft, command) ?? (isForced || isAmended ? void 0 : checkLock(txn, draft, command.lock)) ?? (journal && checkJournal(draft.now.journal?.length ?? 0, journal));
  if (refusal) return refusal;
  const plan = planOf(txn, draft, command);
  if (!plan.ok) return plan;
  const { selectsMax } = txn.settings;
  if (plan.added.length > 0 && plan.kept.length + plan.added.length > selectsMax) return tooMany(selectsMax);
  const unstored = store(txn, draft, command);
  if (unstored) return unstored;
  if (journal) writeJournal(txn, draft, journal);
  draft.now.selects = [...plan.kept];
  withdrawSelects(txn, plan.cancelled);
  if (isAmended) amend(txn, draft, command);
  else {
    endTurn(txn, draft, command.hold ?? false);
    if (isForced) takeOver(txn, draft);
    else confirmPlaces(txn, draft);
    if (!command.hold) noteEnd(txn, draft, command);
  }
  const reports = applyExtras(txn, draft, { extras: command, selects: plan.added });
  return finish(txn, draft, { command, reports, created: false });
}
function checkConditions(draft, command) {
  return checkVersion(draft?.now.version ?? 0, command.ifVersion) ?? checkCondition(draft?.now, command.if);
}
function planOf(txn, { now }, command) {
  const current = {
    selects: now.selects,
    delivered: now.lock?.delivered ?? [],
    hold: command.hold ?? false,
    cancel: [...command.cancel ?? [], ...command.replace ?? []],
    replace: command.replace ?? [],
    nowMs: txn.nowMs
  };
  if (command.kind === "put") return planPut(command.selects, current);
  if (command.amend) return planPatch(command.add ?? [], { ...current, delivered: [] });
  return command.force ? planForced(command.add ?? [], current) : planPatch(command.add ?? [], current);
}
function takeOver(txn, draft) {
  if (draft.now.paused) resume(txn, draft);
  draft.isForced = true;
  wake(txn, draft);
}
function amend(txn, draft, { data, journal, callback, priority }) {
  touch(draft, "state.changed");
  if (draft.now.paused) resume(txn, draft);
  else note(txn, draft, "changed");
  if ([data, journal, callback, priority].every((field) => field === void 0)) return;
  if (draft.now.lock) confirmPlaces(txn, draft);
  abandonLease(txn, draft);
  clearDelay(txn, draft);
  takeOver(txn, draft);
}
function store(txn, draft, command) {
  const { now } = draft;
  const whole = command.kind === "put";
  if (!whole && command.nest !== void 0 && command.data) {
    const refusal = nestData(txn, draft, command.data, command.nest);
    if (refusal) return refusal;
  } else if (whole || command.data !== void 0) writeData(txn, draft, command.data ?? void 0);
  if (whole || command.vars !== void 0) now.vars = command.vars ?? void 0;
  if (whole || command.callback !== void 0) now.callback = command.callback ?? void 0;
  writeTraits(txn, draft, command);
  return void 0;
}
function endTurn(txn, draft, hold) {
  const { now } = draft;
  touch(draft, hold ? "state.changed" : "state.put_back");
  note(txn, draft, hold ? "changed" : "put_back");
  if (hold && now.lock) return renewLease(txn, draft);
  dropLease(txn, draft);
  clearDelay(txn, draft);
  now.attempt = 0;
  now.lastDetails = void 0;
  now.lastError = void 0;
  now.lastErrorAtMs = void 0;
  now.failingSinceMs = void 0;
}
function noteEnd(txn, { now }, { failed }) {
  now.failed = txn.has("failed") && failed === true ? true : void 0;
}
function finish(txn, draft, { command, reports, created }) {
  startWait(txn, draft, command);
  return accept(() => {
    const { now } = draft;
    const put = {
      kind: "put",
      created,
      id: draft.id,
      status: now.status,
      version: now.version,
      createdAtMs: now.createdAtMs,
      updatedAtMs: now.updatedAtMs
    };
    if (command.hold && now.lock) {
      put.lease = { token: now.lock.token, untilMs: now.lock.untilMs, attempt: now.attempt };
    }
    if (now.life !== void 0 && txn.has("atomicChanges")) put.life = now.life;
    if (now.journal) put.journalLength = now.journal.length;
    if (reports) put.spawned = reports();
    if (command.lock !== void 0) now.lastPut = { lock: command.lock, digest: digestOf(command), answer: put };
    return waited(txn, put);
  });
}
function repeat(txn, draft, command) {
  const { lastPut } = draft.now;
  if (lastPut === void 0 || lastPut.lock !== command.lock || lastPut.digest !== digestOf(command)) return void 0;
  if (checkLock(txn, draft, command.lock) === void 0) {
    renewLease(txn, draft);
    draft.quiet = true;
  }
  startWait(txn, draft, command);
  return { ok: true, respond: () => waited(txn, lastPut.answer), repeated: true };
}
function digestOf({ kind, digest }) {
  return `${kind} ${digest}`;
}
function startWait(txn, draft, command) {
  const again = command.kind === "put" && txn.has("claims") ? command.again : void 0;
  const wait = draft.now.callback ? again : command.wait;
  if (wait) txn.ownWait = { draft, wait, delivered: false };
}
function waited(txn, put) {
  if (!txn.ownWait) return put;
  if (!txn.ownWait.delivered) return { kind: "parked", put };
  return { kind: "handOuts", handOuts: [deliveryOf(txn, txn.ownWait.draft)], put };
}

// cdf7afe6:select/machine.ts
var Machine = class {
  #view;
  #pending = new PendingStates();
  #demands = new Demands();
  #rows = new Treap();
  /** If `view` has records already, call {@link load} next. */
  constructor(view) {
    this.#view = view;
  }
  /** The number of parked demands, not counting plain requests. */
  get demandCount() {
    return this.#demands.size;
  }
  get pendingCount() {
    return this.#pending.size;
  }
  /** Nodes that make callbacks and claim states for them. */
  get callers() {
    return this.#demands.callers;
  }
  /** Pending states with a callback, the oldest first. */
  get pendingCallbacks() {
    return this.#pending.called;
  }
  /** Rebuilds the indexes in memory from the `p` and `q` records and from the keys of the `l` records, in the order of their keys. */
  load(pending, demands, rows) {
    this.#rows = new Treap();
    for (const key of rows) this.#rows.add(key, 0);
    this.#pending = new PendingStates();
    this.#demands = new Demands();
    for (const [seq, record] of pending) {
      const { id, taker, priority } = typeof record === "string" ? completePending(this.#view, record) : record;
      this.#pending.add(taker, id, seq, priority);
    }
    for (const demand of demands) this.#demands.add(demand);
  }
  /** @throws InvariantError if records contradict each other: the node must stop */
  apply(entry) {
    const steps = this.steps(entry);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    return step.value;
  }
  /**
   * Applies an entry like {@link apply}, but in several steps if it asks for much. Between the steps, readers see the
   * records as they were before the entry, and no other entry may be applied.
   */
  steps(entry) {
    const { index, nowMs, command: whole } = entry;
    if (whole.kind !== "group") return this.#transact(this.#view, entry);
    return applyGroup(this.#view, whole.commands, (view, command) => this.#transact(view, { index, nowMs, command }));
  }
  *#transact(view, entry) {
    const { command } = entry;
    const meta = view.get(keys.meta);
    if (command.kind === "configure") return this.#configure(view, meta, entry.nowMs, command);
    if (meta === void 0) return { outcome: refuse("no_leader", "cluster not configured"), effects: [] };
    const indexes = { pending: this.#pending, demands: this.#demands, rows: this.#rows };
    const txn = new Txn(view, { meta, entry, indexes, requestKey: requestKeyOf(command) });
    const outcome = yield* run(txn, command);
    if (outcome.ok) txn.commit();
    else view.put(keys.meta, { ...meta, nowMs: txn.nowMs });
    return { outcome, effects: outcome.ok ? txn.effects : [] };
  }
  /**
   * Stores the settings. The first `configure` starts the cluster and sets its seed. The cluster version never falls.
   */
  #configure(view, meta, nowMs, command) {
    const { seed, settings } = command;
    const counts = { waiting: 0, pending: 0, running: 0, done: 0, paused: 0 };
    const values = { sent: 0, received: 0, buffered: 0 };
    const begun = meta ?? { seq: 0, nowMs, seed, settings, counts, values };
    const version = Math.max(versionOf(begun), versionOf(command));
    const converting = has(version, "takes") && mayHaveGates(begun) && { isConverting: true };
    const agreed = has(version, "storedVersion") ? { ...settings, version, ...converting } : settings;
    view.put(keys.meta, { ...begun, nowMs: Math.max(begun.nowMs, nowMs), settings: agreed });
    return { outcome: { ok: true, answer: { kind: "done" } }, effects: [] };
  }
};
function* run(txn, command) {
  const join = (demand, ref) => joinDemand(txn, demand, ref);
  const recalled = recall(txn, { command, join });
  const handled = recalled ?? (txn.settings.isConverting && checkFrozen(txn, command)) ?? dispatch(txn, command);
  if (!handled.ok) return handled;
  for (const part of txn.parts) {
    const refusal = part();
    if (refusal) return refusal;
    if (txn.endsStep()) yield;
  }
  for (const draft of txn.states.values()) {
    closeAtEnd(txn, draft);
    const lost = releaseOf(draft);
    if (lost) txn.limits.releases.push(lost);
    reviewOffer(txn, draft);
    reviewPause(txn, draft);
    if (txn.endsStep()) yield;
  }
  if (txn.usesLimits) yield* admit(txn);
  for (const draft of txn.woken.sort(byPriority)) {
    settleWoken(txn, draft);
    if (txn.endsStep()) yield;
  }
  if (txn.ownWait) serveOwnWait(txn, txn.ownWait);
  for (const draft of txn.states.values()) {
    settleState(txn, draft);
    if (txn.endsStep()) yield;
  }
  const response = handled.respond();
  if (!recalled) remember(txn, response);
  for (const draft of txn.states.values()) {
    sealState(txn, draft);
    if (txn.endsStep()) yield;
  }
  for (const chan of txn.chans.values()) {
    sealChan(txn, chan);
    if (txn.endsStep()) yield;
  }
  if (txn.usesLimits) sealPools(txn);
  for (const [seq, drafts] of txn.grants) sealGrant(txn, seq, drafts);
  return handled.repeated ? { ok: true, answer: response, repeated: true } : { ok: true, answer: response };
}
function dispatch(txn, command) {
  switch (command.kind) {
    case "put":
      return putState(txn, txn.has("takes") ? withoutGates(command) : command);
    case "patch":
      return patchState(txn, txn.has("takes") ? withoutGates(command) : command);
    case "delete":
      return deleteState(txn, command);
    case "lock":
      return lockState(txn, command);
    case "unlock":
      return unlockState(txn, command);
    case "pause":
      return pauseState(txn, command);
    case "resume":
      return resumeState(txn, command);
    case "make":
      return makeChan(txn, command);
    case "close":
      return closeChan(txn, command);
    case "drop":
      return dropChan(txn, command.chan);
    case "select":
      return runAnonymous(txn, command);
    case "demand":
      return pollStates(txn, command);
    case "claim":
      return claimStates(txn, command);
    case "hold":
      return holdStates(txn, command);
    case "withdraw":
      return withdrawAll(txn, command.refs, command.waited);
    case "forget":
      return withdrawAll(txn, txn.demands.refsBefore(command.node, command.epoch));
    case "expire":
      return expireDeadlines(txn, command.keys);
    case "callbackFailed":
      return failCallback(txn, command);
    case "convert":
      return convert(txn, command);
    case "configure":
      return done;
    case "group":
      return refuse("bad_request", "a group cannot contain a group");
    default:
      return unreachable(command);
  }
}
function withdrawAll(txn, refs, waited2 = false) {
  for (const ref of refs) txn.parts.push(() => withdrawRef(txn, ref, waited2));
  return done;
}

// cdf7afe6:cluster/requests/scan.ts
var mebibyte = 1024 * 1024;
var scanBytesMax = 64 * mebibyte;
var readBytesMax = 16 * mebibyte;
var pageBytesMax = 4 * mebibyte;
var lastPoint = "\u{10FFFF}";
function successor(prefix) {
  const points = [...prefix];
  while (points.at(-1) === lastPoint) points.pop();
  const last = points.pop()?.codePointAt(0) ?? 0;
  return points.join("") + String.fromCodePoint(last === 55295 ? 57344 : last + 1);
}

// cdf7afe6:cluster/requests/earlier/conversion.ts
var pageMax = 100;
async function* conversionOf(store2) {
  const hasSenders = (id) => (store2.get(keys.chan(id))?.sendq.count ?? 0) > 0;
  for await (const space of namespacesIn(store2)) {
    const prefix = `${space}${limitType}/`;
    for await (const page of namesUnder(store2, keys.chan, prefix)) {
      const names = page.filter((id) => readQueueChannel(id) ?? gateAt(id, "priority"));
      while (names.some(hasSenders)) yield { kind: "convert", what: "queue", names: names.filter(hasSenders) };
    }
    for (const what of ["rule", "permit", "gate"]) {
      for await (const page of namesUnder(store2, keys.state, prefix)) {
        const names = page.filter((id) => roleOf(id) === what);
        if (names.length > 0) yield { kind: "convert", what, names };
      }
    }
  }
  yield { kind: "convert", what: "end", names: [] };
}
async function* namespacesIn(store2) {
  yield "";
  const root = keys.state("");
  for (let gte = root; ; ) {
    const page = await store2.range({ gte, lt: successor(root), limit: pageMax });
    const ids = page.map(([key]) => key.slice(root.length));
    yield* new Set(ids.map(namespaceOf).filter((space) => space !== ""));
    const last = ids[pageMax - 1];
    if (last === void 0) return;
    const head = /^[^:/]*[:/]/.exec(last)?.[0];
    gte = head === void 0 ? `${root}${last}\0` : successor(root + head);
  }
}
async function* namesUnder(store2, keyOf, prefix) {
  for (let gte = keyOf(prefix); ; ) {
    const page = await store2.range({ gte, lt: successor(keyOf(prefix)), limit: pageMax });
    yield page.map(([key]) => key.slice(keyOf("").length));
    if (page.length < pageMax) return;
    gte = `${page.at(-1)?.[0]}\0`;
  }
}
export {
  Machine,
  conversionOf
};
