/**
 * The answer of `slct why` in sentences.
 */
import type { PartnerOut, PartyOut, WaitOut, WhyOut } from "../../../protocol/inspection.js";
import { inboxChannel, inboxPrefix, isInboxOf } from "../../../protocol/names.js";
import type { LimitWaitOut } from "../../../protocol/runs.js";
import { traceOfRun } from "../../../protocol/trace.js";
import { gateAt, isOfLimit } from "../../../protocol/waiting.js";
import { since } from "../describe.js";
import { problemText } from "../runs/run-text.js";
import { suggester } from "../suggestions.js";
import { ageText, countText, timeText, visible } from "../text.js";
import { adviceOf } from "./advice.js";
import type { Facts } from "./facts.js";

export const partyText = ({ Kind, ID }: PartyOut): string =>
  ID ?? (Kind === "request" ? "a plain request" : "(hidden)");
const until = (ms: number) => ageText(ms - Date.now());

export const incomplete = "There may be more: the search reached a limit, or names that the token may not read.";
const linksMax = 10;
const evidence = {
  process: "the channel is its own",
  holder: "it was given the channel",
  earlier: "it did so before",
  owner: "it owns the channel",
  name: "the channel has its name",
  similar: "it did so at similar channels",
};

type Line = string | false | 0 | undefined;

export function whyText(facts: Facts, suggest = suggester()): string {
  const { why, run, unread = [] } = facts;
  const { ID, Status, Waits } = why;
  const isRetryTimer = ({ Op, At }: WaitOut) => Op === "time" && At === run?.Problem?.NextAt;
  const isTold = ({ Routine, Chan }: WaitOut) => !Routine || Chan === inboxChannel(ID) || (Waits.length === 1 && !run);
  const others = run?.Limit || isOfLimit(ID) ? Waits.filter(({ Op }) => Op === "time") : Waits;
  const lines = [
    run?.EndedAt ? `${ID}: ${run.Status} ${since(run.EndedAt)} ago` : `${ID}: ${Status} for ${since(why.Since)}`,
    ...(run?.Problem ? problemLines(facts) : statusLines(facts)),
    ...limitLines(facts),
    ...others.filter((wait) => isTold(wait) && !isRetryTimer(wait)).flatMap((wait) => waitLines(wait, facts)),
    ...unread.map(
      ({ Chan, Values }) =>
        `Its inbox ${Chan.slice(inboxPrefix(ID).length)} has ${countText(Values, "unread message")}.`,
    ),
    ...graphLines(why),
    !why.Complete && incomplete,
    `Next: ${adviceOf(facts, suggest)}`,
  ];
  return lines.map((line) => (line ? `${visible(line)}\n` : "")).join("");
}

function problemLines({ run, others }: Facts): Line[] {
  const { count = 0, isComplete = true } = others ?? {};
  const many = `${isComplete ? "" : "At least "}${countText(count, "other run")}`;
  return [
    run?.Problem && problemText(run.Problem, Date.now()),
    ...(run ? traceOfRun(run) : []).map((line) => `  ${line}`),
    count > 0 && `${many} of ${run?.Type} ${count === 1 ? "is" : "are"} retrying.`,
  ];
}

function limitLines({ why, run, holder }: Facts): Line[] {
  if (isOfLimit(why.ID)) return ["It is a part of a limit, and waits as long as the limit is in use."];
  const holders = why.Waits.flatMap(({ Chan, Partners }) => (gateAt(Chan) === undefined ? [] : Partners));
  const names = holders.map((one) => `${partyText(one)}${one.Status ? ` (${one.Status})` : ""}`);
  return [
    run?.Limit?.Message,
    run?.Limit && names.length > 0 && `  ${holdersText(run.Limit, names.length)} ${names.join(", ")}`,
    holder?.Limit && `  ${holder.ID}: ${holder.Limit.Message}`,
  ];
}

const holdersText = ({ InUse }: LimitWaitOut, count: number) => (InUse === count ? "held by" : "its holders include");

