/**
 * The faults that the product still has. Each row leaves out what its fault needs, or excuses what it breaks.
 *
 * Each row has a story in pinned.ts that shows its fault. When the fault is mended, the test of that story fails: then remove the
 * cluster version from the row, or delete the row.
 */
import { rivalsOf } from "./checks/load.js";
import type { Model, Run, Violation } from "./model.js";
import type { FaultName } from "./pinned.js";
import { targetsOf } from "./steering.js";
import { allLimits, isFromOutside, limitId, limitsOf, type Action, type Limit } from "./story.js";

export interface KnownFault {
  readonly name: FaultName;
  /** The cluster versions that have it. */
  readonly versions: readonly number[];
  readonly leavesOut?: (action: Action, model: Model) => boolean;
  readonly excuses?: (violation: Violation, model: Model) => boolean;
}

export const knownFaults: readonly KnownFault[] = [
  {
    name: "1: a start from outside lacks the timeout and the priority",
    versions: [2, 3],
    excuses: ({ rule, run }) => (rule === "timeout" || rule === "priority") && !!run && isFromOutside(run.way),
  },
  {
    name: "1: an event from outside skips the schema",
    versions: [2, 3],
    leavesOut: (action, { setting }) =>
      action.kind === "start" && action.way === "http window" && !!setting.definitions[action.workflow]?.hasSchema,
  },
  {
    name: "2: a retry or fork is dropped, or replaces others",
    versions: [2, 3],
    leavesOut: (action, model) =>
      steered(action, model, "retry", "fork").some((run) => [run, model.childOf(run)].some(hasFull(model))),
  },
  {
    name: "3: activities start after their caller is terminated",
    versions: [2, 3],
    excuses: ({ rule, run }, { setting }) =>
      rule === "orphan" && run?.status === "terminated" && (run.job.pays === "before" || !!setting.hasCodec),
  },
  {
    name: "4: a worker of a lower version changes limits",
    versions: [2, 3],
    leavesOut: (action, { setting, codes }) =>
      action.kind === "lower worker" &&
      (allLimits(setting).some(({ since }) => since) || codes.some(({ values }) => Object.keys(values).length > 0)),
  },
  {
    name: "4: a changed value in the code lifts a stop",
    versions: [2, 3],
    leavesOut: (action, { values }) =>
      action.kind === "deploy" && Object.keys(action.values ?? {}).some((id) => values.isStopped(id)),
  },
  {
    name: "5: a window outlives its kind",
    versions: [2, 3],
    leavesOut: (action, model) =>
      (action.kind === "deploy" && !!action.swapsWindow) ||
      (action.kind === "lower worker" && model.code.window !== "batch"),
  },
  {
    name: "6: runs reach a limit in the order of the workers' writes",
    versions: [2, 3],
    excuses: ({ rule, run, other }, model) =>
      rule === "by age" || rule === "by priority"
        ? !run?.hasCalmStart || !other?.hasCalmStart
        : rule === "cancelled" && !!run && mayBeOvertaken(model, run),
  },
  {
    name: "7: a paused run ignores its timeout",
    versions: [2, 3],
    excuses: ({ rule, run }) => rule === "stays paused" && run?.cancelledMs === undefined,
  },
  {
    name: "9: a schedule keeps the channels of its runs",
    versions: [2, 3],
    excuses: ({ rule, run }) => rule === "left over" && run?.way === "schedule",
  },
  {
    name: "10: a deep event loses its batch",
    versions: [2, 3],
    leavesOut: (action) => action.kind === "send" && !!action.event.isDeep,
  },
  {
    name: "11: a restart deletes unread signals",
    versions: [2, 3],
    excuses: ({ rule, sent }, { events }) =>
      rule === "lost" &&
      sent?.to === "cart" &&
      events.some(({ key, event, atMs }) => event.isPoison && key === sent.key && atMs < sent.atMs),
  },
  {
    name: "13: a stopped limit drops and replaces",
    versions: [2],
    leavesOut: (action, { setting }) =>
      action.kind === "set limit" &&
      action.value === 0 &&
      allLimits(setting).some((limit) => limit.full && limitId(limit) === action.limit),
  },
  {
    name: "17: a high rate drops below its value",
    versions: [2],
    excuses: ({ rule, run }, model) =>
      rule === "cancelled" && has(model, run, ({ value, full }) => value > 100 && !!full),
  },
  {
    name: "18: a deletion ends nothing",
    versions: [2, 3],
    leavesOut: (action, model) =>
      steered(action, model, "delete").some(
        (run) => run.endedMs === undefined && (!!run.parent || !!run.job.pays || has(model, run, () => true)),
      ),
  },
  {
    name: "19: priority is lost between two limits",
    versions: [2, 3],
    excuses: ({ rule, run }, model) => rule === "by priority" && !!run && model.slotsOf(run).length > 1,
  },
  {
    name: "20: counts include other states",
    versions: [2, 3],
    excuses: ({ rule }) => rule === "counts",
  },
  {
    name: "a repeated request ends the next run",
    versions: [2, 3],
    leavesOut: (action, model) => {
      const request = action.kind === "repeat" ? model.requests.get(action.about) : undefined;
      const isEnd = request?.verb === "terminate" || request?.verb === "cancel";
      return isEnd && request.run !== model.find(request.run?.id);
    },
  },
  {
    name: "a repeated cancellation ends a pause",
    versions: [2, 3],
    leavesOut: (action, model) =>
      action.kind === "repeat" &&
      model.requests.get(action.about)?.verb === "cancel" &&
      model.find(action.about)?.status === "paused",
  },
  {
    name: "a repeated fork starts a deleted run again",
    versions: [2, 3],
    leavesOut: (action, model) =>
      action.kind === "repeat" &&
      model.requests.get(action.about)?.verb === "fork" &&
      model.runs.some(({ isFork, isDeleted }) => isFork && isDeleted),
  },
  {
    name: "a paused run that has not begun takes a place",
    versions: [2, 3],
    leavesOut: (action, model) =>
      steered(action, model, "pause").some((run) => run.chargedMs === undefined && has(model, run, () => true)),
  },
];

/** The runs to which the action applies one of the verbs. */
function steered(action: Action, model: Model, ...verbs: readonly string[]): Run[] {
  if (action.kind === "steer many" && verbs.includes(action.verb)) return targetsOf(model, action);
  const run = action.kind === "steer" && verbs.includes(action.verb) ? model.find(action.run) : undefined;
  return run ? [run] : [];
}

function has({ setting }: Model, run: Run | undefined, isMeant: (limit: Limit) => boolean): boolean {
  return run !== undefined && limitsOf(setting, run.workflow).some(isMeant);
}

function hasFull(model: Model): (run: Run | undefined) => boolean {
  return (run) => has(model, run, ({ full }) => full !== undefined);
}

/** An older run may have reached a limit that replaces after this one: it was delayed, or has waited at another limit. */
function mayBeOvertaken(model: Model, run: Run): boolean {
  const replacing = model.slotsOf(run).filter(({ limit }) => limit.full === "replace");
  const rivals = replacing.flatMap((slot) => rivalsOf(model, run, slot));
  const older = rivals.filter(
    ({ createdMs, endedMs = Infinity }) => createdMs <= run.createdMs && endedMs >= run.createdMs,
  );
  return older.some((other) => !other.hasCalmStart || model.slotsOf(other).length > 1);
}
