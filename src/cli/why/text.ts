/**
 * The text of `slct run why`: the explanation, with a list of the waits and of the wait-for graph.
 */
import { explain } from "../../../runs/views/explanation.ts";
import type { LinkOut, PartnerOut, PartyOut, WaitOut, WhyOut } from "../../../protocol/http/inspection.ts";
import { resultOwner } from "../../../protocol/frozen/names.ts";
import { inboxChannel, inboxName, isInboxOf, requestNameIn } from "../../../protocol/names.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { isOfLimit } from "../../../protocol/frozen/limits.ts";
import { awaitedText, isUnserved } from "../../../runs/views/waiting.ts";
import { since } from "../output/describe.ts";
import { phraseText } from "../runs/phrase-text.ts";
import { suggester } from "../output/suggestions.ts";
import { ageText, timeText, visible } from "../output/text.ts";
import { actionText, repairAdviceText } from "./advice.ts";
import type { Facts } from "./facts.ts";

export const partyText = ({ Kind, ID }: PartyOut): string =>
  ID ?? (Kind === "request" ? "a plain request" : "(hidden)");
const until = (ms: number) => ageText(ms - Date.now());

export const incomplete = "There may be more: the search reached a limit, or names that the token may not read.";
const linksMax = 10;
const waitsMax = 10;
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
  const { why, run, unread = [], names } = facts;
  const { ID, Status } = why;
  const { sentence, topic, trace, notes, lastError, blockers, hint, actions, repairs } = explain(facts);
  const waits = listedWaits(facts);
  const nowMs = Date.now();
  const lines = [
    run?.EndedAt ? `${ID}: ${run.Status} ${since(run.EndedAt)} ago` : `${ID}: ${Status} for ${since(why.Since)}`,
    // The list of the waits says the same in more detail.
    !(topic === "waits" && waits.length > 0) && phraseText(sentence, nowMs),
    ...trace.map(indented),
    ...notes.map((note) => phraseText(note, nowMs)),
    ...holderLines(facts),
    lastError && `Last error: ${lastError}`,
    ...waits.slice(0, waitsMax).flatMap((wait) => waitLines(wait, facts)),
    waits.length > waitsMax && `It has ${countText(waits.length - waitsMax, "more wait")}: see -o json`,
    ...blockers.flatMap((one) => [one.id + phraseText(one.predicate, nowMs), ...one.trace.map(indented)]),
    ...unread.map(
      ({ Chan, Values }) => `Its inbox ${inboxName(ID, Chan, names)} has ${countText(Values, "unread signal")}.`,
    ),
    ...graphLines(facts),
    !why.Complete && incomplete,
    hint,
    ...repairs.map((repair) => repairAdviceText(repair, suggest)),
    `Next: ${actionText(actions[0], suggest)}`,
  ];
  return lines.map((line) => (line ? `${visible(line)}\n` : "")).join("");
}

const indented = (line: string): string => `  ${line}`;

/** Leaves out the routine waits of the SDK, and those that the explanation covers: a limit, and the timer of a retry. */
function listedWaits({ why: { ID, Waits }, run }: Facts): WaitOut[] {
  const isRetryTimer = ({ Op, At }: WaitOut) => Op === "time" && At === run?.Problem?.NextAt;
  const isTold = ({ Routine, Chan }: WaitOut) => !Routine || Chan === inboxChannel(ID) || (Waits.length === 1 && !run);
  const waits = run?.Limit || isOfLimit(ID) ? Waits.filter(({ Op }) => Op === "time") : Waits;
  return waits.filter((wait) => isTold(wait) && !isRetryTimer(wait));
}

function holderLines({ why, run, holder }: Facts): Line[] {
  if (run?.Limit === undefined) return [];
  const holders = why.Waits.flatMap(({ Op, Partners }) => (Op === "take" ? Partners : []));
  // Each step that waits for the limit has the same holders.
  const names = [...new Set(holders.map((one) => `${partyText(one)}${one.Status ? ` (${one.Status})` : ""}`))];
  const start = run.Limit.InUse === names.length ? "held by" : "its holders include";
  return [
    names.length > 0 && `  ${start} ${names.join(", ")}`,
    holder?.Limit && holder.ID !== run.ID && `  ${holder.ID}: ${holder.Limit.Message}`,
  ];
}

function waitLines(wait: WaitOut, { why, queues, asked, names }: Facts): Line[] {
  const { Op, Chan, At = 0, Since, Place, Of, Buffer, Suspended } = wait;
  if (Op === "time") return [`Waits for a timer: in ${until(At)}, at ${timeText(At)}`];
  if (Op === "take") return takeLines(wait);
  const what = `Waits to ${Op === "recv" ? "receive from" : "send to"} ${Chan ?? (Chan === null ? "nil" : "(hidden)")}`;
  if (Suspended) return [`${what}, but is not in line`];
  if (Since === undefined) return [At ? `${what}, not before ${timeText(At)}` : what];
  const awaited = awaitedText(why.ID, wait, names);
  const queue = queueLine(wait, why.ID, queues);
  if (awaited !== undefined) {
    const call = asked?.get(Chan ?? "");
    const question = call && [
      `  It asks to run the tool ${call.tool} with ${call.input}`,
      "  Reply with true or false.",
    ];
    const { Status } = wait.Partners.find(({ Because }) => Because === "process") ?? {};
    const head = `Waits for ${awaited}${Status ? ` (${Status})` : ""} for ${since(Since)}`;
    return [head, Op === "send" && queue, ...(question ?? senderLines(wait, why))];
  }
  const place = `for ${since(Since)}, number ${Place ?? "?"} of ${Of} in line`;
  const full = Op === "send" && Buffer ? `; the buffer of ${Buffer} is full` : "";
  return [`${what} ${place}${full}`, queue, ...partnerLines(wait, why)];
}

