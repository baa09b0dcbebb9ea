/**
 * The answer of `slct why` in sentences.
 */
import type { PartnerOut, PartyOut, WaitOut, WhyOut } from "../../../protocol/inspection.js";
import { inboxChannel, isPromiseOf } from "../../../protocol/names.js";
import { since } from "../describe.js";
import { ageText, visible } from "../text.js";

export const timeText = (ms: number): string => new Date(ms).toJSON() ?? "never";
export const partyText = ({ Kind, ID }: PartyOut): string =>
  ID ?? (Kind === "request" ? "a plain request" : "(hidden)");
const until = (ms: number) => ageText(ms - Date.now());
const quoted = (name: string) => (/^[\w/.:@-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`);
const typed = (command: string, name: string) => `slct ${command} ${name.startsWith("-") ? "-- " : ""}${quoted(name)}`;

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

export function whyText(why: WhyOut): string {
  const { ID, Status, Waits, Circle, Callback, Worker = Callback ?? "a worker", LeaseUntil, DelayedUntil } = why;
  const waits = Waits.filter(({ Routine, Chan }) => !Routine || Chan === inboxChannel(ID) || Waits.length === 1);
  const links = why.Links.filter((link) => link.ID !== ID).slice(0, linksMax);
  const lines = [
    `${ID}: ${Status} for ${since(why.Since)}`,
    why.PausedReason && `It was paused: ${why.PausedReason}`,
    LeaseUntil && `It is with ${Worker}, attempt ${why.Attempt}. The lease ends in ${until(LeaseUntil)}.`,
    Status === "pending" && !Callback && !DelayedUntil && "It has a result, but no worker is polling for it.",
    Status !== "waiting" && Callback && `Its callback is ${Callback}.`,
    why.LastError && `Last error: ${why.LastError}`,
    DelayedUntil && `Attempt ${why.Attempt + 1} can begin in ${until(DelayedUntil)}.`,
    Status === "waiting" && Waits.length === 0 && "Its selects have no cases, so nothing can wake it.",
    ...waits.flatMap((wait) => waitLines(wait, why)),
    Circle && `A circle of processes wait for each other: ${[...Circle.Members, Circle.Members[0]].join(" → ")}`,
    ...(Circle?.Links ?? links).map((link) => `  ${link.ID} waits for ${link.For} at ${link.Chan}`),
    Circle?.Until && `A timer may end the circle in ${until(Circle.Until)}.`,
    !why.Complete && incomplete,
    `Next: ${nextStep(why)}`,
  ];
  return lines.map((line) => (line ? `${visible(line)}\n` : "")).join("");
}

function waitLines({ Op, Chan, At = 0, Since, Place, Of, Buffer, ...wait }: WaitOut, why: WhyOut): string[] {
  if (Op === "time") return [`Waits for a timer: in ${until(At)}, at ${timeText(At)}`];
  const what = `Waits to ${Op === "recv" ? "receive from" : "send to"} ${Chan ?? (Chan === null ? "nil" : "(hidden)")}`;
  if (Since === undefined) return [At ? `${what}, not before ${timeText(At)}` : what];
  const [verb, did] = Op === "recv" ? ["send", "sent"] : ["receive", "received"];
  const status = ({ ID, Status }: PartnerOut) => (ID ? ` (${Status ?? "gone"})` : "");
  const who = wait.Partners.map((one) => `  ${partyText(one)}${status(one)} could ${verb}: ${evidence[one.Because]}`);
  const isUnused = !wait.Routine && wait.Partners.every(({ Because }) => Because === "similar");
  if (isUnused) who.unshift(`  nobody has ${did} here in the last ${since(why.KnownSince)}`);
  const full = Op === "send" && Buffer ? `; the buffer of ${Buffer} is full` : "";
  return [`${what} for ${since(Since)}, number ${Place ?? "?"} of ${Of} in line${full}`, ...who];
}

function nextStep({ ID, Status, Callback, Waits, Links, Circle }: WhyOut): string {
  if (Status === "paused") return typed("state resume", ID);
  if (Status === "failed" || Status === "done") return typed("state get", ID);
  if (Status === "pending") return `${Callback ? "check the receiver" : "start a worker"}, then ${typed("why -w", ID)}`;
  // In a circle of objects, a message waits to send. To cancel it ends less than to cancel an object.
  const link = Circle?.Links?.find(({ Op }) => Op === "send") ?? Circle?.Links?.[0] ?? Links[0];
  if (link && !Circle) return typed("why", link.For);
  if (link?.Because === "process" || link?.Because === "holder") return typed("cancel", link.ID);
  const { Op, Chan } = link ?? Waits.find((wait) => wait.Chan && !wait.Routine) ?? {};
  if (Status === "running" || !Chan) return typed("history", ID);
  if (isPromiseOf(ID, Chan)) return `${typed("close", Chan)} '{"value":VALUE}'`;
  return Op === "recv" ? `${typed("send", Chan)} VALUE` : typed("recv", Chan);
}
