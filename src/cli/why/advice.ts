/**
 * Writes an action of an explanation as one command, in which only words in capitals are left to fill in.
 *
 * test/e2e/cli/advice.test.ts and verbs.test.ts execute these commands.
 */
import { repairPrefaces, type Action, type RepairAdvice } from "../../../runs/views/advice.ts";
import { splitId } from "../../../protocol/frozen/names.ts";
import type { LimitWaitOut } from "../../../protocol/http/runs.ts";
import { option, type Suggest } from "../output/suggestions.ts";

export function actionText(action: Action, suggest: Suggest): string {
  const command = commandOf(action, suggest);
  return action.preface === undefined ? command : `${action.preface} ${command}`;
}

export function repairAdviceText(repair: RepairAdvice, suggest: Suggest): string {
  return `${repairPrefaces[repair.kind]} ${repairCommandOf(repair, suggest)}`;
}

function repairCommandOf(repair: RepairAdvice, suggest: Suggest): string {
  const { id } = repair;
  switch (repair.kind) {
    case "tryNow":
      return suggest("run retry --now", id);
    case "settle":
      return suggest("run settle --value VALUE", id, repair.step);
    case "reset":
      return suggest(`run reset --dry-run ${option("from", repair.step)}`, id);
    case "changeVersion":
      return suggest("run reset --dry-run --from STEP --code-version VERSION", id);
  }
}

function commandOf(action: Action, suggest: Suggest): string {
  switch (action.kind) {
    case "listRetrying":
      return suggest(`run ls ${option("type", action.type)} --status retrying`);
    case "listWorkers":
      return `look for it with ${suggest("workers")}`;
    case "listLimits":
      return suggest("limit ls");
    case "setLimit":
      return `change the limit with ${suggest(setLimit(action.id, action.limit), action.limit.Name)}`;
    case "tell":
      return suggest("run tell", action.id, action.inbox, "VALUE");
    case "ask":
      return suggest("run ask", action.id, action.name, "VALUE");
    case "send":
      return suggest("send", action.chan, "VALUE");
    case "receive":
      return suggest("recv", action.chan);
    case "resolve":
      return suggest("close", action.chan, '{"value":VALUE}');
    case "explain":
      return suggest("run why", action.id);
    case "watch":
      return suggest("run why -w", action.id);
    case "timeline":
      return suggest("run show", action.id);
    case "history":
      return suggest("run history", action.id);
    case "data":
      return suggest("state get", action.id);
    case "previewRetry":
      return suggest("run retry --dry-run", action.id);
    case "resume":
      return suggest(action.isState ? "state resume" : "run resume", action.id);
    case "retry":
      return suggest("run retry", action.id);
    case "cancel":
      return suggest("run cancel", action.id);
    case "terminate":
      return suggest("run terminate", action.id);
  }
}

function setLimit(id: string, { Kind, Key }: LimitWaitOut): string {
  // A colon in the name of a limit is that of `queue:activity`, so the namespace needs its flag.
  const { namespace } = splitId(id);
  const flags = [Key !== undefined && option("key", Key), namespace !== undefined && option("namespace", namespace)];
  return ["limit set", `--${Kind} VALUE`, ...flags.filter(Boolean)].join(" ");
}
