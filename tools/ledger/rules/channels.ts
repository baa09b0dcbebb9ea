/**
 * A handover at a channel has exactly one sender and one receiver, whatever happens to their runs.
 */
import { cancelSelect } from "../../../protocol/frozen/names.ts";
import { channelNames, type Side } from "../case.ts";
import { before, beginning, repeats, type Facts, type Rule } from "../facts.ts";
import { lastOfEach, type Change, type EventOf, type Moment, type Run } from "../history.ts";
import { pathOfValue } from "../program/paths.ts";

export const channelRules = {
  "value-twice": valueTwice,
  "value-lost": valueLost,
  "loser-acted": loserActed,
  "stopped-met": stoppedMet,
  "never-met": neverMet,
  overtaken,
  "wrong-party": wrongParty,
} satisfies Record<string, Rule>;

/** A value has reached a booking, a client, or the list of a run. */
interface Arrival extends Moment {
  readonly value: string;
  /** The path of the booking, or of the run that lists the value. A client has none. */
  readonly path?: string;
  readonly run?: string;
}

/** After the death of a worker or a deployment, its runs have a worker again within this time. */
const takeoverMs = 60_000;
const commitKinds: readonly Change["Kind"][] = ["put_back", "changed", "done", "failed"];

/**
 * A value arrives once. A repair of its sender can send it again, and one of its receiver can announce a second booking.
 * A terminated run also lists a value whose booking it has begun, because nobody knows how far that has got.
 */
function* valueTwice(facts: Facts): Iterable<string> {
  const arrivals = arrivalsOf(facts);
  for (const [first, second] of repeats(arrivals, ({ value }) => value)) {
    const earlier = before(arrivals, second).filter(({ value }) => value === second.value);
    const sends = rewindsOf(facts, pathOfValue(second.value), second);
    const isAnnounced = (verb: Facts["verbs"][number]) => earlier.some((one) => announcesAgain(facts, verb, one));
    if (earlier.length > sends.length + before(facts.verbs, second).filter(isAnnounced).length)
      yield `${second.value} reaches ${first.path ?? "a client"} and ${second.path ?? "a client"}`;
  }
}

/** A dry run lists no step of a compensation. But it counts the values that the run gets again in `Signals`. */
function announcesAgain(facts: Facts, verb: Facts["verbs"][number], { path, run }: Arrival): boolean {
  if (verb.run.ID === run && verb.dryRun?.Signals) return true;
  return path !== undefined && facts.announcesNewKey(verb, path);
}

/**
 * Each value whose send has succeeded arrives. Otherwise an interruption has come between the receive and its booking, and the
 * timeline shows the value. That interruption has ended the run, or has stopped a part of it that had got the value.
 */
function* valueLost(facts: Facts): Iterable<string> {
  const arrivals = arrivalsOf(facts);
  for (const drained of facts.all("drained"))
    for (const sent of [...facts.stored("met"), ...facts.all("traded")].filter(({ op }) => op === "send")) {
      const { value } = sent;
      const receivers = facts.all("met").filter((met) => met.op === "recv" && met.value === value);
      const isShown = drained.holdings.some(
        ({ run, ...held }) =>
          held.value === value &&
          (run.Status === "cancelled" ||
            run.Status === "terminated" ||
            run.Error?.Code === "timeout" ||
            receivers.some((met) => met.run === run.ID)),
      );
      const isDropped = receivers.some(({ run }) => facts.isDropped("value", run, beginning, drained));
      if (!isShown && !isDropped && !arrivals.some((arrival) => arrival.value === value))
        yield `${value} is sent, but it is neither booked, nor in its channel, nor listed`;
    }
}