function takeLines({ Limit, At, Place, Of, Partners }: WaitOut): Line[] {
  if (Limit === undefined) return [`Waits for a place at a limit${At ? `, not before ${timeText(At)}` : ""}`];
  const key = Limit.Key === undefined ? "" : `, key ${Limit.Key}`;
  return [
    `Waits for a place at the limit ${Limit.ID}${key}, number ${Place ?? "?"} of ${Of} in line`,
    Limit.Count === 0 && "  the limit is set to 0, so no take passes",
    Partners.length > 0 && `  its holders include ${Partners.map(partyText).join(", ")}`,
  ];
}

function queueLine({ Op, Chan, Of = 0 }: WaitOut, id: string, queues: Facts["queues"]): Line {
  const waiters = queues?.get(Chan ?? "")?.filter((waiter) => waiter.Op === Op) ?? [];
  const names = waiters.map(({ Who, Since, Priority }) => {
    const facts = [Who.ID !== id && since(Since), Priority && `priority ${Priority}`].filter(Boolean).join(", ");
    return (Who.ID === id ? "this one" : partyText(Who)) + (facts && ` (${facts})`);
  });
  const more = Of > names.length ? `, and ${Of - names.length} more` : "";
  return names.length > 0 && `  in line: ${names.join(", ")}${more}`;
}

/** The lines that name the senders which could end a wait for a signal, a promise or a result. */
function senderLines({ Op, Chan, Partners, Routine }: WaitOut, { ID, KnownSince }: WhyOut): Line[] {
  if (Routine || Op === "send" || Partners.some(({ Because }) => Because === "process")) return [];
  if (resultOwner(Chan) !== undefined) return ["  there is no such run, or the token may not read it"];
  const name = (one: PartnerOut) => (one.Kind === "request" ? "a client" : partyText(one) + status(one));
  const who = (...reasons: readonly PartnerOut["Because"][]) =>
    Partners.flatMap((one) => (reasons.includes(one.Because) ? name(one) : [])).join(", ");
  const holders = who("holder");
  const earlier = who("earlier");
  const usual = who("similar");
  if (!isInboxOf(ID, Chan ?? "")) return [holders && `  it is up to ${holders}`];
  return [
    earlier ? `  the last ones came from ${earlier}` : `  none has come in the last ${since(KnownSince)}`,
    usual && `  other runs got such ${requestNameIn(Chan) ? "requests" : "signals"} from ${usual}`,
  ];
}

const status = ({ ID, Status }: PartnerOut) => (ID ? ` (${Status ?? "gone"})` : "");

function partnerLines(wait: WaitOut, { KnownSince }: WhyOut): Line[] {
  const { Op, Partners, Routine } = wait;
  const [verb, did] = Op === "recv" ? ["send", "sent"] : ["receive", "received"];
  const isUnused = !Routine && isUnserved(wait);
  const { able = [], ended = [] } = Object.groupBy(Partners, (one) => (hasEnded(one) ? "ended" : "able"));
  const could = ({ Status }: PartnerOut) => `could ${verb}${Status === "paused" ? " after a resume" : ""}`;
  const where = ended[0]?.Because === "similar" ? "at similar channels" : "here";
  const were = ended[0]?.At === undefined ? `could have ${did}` : `${did} ${where} before`;
  return [
    isUnused && `  nobody has ${did} here in the last ${since(KnownSince)}`,
    ...able.map((one) => `  ${partyText(one)}${status(one)} ${could(one)}: ${evidence[one.Because]}`),
    ended.length > 0 && `  ${ended.map(partyText).join(", ")} ${were}, but ${ended.length > 1 ? "have" : "has"} ended`,
  ];
}

function hasEnded({ ID, Status }: PartnerOut): boolean {
  return ID !== undefined && (Status === undefined || Status === "done" || Status === "failed");
}

/** The state's own waits have told whom it waits for. The graph adds something if those wait too. */
function graphLines({ why: { ID, Links, Circle: Deadlock }, names }: Facts): Line[] {
  const links = Deadlock?.Links ?? (Links.some((link) => link.ID !== ID) ? Links.slice(0, linksMax) : []);
  return [
    Deadlock && `These wait for each other: ${[...Deadlock.Members, Deadlock.Members[0]].join(" → ")}`,
    !Deadlock && links.length > 0 && "Who waits for whom:",
    ...links.map((link) => `  ${link.ID} waits for ${linkText(link, names)}`),
    !Deadlock && links.length > 0 && Links.length > linksMax && `  and ${Links.length - linksMax} more: see -o json`,
  ];
}

function linkText(link: LinkOut, names: Facts["names"]): string {
  const { ID, For, Chan, Because } = link;
  const awaited = awaitedText(ID, link, names);
  if (awaited === undefined) return isOfLimit(Chan) ? `${For}, which holds a limit` : `${For} at ${Chan}`;
  return Because === "process" ? awaited : `${awaited} from ${For}`;
}
