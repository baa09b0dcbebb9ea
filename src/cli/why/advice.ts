/**
 * The last line of `slct why`: what to do next. It always ends with one command, in which only `VALUE` is left to fill in.
 *
 * test/e2e/cli/advice.test.ts executes the command of each branch.
 */
import type { LinkOut, WaitOut, WhyOut } from "../../../protocol/inspection.js";
import { inboxPrefix, isInboxOf, isPromiseOf, ownerOf, resultOwner, splitId } from "../../../protocol/names.js";
import { startSelect } from "../../../protocol/run.js";
import type { RunOut, RunProblemOut } from "../../../protocol/runs.js";
import { option, type Suggest } from "../suggestions.js";
import type { Facts } from "./facts.js";

export function adviceOf({ why, run, others, canRetry }: Facts, suggest: Suggest): string {
  const { ID, Status, Callback } = why;
  const look = suggest(run ? "run show" : "history", ID);
  if (run?.Problem?.Code === "retrying" && others?.count)
    return suggest(`run ls ${option("type", run.Type)} --status retrying`);
  if (run?.Problem) return forProblem(run, run.Problem, suggest);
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
      return forWaits(why, suggest) ?? look;
  }
}

function forProblem({ ID, Type, CodeVersion, Activity }: RunOut, { Code }: RunProblemOut, suggest: Suggest): string {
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
      return `deploy the code that this run began with, then ${resume}`;
    case "bug":
      return `correct the code and deploy it, then ${resume}`;
    case "too_large":
      return `deploy code that stores less, then ${resume}`;
    case "out_of_attempts":
      return `remove what makes the attempts fail, then ${resume}`;
  }
}

function forWaits({ ID, Status, Waits, Links, Circle }: WhyOut, suggest: Suggest): string | undefined {
  if (Circle?.Links) return forCircle(Circle.Links, suggest);
  // The state that enforces a limit tells little. The runs that it waits for have the slots.
  const link = Links.find(({ For }) => !isLimit(For));
  const own = Waits.filter(({ Chan, Routine }) => Chan && !Routine);
  // A message is meant to come from outside, also if a run has sent the last one.
  const inbox = own.find(({ Chan }) => isInboxOf(ID, Chan ?? ""));
  if (link && link.Chan !== inbox?.Chan) return suggest("why", link.For);
  const wait = inbox ?? own.find((one) => !isAtLimit(one));
  return Status === "waiting" && wait?.Chan ? serve(ID, wait.Op, wait.Chan, suggest) : undefined;
}

function forCircle(links: readonly LinkOut[], suggest: Suggest): string | undefined {
  // In a circle of objects, a message waits to send. To cancel it ends less than to cancel an object.
  const link = links.find(({ Op }) => Op === "send") ?? links[0];
  if (link === undefined) return undefined;
  const { ID, Op, Chan, Because } = link;
  const isOfSdk = Because === "process" || Because === "holder" || isLimit(Chan);
  return isOfSdk ? suggest("cancel", ID) : serve(ID, Op, Chan, suggest);
}

const isLimit = (name: string) => splitId(name).id.startsWith("slct.limit/");

/** A run waits for a concurrency or rate limit in a send. A receive from outside would let it break the limit. */
export function isAtLimit({ Select, Op, Chan }: WaitOut): boolean {
  return Select === startSelect && Op === "send" && isLimit(Chan ?? "");
}

/** The command that completes this case of the state `id`, with a value in the form that the state expects. */
function serve(id: string, op: WaitOut["Op"], chan: string, suggest: Suggest): string {
  const owner = ownerOf(chan);
  if (op === "recv" && isInboxOf(id, chan)) return suggest("tell", id, chan.slice(inboxPrefix(id).length), "VALUE");
  if (owner !== undefined && isPromiseOf(owner, chan)) return suggest("close", chan, '{"value":VALUE}');
  if (op === "recv" && resultOwner(chan) !== undefined) return `start the run ${owner}, or ${suggest("cancel", id)}`;
  return op === "recv" ? suggest("send", chan, "VALUE") : suggest("recv", chan);
}
