/** Why a state does not go on, and what helps. */
import type { StateOut } from "../../protocol/answers.js";
import { isProcessData } from "../../protocol/format.js";
import { gaveUp, isOutOfAttempts } from "../../protocol/pauses.js";
import type { FindingOut, PartnerOut, WaitOut, WhyOut } from "../../protocol/inspection.js";
import { runOf } from "../../protocol/run.js";
import { awaitedText, isOfLimit } from "../../protocol/waiting.js";
import { processUrl } from "../data/route.js";
import { mayWrite } from "../data/session.js";
import { useFinding } from "../data/summary.js";
import { askToReceive, askToSend } from "../parts/actions.js";
import { Channel, Nobody, Party, Process, WaitLine } from "../parts/names.js";
import { Button, Link } from "../parts/page.js";
import { count, Countdown, duration, moment, now } from "../parts/time.js";
import { Blockers } from "../run/blockers.js";

const waitsMax = 4;
const evidence: Record<PartnerOut["Because"], string> = {
  process: "belongs to",
  holder: "given to",
  earlier: "served before by",
  owner: "owned by",
  name: "named after",
  similar: "similar ones served by",
};

const isUnserved = ({ Partners }: WaitOut) => Partners.every(({ Because }) => Because === "similar");
/** A node forgets traffic when it restarts. */
const soFar = ({ KnownSince, Since }: WhyOut) => (KnownSince > Since ? `since ${moment(KnownSince)}` : "so far");

export function Why({ state, why }: { state: StateOut; why: WhyOut }) {
  const waits = why.Waits.filter(({ Routine }) => !Routine);
  const atChannels = waits.filter(({ Chan }) => Chan).slice(0, waitsMax);
  const isFound = useFinding(({ Kind, Members }) => Kind !== "failed" && Members.includes(why.ID));
  const isStuck =
    why.Status === "waiting" ? isFound || why.Circle : why.Status === "failed" || gaveUp(state.PausedReason);
  const helps = atChannels.map(helpWith).filter(Boolean);
  const names = isProcessData(state.Data) ? runOf(state.Data)?.names : undefined;
  return (
    <div class={`box why ${isStuck ? "stuck" : ""}`}>
      <p class="lead">{sentence(state, why, waiting(why, waits, names, now.use()))}</p>
      {why.LastError && <code class="bad">{why.LastError}</code>}
      {why.Status === "waiting" && <Blockers why={why} />}
      {atChannels.filter((wait) => !awaitedText(why.ID, wait)).map((wait) => waitLine(why, wait))}
      {helps.length > 0 && <div class="row">{helps}</div>}
      {!why.Complete && <small>There may be more: the search reached a limit, or names that you may not read.</small>}
    </div>
  );
}

function sentence(state: StateOut, why: WhyOut, whileWaiting: string) {
  const { Status, Worker = "a worker", LeaseUntil = 0, DelayedUntil, PausedReason: reason } = why;
  switch (Status) {
    case "waiting":
      return whileWaiting;
    case "pending":
      if (DelayedUntil) return [`Attempt ${why.Attempt + 1} can begin in `, <Countdown at={DelayedUntil} />, "."];
      return why.Callback ? "Can go on. Its callback is due." : "Can go on, but no worker has taken it.";
    case "running":
      return [`Is with ${Worker}, whose lease ends in `, <Countdown at={LeaseUntil} />, "."];
    case "paused":
      if (isOutOfAttempts(reason)) return `Gave up after ${count(why.Attempt, "attempt")}.`;
      return `${gaveUp(state.PausedReason) ? "Gave up" : "Was paused"}${reason ? `: ${reason}` : "."}`;
    case "failed":
      return "Has failed.";
    case "done":
      return "Is done.";
  }
}

export function aboutCircle(id: string, { Members, Until }: FindingOut, of: "runs" | "states"): string {
  const end = Until ? `A timer may end it at ${moment(Until)}.` : "None can go on by itself.";
  return `Waits ${Members.includes(id) ? "in" : "for"} a circle of ${Members.length} ${of}. ${end}`;
}

function waiting(why: WhyOut, waits: WaitOut[], names: readonly string[] | undefined, nowMs: number): string {
  const { Circle, ID, Waits } = why;
  if (Circle) return aboutCircle(ID, Circle, "states");
  if (isOfLimit(ID)) return "Is a part of a limit, and waits as long as the limit is in use.";
  if (!waits[0]) return Waits.length > 0 ? "Is idle until a message comes." : "Has no case that could wake it.";
  const things = waits.slice(0, waitsMax).map(({ Op, Chan = "a hidden channel", At = 0 }) => {
    if (Op === "time") return `its timer at ${moment(At)}`;
    return awaitedText(ID, { Op, Chan }, names) ?? `${Op === "recv" ? "a value from" : "a taker on"} ${Chan ?? "nil"}`;
  });
  if (waits.length > waitsMax) things.push(`${waits.length - waitsMax} more`);
  const what = `Has waited ${duration(nowMs - why.Since)} for ${things.join(", or ")}.`;
  const isAlone = waits.every((wait) => wait.Chan && isUnserved(wait));
  return isAlone ? `${what} Nobody has ${waits[0].Op === "recv" ? "sent" : "taken"} one ${soFar(why)}.` : what;
}

export function waitLine(why: WhyOut, { Op, Chan, Partners }: WaitOut) {
  const [does, served] = Op === "recv" ? ["receives from", "sent by"] : ["sends to", "received by"];
  const others = Partners[0]
    ? [evidence[Partners[0].Because], Partners.slice(0, waitsMax).map((who) => <Party who={who} />)]
    : [served, <Nobody text={`nobody ${soFar(why)}`} />];
  return <WaitLine parts={[<Process id={why.ID} status={why.Status} />, does, <Channel name={Chan} />, ...others]} />;
}

/** Only the SDK knows the format of a result or of a message, so the way leads to the other process. */
export function helpWith({ Op, Chan, Partners: [other] }: WaitOut) {
  if (other?.Because === "process" && other.ID)
    return <Link text={`Open ${other.ID}`} to={processUrl(other.ID)} look="button" />;
  if (!Chan || !mayWrite(Chan) || isOfLimit(Chan)) return null;
  if (Op === "send") return <Button text={`Receive from ${Chan}…`} run={() => askToReceive(Chan)} />;
  return <Button text={`Send to ${Chan}…`} look="main" run={() => askToSend(Chan)} />;
}