/** Nobody gets the value of a send that has lost or thrown, and an offer hands over once, unless a repair repeats it. */
function* loserActed(facts: Facts): Iterable<string> {
  const arrivals = arrivalsOf(facts);
  for (const { value, path = "a client" } of arrivals) {
    const hasEnded = facts.stored("withdrawn").some((offer) => offer.path === pathOfValue(value));
    const hasWon = facts.all("met").some((met) => met.op === "send" && met.value === value);
    if ((hasEnded && !hasWon) || facts.all("declined").some((send) => send.value === value))
      yield `${value} reaches ${path}, although its send has not succeeded`;
  }
  const sent = arrivals.map((arrival) => ({ ...arrival, path: pathOfValue(arrival.value) }));
  const booked = bookingsOf(facts).map((booking) => ({ ...booking, path: booking.path.replace("booking", "offer") }));
  const handovers = [...sent, ...booked].sort((one, other) => one.index - other.index);
  for (const [first, second] of repeats(handovers, ({ path }) => path))
    if (first.value !== second.value && rewindsOf(facts, first.path, second).length === 0)
      yield `${first.path} hands over both ${first.value} and ${second.value}`;
}

/** A run takes part in no handover while it is paused, or between its cancellation or timeout and its next commit. */
function* stoppedMet(facts: Facts): Iterable<string> {
  const paused = new Set<string>();
  const interrupted = new Set<string>();
  for (const change of facts.all("lines").flatMap(({ changes }) => changes)) {
    const { run, Kind, Select, Chan } = change;
    if (Kind === "paused") paused.add(run);
    else if (Kind === "resumed" || Kind === "done" || Kind === "failed") paused.delete(run);
    if (Select === cancelSelect) interrupted.add(run);
    else if (commitKinds.includes(Kind)) interrupted.delete(run);
    if (sideOf(change) && (paused.has(run) || interrupted.has(run)))
      yield `${run} has ${Kind} at ${Chan} while it was ${paused.has(run) ? "paused" : "interrupted"}`;
  }
}

/** Two offers that both end with their timers have not waited for each other while their runs and workers were well. */
function* neverMet(facts: Facts): Iterable<string> {
  for (const lines of facts.all("lines").filter((one) => isCalm(facts, one))) {
    const waits = lateOffersAt(facts, lines).flatMap(({ run, path, sides }) =>
      sides.map((side) => ({ ...side, run, path })),
    );
    for (const { chan, run, path } of waits.filter(({ op }) => op === "send")) {
      const receiver = waits.find((one) => one.op === "recv" && one.chan === chan && one.run !== run);
      if (receiver) yield `${path} and ${receiver.path} wait for each other at ${chan} until their timers`;
    }
  }
}

/** The offers that are open at this moment in the code that is deployed, and that their timers will end. */
function lateOffersAt(facts: Facts, lines: EventOf<"lines">): EventOf<"withdrawn">[] {
  const version = Math.min(...workersAt(facts, lines).map((worker) => worker.version));
  const ends = lastOfEach(facts.stored("withdrawn").reverse(), ({ run, path }) => `${run} ${path}`);
  return ends.filter((end) => {
    const isOwn = ({ run, path }: EventOf<"offered" | "met">) => run === end.run && path === end.path;
    const status = lines.runs.find(({ ID }) => ID === end.run)?.Status;
    const isOpen = end.index > lines.index && before(facts.stored("offered"), lines).some(isOwn);
    const isWell = (status === "waiting" || status === "running") && rewindsOf(facts, end.path, end).length === 0;
    // A branch that continues after its handover can still lose to the timer.
    return end.isLate && isOpen && isWell && end.worker.version <= version && !facts.all("met").some(isOwn);
  });
}

function isCalm(facts: Facts, moment: Moment): boolean {
  const deployments = facts.all("hired").filter(({ worker }) => worker.version > 1);
  const upsets = before([...facts.all("died"), ...deployments], moment);
  return workersAt(facts, moment).length > 0 && upsets.every(({ atMs }) => atMs + takeoverMs < moment.atMs);
}

function workersAt(facts: Facts, moment: Moment) {
  const dead = before(facts.all("died"), moment).map(({ worker }) => worker);
  return before(facts.all("hired"), moment).flatMap(({ worker }) => (dead.includes(worker) ? [] : worker));
}

