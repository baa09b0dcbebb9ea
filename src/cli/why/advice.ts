/**
 * The last line of `slct why`: what to do next. It always ends with one command, in which only `VALUE` is left to fill in.
 *
 * test/e2e/cli/advice.test.ts executes the command of each branch.
 */
import type { LinkOut, WaitOut, WhyOut } from "../../../protocol/inspection.js";
import { inboxName, isInboxOf, isPromiseOf, ownerOf, resultOwner, splitId } from "../../../protocol/names.js";
import type { LimitWaitOut, RunOut, RunProblemOut } from "../../../protocol/runs.js";
import { isOfLimit } from "../../../protocol/waiting.js";
import { option, type Suggest } from "../suggestions.js";
import type { Facts } from "./facts.js";

export function adviceOf({ why, run, others, holder, canRetry, blockers, names }: Facts, suggest: Suggest): string {
  const { ID, Status, Callback } = why;
  const look = suggest(run ? "run show" : "history", ID);
  // If a holder waits at the next limit, more room in this one only moves the run there.
  const limit = holder?.Limit ?? run?.Limit;
  const atLimit = limit && Status === "waiting" && !why.Circle && forLimit(ID, limit, suggest);
  if (atLimit) return atLimit;
  if (run?.Problem?.Code === "retrying" && others?.count)
    return suggest(`run ls ${option("type", run.Type)} --status retrying`);
  if (run?.Problem) return forProblem(run, run.Problem, suggest, canRetry);
  const blocker = Status === "waiting" && !why.Circle && blockers?.[0]?.run;
  if (blocker && blocker.Problem) return forProblem(blocker, blocker.Problem, suggest);
  if (blocker) return suggest(blocker.Status === "paused" ? "state resume" : "why", blocker.ID);
  if (isOfLimit(ID) && Status === "waiting") return suggest("limit ls");
  switch (Status) {
    case "paused":
      return suggest("state resume", ID);
    case "failed":
    case "done":
      if (canRetry) return suggest("run retry --dry-run", ID);
      return run ? look : suggest("state get", ID);
    case "pending":
      return `${Callback ? "check the receiver" : "start a worker"}, then ${suggest("why -w", ID)}`;
    case "running":
    case "waiting":
      return forWaits(why, names, suggest) ?? look;
  }
}

function forProblem(
  { ID, Type, Status, CodeVersion, Activity }: RunOut,
  { Code }: RunProblemOut,
  suggest: Suggest,
  canRetry = true,
): string {
  const resume = suggest("state resume", ID);
  switch (Code) {
    case "retrying":
      return suggest("run show", ID);
    case "no_worker":
      return `start a worker for ${Type}, and look for it with ${suggest("workers")}`;
    case "no_version": {
      const missing = Activity ? `the activity ${Activity}` : CodeVersion ? `version ${CodeVersion}` : "a newer worker";
      return `deploy ${missing}, or ${suggest("run terminate", ID)}`;
    }
    case "code_changed":
      return `deploy the code that this run began with${Status === "paused" ? `, then ${resume}` : ""}`;
    case "given_back":
      return `remove the cause that the worker names, and watch the run with ${suggest("why -w", ID)}`;
    case "refused":
      return `let the proxy or the token allow this request, then ${resume}`;
    case "bug":
      return `correct the code and deploy it, then ${resume}`;
    case "too_large":
      return `deploy code that stores less, or raise the limit, then ${resume}`;
    case "owed":
      return canRetry ? `remove the cause of that failure, then ${suggest("run retry", ID)}` : suggest("run show", ID);
    case "out_of_attempts":
      return `remove what makes the attempts fail, then ${resume}`;
  }
}

/** Undefined if the limit cannot be set: no worker has declared it, or the token may not read it. */
function forLimit(id: string, limit: LimitWaitOut, suggest: Suggest): string | undefined {
  const { Name, Kind, Key, Declared, HeldUntil, UnservedSince } = limit;
  if (UnservedSince !== undefined) return `start a worker, and look for it with ${suggest("workers")}`;
  if (HeldUntil !== undefined) return `wait, and watch it with ${suggest("why -w", id)}`;
  if (Declared === undefined) return undefined;
  // A colon in the name of a limit is that of `queue:activity`, so the namespace needs its flag.
  const { namespace } = splitId(id);
  const flags = [Key !== undefined && option("key", Key), namespace !== undefined && option("namespace", namespace)];
  const command = ["limit set", `--${Kind} VALUE`, ...flags.filter(Boolean)].join(" ");
  return `wait, or change the limit with ${suggest(command, Name)}`;
}

function forWaits(
  { ID, Status, Waits, Links, Circle }: WhyOut,
  names: Facts["names"],
  suggest: Suggest,
): string | undefined {
  if (Circle?.Links) return forCircle(Circle.Links, names, suggest);
  // Nodes of 0.2.0 name the gate of a limit, which tells little.
  const link = Links.find(({ For }) => !isOfLimit(For));
  const own = Waits.filter(({ Chan, Routine }) => Chan && !Routine);
  // A message is meant to come from outside, also if a run has sent the last one.
  const inbox = own.find(({ Chan }) => isInboxOf(ID, Chan ?? ""));
  if (link && link.Chan !== inbox?.Chan) return suggest("why", link.For);
  // To serve a channel of a limit from outside would break the limit.
  const wait = inbox ?? (own.some(isAtLimit) ? undefined : own[0]);
  return Status === "waiting" && wait?.Chan ? serve(ID, wait.Op, wait.Chan, suggest, names) : undefined;
}

function forCircle(links: readonly LinkOut[], names: Facts["names"], suggest: Suggest): string | undefined {
  // In a circle of objects, a message waits to send. To cancel it ends less than to cancel an object.
  const link = links.find(({ Op }) => Op === "send") ?? links[0];
  if (link === undefined) return undefined;
  const { ID, Op, Chan, Because } = link;
  const isOfSdk = Because === "process" || Because === "holder" || isOfLimit(Chan);
  return isOfSdk ? suggest("cancel", ID) : serve(ID, Op, Chan, suggest, names);
}

const isAtLimit = ({ Chan }: WaitOut) => isOfLimit(Chan ?? "");

/** The command that completes this case of the state `id`, with a value in the form that the state expects. */
function serve(id: string, op: WaitOut["Op"], chan: string, suggest: Suggest, names?: Facts["names"]): string {
  const owner = ownerOf(chan);
  if (op === "recv" && isInboxOf(id, chan)) return suggest("tell", id, inboxName(id, chan, names), "VALUE");
  if (owner !== undefined && isPromiseOf(owner, chan)) return suggest("close", chan, '{"value":VALUE}');
  if (op === "recv" && resultOwner(chan) !== undefined) return `start the run ${owner}, or ${suggest("cancel", id)}`;
  return op === "recv" ? suggest("send", chan, "VALUE") : suggest("recv", chan);
}