function statusLines({ why, run }: Facts): Line[] {
  const { Status, Callback, Worker = Callback ?? "a worker", LeaseUntil, DelayedUntil } = why;
  // A run without any worker has a problem.
  const queued = run
    ? "It is in its queue until a worker is free."
    : "It has a result, but no worker is polling for it.";
  return [
    why.PausedReason && `It was paused: ${why.PausedReason}`,
    LeaseUntil && `It is with ${Worker}, attempt ${why.Attempt}. The lease ends in ${until(LeaseUntil)}.`,
    Status === "pending" && !Callback && !DelayedUntil && queued,
    Status !== "waiting" && Callback && `Its callback is ${Callback}.`,
    why.LastError && `Last error: ${why.LastError}`,
    DelayedUntil && `Attempt ${why.Attempt + 1} can begin in ${until(DelayedUntil)}.`,
    Status === "waiting" &&
      why.Waits.length === 0 &&
      !isOfLimit(why.ID) &&
      "Its selects have no cases, so nothing can wake it.",
  ];
}

function waitLines(wait: WaitOut, { why, queues, asked }: Facts): Line[] {
  const { Op, Chan, At = 0, Since, Place, Of, Buffer } = wait;
  if (Op === "time") return [`Waits for a timer: in ${until(At)}, at ${timeText(At)}`];
  const inbox = Chan && Op === "recv" && isInboxOf(why.ID, Chan) && Chan.slice(inboxPrefix(why.ID).length);
  const what = `Waits to ${Op === "recv" ? "receive from" : "send to"} ${Chan ?? (Chan === null ? "nil" : "(hidden)")}`;
  if (Since === undefined) return [At ? `${what}, not before ${timeText(At)}` : what];
  if (inbox) {
    const call = asked?.get(Chan);
    const question = call && [
      `  It asks to run the tool ${call.tool} with ${call.input}`,
      "  Answer with true or false.",
    ];
    return [`Waits for a message in its inbox ${inbox} for ${since(Since)}`, ...(question ?? partnerLines(wait, why))];
  }
  const place = `for ${since(Since)}, number ${Place ?? "?"} of ${Of} in line`;
  const queue = queueLine(wait, why.ID, queues);
  if (gateAt(Chan) !== undefined) return [`Waits at a concurrency or rate limit ${place}`, queue];
  const full = Op === "send" && Buffer ? `; the buffer of ${Buffer} is full` : "";
  return [`${what} ${place}${full}`, queue, ...partnerLines(wait, why)];
}

function queueLine({ Op, Chan, Of = 0 }: WaitOut, id: string, queues: Facts["queues"]): Line {
  const waiters = queues?.get(Chan ?? "")?.filter((waiter) => waiter.Op === Op) ?? [];
  const names = waiters.map(({ Who, Since }) => (Who.ID === id ? "this one" : `${partyText(Who)} (${since(Since)})`));
  const more = Of > names.length ? `, and ${Of - names.length} more` : "";
  return names.length > 0 && `  in line: ${names.join(", ")}${more}`;
}

function partnerLines({ Op, Partners, Routine }: WaitOut, { KnownSince }: WhyOut): Line[] {
  const [verb, did] = Op === "recv" ? ["send", "sent"] : ["receive", "received"];
  const status = ({ ID, Status }: PartnerOut) => (ID ? ` (${Status ?? "gone"})` : "");
  const isUnused = !Routine && Partners.every(({ Because }) => Because === "similar");
  return [
    isUnused && `  nobody has ${did} here in the last ${since(KnownSince)}`,
    ...Partners.map((one) => `  ${partyText(one)}${status(one)} could ${verb}: ${evidence[one.Because]}`),
  ];
}

/** The state's own waits have told whom it waits for. The graph adds something if those wait too. */
function graphLines({ ID, Links, Circle }: WhyOut): Line[] {
  const links = Circle?.Links ?? (Links.some((link) => link.ID !== ID) ? Links.slice(0, linksMax) : []);
  return [
    Circle && `A circle of processes wait for each other: ${[...Circle.Members, Circle.Members[0]].join(" → ")}`,
    !Circle && links.length > 0 && "Who waits for whom:",
    ...links.map((link) => `  ${link.ID} waits for ${link.For} at ${link.Chan}`),
    !Circle && links.length > 0 && Links.length > linksMax && `  and ${Links.length - linksMax} more: see -o json`,
    Circle?.Until && `A timer may end the circle in ${until(Circle.Until)}.`,
  ];
}