function* overtaken(facts: Facts): Iterable<string> {
  yield* overtakenRuns(facts);
  yield* overtakenValues(facts);
}

/** While a run stands in a line, no run is served there that has a lower priority, or the same one and has waited less. */
function* overtakenRuns(facts: Facts): Iterable<string> {
  for (const [{ waiters }, lines] of repeats(facts.all("lines"), () => "all")) {
    const priorityOf = (id: string) => lines.runs.find(({ ID }) => ID === id)?.Priority ?? 0;
    for (const served of lines.changes)
      for (const waiter of waiters.filter((one) => one.run !== served.run && isSameSide(one, sideOf(served)))) {
        if (lines.changes.some(({ run, Index }) => run === waiter.run && Index <= served.Index)) continue;
        const lead = priorityOf(waiter.run) - priorityOf(served.run);
        const hasWaitedLonger = latestPlaceMs(facts, waiter, lines) < earliestPlaceMs(facts, served, waiter);
        if (lead > 0 || (lead === 0 && hasWaitedLonger))
          yield `${served.run} is served at ${waiter.chan} before ${waiter.run}`;
      }
  }
}

/** The waiter has stood in its line since its last offer there, at the latest. After a repair, nobody knows since when. */
function latestPlaceMs(facts: Facts, waiter: Side & { readonly run: string }, lines: EventOf<"lines">): number {
  const offers = offersAt(before(facts.stored("offered"), lines), waiter.run, waiter);
  // A worker that has died in the moment of an offer may have stored it, or may have left it to the next one.
  const begun = offersAt(before(facts.all("offered"), lines), waiter.run, waiter);
  if (begun.some(({ path }) => !offers.some((offer) => offer.path === path))) return Infinity;
  const firsts = lastOfEach(offers.reverse(), ({ path }) => path);
  const isRepaired = firsts.some(({ path }) => facts.verbsAt(path, beginning, lines).some(({ dryRun }) => dryRun));
  return firsts.length === 0 || isRepaired ? Infinity : Math.max(...firsts.map(({ atMs }) => atMs));
}

/** An offer can inherit its place from each earlier one that was not served in this line. */
function earliestPlaceMs(facts: Facts, served: Change, side: Side): number {
  const wins = facts.stored("met").filter((met) => met.atMs < served.At && isSameSide(met, side));
  const offers = offersAt(facts.all("offered"), served.run, side);
  const unserved = offers.filter(({ path }) => !wins.some((met) => met.path === path));
  return unserved[0]?.atMs ?? -Infinity;
}

function offersAt(offers: readonly EventOf<"offered">[], run: string, side: Side): EventOf<"offered">[] {
  return offers.filter((offer) => offer.run === run && offer.sides.some((one) => isSameSide(one, side)));
}

/** A client gets no value whose send had succeeded before that of an earlier arrival began, unless a value has returned. */
function* overtakenValues(facts: Facts): Iterable<string> {
  const changes = facts.all("lines").flatMap((lines) => lines.changes);
  const sends = [...facts.stored("met"), ...facts.all("traded")].filter(({ op }) => op === "send");
  for (const late of facts.all("traded").filter(({ op }) => op === "recv")) {
    const sent = sends.find(({ value }) => value === late.value);
    const hasReturn = changes.some(({ Kind, Chan }) => Kind === "returned" && Chan === late.chan);
    if (sent === undefined || hasReturn || rewindsOf(facts, pathOfValue(late.value), late).length > 0) continue;
    for (const { value, atMs } of arrivalsOf(facts).filter(({ value }) => value.endsWith(`:${late.chan}`))) {
      const begin =
        facts.all("posted").find((one) => one.value === value) ??
        facts.all("offered").find(({ path }) => path === pathOfValue(value));
      if (begin && sent.atMs < begin.atMs && atMs < late.atMs) yield `${value} arrives before ${late.value}`;
    }
  }
}

function* wrongParty(facts: Facts): Iterable<string> {
  yield* wrongSenders(facts);
  yield* wrongReceipts(facts);
}

