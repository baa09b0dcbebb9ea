/**
 * Applies the limits of an activity for workers that have only HTTP. A node has no code, so it uses the stored
 * definition and what the caller has computed. runs/rules/take-limits.ts decides.
 */
import { admit, reservedIn, type Admitted, type Arrival, type Decision } from "../rules/take-limits.js";
import { fieldsIn, needsOf, newestOf, type DefinitionOut } from "../../protocol/definitions.js";
import { isReference } from "../../protocol/large-values.js";
import { prefixOf } from "../../protocol/names.js";
import type { PatchBody } from "../../protocol/requests.js";
import { returnedIn, type Returned, type StoredData } from "../format/run.js";
import { limited } from "../../protocol/serves.js";
import { startNow } from "../format/start.js";
import { interruptionOf, isLimited, type Task } from "../rules/task.js";
import { knownDefinitions } from "./definitions.js";
import type { NodeApi } from "./service.js";
import { ignoring } from "./states.js";

export interface Queue {
  readonly definitions: readonly DefinitionOut[];
  /**
   * The activities that the queue's workers say they serve. A worker whose token may not declare definitions names
   * its limits only there.
   */
  readonly offers: ReadonlySet<string>;
}

export async function readQueue(service: NodeApi, name: string): Promise<Queue> {
  const { Workers = [] } = (await service.workers?.(prefixOf(name))) ?? {};
  const offers = new Set(Workers.flatMap(({ Types }) => Types.flatMap(({ Serves = [] }) => Serves)));
  return { definitions: await knownDefinitions(service, name), offers };
}

/** This worker cannot serve the task. `why` completes "The activity …", and has no comma, because it goes into a header. */
interface Left {
  readonly kind: "left";
  readonly why: string;
}

const reasons = {
  code: "has a limit that needs a TypeScript worker. Declare it with a field for its key and weight",
  token: "has a limit that the token of the worker may not take. Declare its definition",
} as const;

/**
 * Decides whether the task may begin, and commits it if it must wait for a limit. `isDue` says that an attempt would
 * begin now.
 */
export async function admitTask(
  service: NodeApi,
  { task, stored, isDue }: { readonly task: Task; readonly stored: StoredData; readonly isDue: boolean },
  queue: Queue,
): Promise<Decision | Left> {
  const { state } = task;
  const { ID, Lock } = state;
  // A task that sleeps before its next attempt keeps its places.
  if (!isDue && !interruptionOf(task)) return { kind: "admitted", state, data: stored, spend: [], free: [] };
  const defined = isDue ? await definedFor(service, task, queue) : { needs: [] };
  if (defined === undefined) return leave(service, task, reasons.code);
  const decision = admit({ ...defined, state, data: stored });
  if (decision.kind === "admitted") return decision;
  try {
    const asked = service.patchState(ID, { ...decision.patch, Data: decision.data, Lock });
    return (await asked.catch(ignoring("forbidden"))) ? decision : await leave(service, task, reasons.token);
  } catch (error) {
    // The task was interrupted before it got its timeout.
    ignoring("already_resolved")(error);
    await service.patchState(ID, { Add: [startNow], Lock });
    return decision;
  }
}

/** The needs and options of a task. Returns undefined if the task has limits, and only code can compute its needs. */
async function definedFor(
  service: NodeApi,
  task: Task,
  { definitions, offers }: Queue,
): Promise<Pick<Arrival, "needs" | "options"> | undefined> {
  const { activity, input } = task.input;
  const computed = task.data.needs;
  const definition = newestOf(definitions, activity);
  if (definition === undefined) {
    const isUnknown = computed === undefined && (isLimited(task) || offers.has(limited(activity)));
    return isUnknown ? undefined : { needs: computed ?? [] };
  }
  const { Timeout, Priority: priority } = definition;
  // The fields of a large input are in the store. They are read only if the caller has not computed the needs.
  const fields = fieldsIn(definition);
  const known = needsOf(definition, input, computed);
  const isHidden = known === undefined && fields.length > 0 && isReference(input);
  const read = isHidden ? await service.fields?.(input, fields) : undefined;
  const needs = read === undefined ? known : needsOf(definition, read, computed);
  return needs && { needs, options: { timeoutMs: Timeout && Math.round(Timeout * 1000), priority } };
}

/** Stores the reason as the problem of the task. */
export async function leave(service: NodeApi, { state, input }: Task, why: string): Promise<Left> {
  const { ID, Lock, LastDetails, UpdatedAt } = state;
  const message = `the activity ${input.activity} ${why}.`;
  if (returnedIn(LastDetails)?.message !== message) {
    const returned: Returned = { code: "given_back", message, since: Math.floor(UpdatedAt) };
    await service.extend(ID, Lock as string, { details: { ...(LastDetails as object | undefined), returned } });
  }
  return { kind: "left", why };
}

/** The patch that tells the rates that the task has begun. Undefined if they have counted it already. */
export function spentBy({ state }: Task): PatchBody | undefined {
  const Spend = reservedIn(state);
  return Spend.length > 0 ? { Spend } : undefined;
}

/** What the next write of the task tells its limits. */
export function placesIn({ spend, free }: Admitted): PatchBody | undefined {
  return spend.length + free.length > 0 ? { Spend: spend, Free: free } : undefined;
}