/** A receive names the run whose offer has this value. */
function* wrongSenders(facts: Facts): Iterable<string> {
  for (const { op, value, party, path } of facts.all("met")) {
    const senders = facts.all("offered").flatMap((offer) => (offer.path === pathOfValue(value) ? offer.run : []));
    if (op === "recv" && !(senders.length > 0 ? senders : ["client"]).includes(party ?? ""))
      yield `${path} is told that ${party} has sent ${value}`;
  }
}

/**
 * A receipt names the only party that has got the value. It says `unread` only of a value that is listed, unless a repair of its
 * receiver has taken that up again. It is not late if a client has got the value in time, or a run that has ended by then.
 */
function* wrongReceipts(facts: Facts): Iterable<string> {
  const holdings = facts.all("drained").flatMap((drained) => drained.holdings);
  const runs = facts.all("lines").at(-1)?.runs ?? [];
  for (const receipt of facts.stored("receipt")) {
    const { value, party, path, dueMs } = receipt;
    // A repair can send the same value again, to another receiver.
    if (rewindsOf(facts, path, { index: Infinity, atMs: Infinity }).length > 0) continue;
    const arrivals = arrivalsOf(facts).filter((arrival) => arrival.value === value);
    const receivers = facts.all("met").filter((met) => met.op === "recv" && met.value === value);
    const isRepaired = receivers.some((met) => rewindsOf(facts, met.path, met).length > 0);
    const endOf = ({ path, run, atMs }: Arrival) => (path ? runs.find(({ ID }) => ID === run)?.EndedAt : atMs);
    if (party === undefined) {
      if (arrivals.some((arrival) => (endOf(arrival) ?? Infinity) < dueMs)) yield `the receipt of ${value} never comes`;
    } else if (party === "unread") {
      if (!isRepaired && !holdings.some((held) => held.value === value && held.isListed))
        yield `the receipt of ${value} says unread, but no run lists it`;
    } else {
      const parties = [...arrivals, ...receivers].map(({ run = "client" }) => run);
      if (parties.length === 0 || parties.some((one) => one !== party))
        yield `the receipt of ${value} names ${party}, but it has reached ${parties.join(", ") || "nobody"}`;
    }
  }
}

function arrivalsOf(facts: Facts): Arrival[] {
  const bookings = bookingsOf(facts);
  const isBookedBy = ({ ID }: Run, value: string) => bookings.some((one) => one.run === ID && one.value === value);
  const listed = facts
    .all("drained")
    .flatMap(({ holdings, index, atMs }) =>
      holdings
        .filter(({ run, value, isListed }) => isListed && !isBookedBy(run, value))
        .map(({ run, value }) => ({ value, path: run.path, run: run.ID, index, atMs })),
    );
  const received = facts.all("traded").filter(({ op }) => op === "recv");
  return [...bookings, ...received, ...listed].sort((one, other) => one.index - other.index);
}

/** The bank counts the calls with one key as one booking, if they have the same value. */
function bookingsOf(facts: Facts): Required<Arrival>[] {
  const calls = facts.all("call").flatMap((call) => (call.books === undefined ? [] : { ...call, value: call.books }));
  return lastOfEach(calls.reverse(), ({ key, value }) => `${key} ${value}`).sort(
    (one, other) => one.index - other.index,
  );
}

/** The repairs that may have sent the run of this offer back to a point before it. */
function rewindsOf(facts: Facts, path: string, moment: Moment): Facts["verbs"] {
  const verbs = facts.verbsAt(path, beginning, moment);
  return verbs.filter(({ verb, options }) => verb === "retry" || verb === "reset" || options.force || options.accept);
}

function sideOf({ Kind, Chan }: Change): Side | undefined {
  const chan = channelNames.find((one) => one === Chan);
  if (chan === undefined || (Kind !== "sent" && Kind !== "received")) return undefined;
  return { op: Kind === "sent" ? "send" : "recv", chan };
}

function isSameSide(one: Side, other: Side | undefined): boolean {
  return one.op === other?.op && one.chan === other.chan;
}
