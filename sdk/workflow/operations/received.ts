/**
 * Applies the schema of a channel to the value that a select has received. In each function, `scope` is the scope of
 * the select's operation.
 *
 * If the schema refuses the value, the code gets that error and may catch it. If the code does not, the runner executes
 * it again with the value recorded as refused, and from then on the select refuses such values by itself. A declared
 * signal or request does so from the start. A value that may not be refused pauses the run instead, and stays there for
 * corrected code.
 */
import { dropRefusedValue, progressOf, refusalOf, resultOf, type Scope } from "../../interpreter/for-code.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import type { CaseBody } from "../../../protocol/http/requests.ts";
import type { WrittenError } from "../../../runs/format/run.ts";
import { readAs } from "../../../runs/format/format.ts";
import { isInboxOf } from "../../../protocol/names.ts";
import { isSchemaError } from "../../values/channel.ts";
import { isSlctError, SlctError, writeError, type Failure } from "../../values/errors.ts";
import { schemaMsMax } from "../accepts.ts";
import type { StepContext } from "../context.ts";
import { unwatched } from "../replay/body.ts";
import type { Instance } from "../replay/instance.ts";
import { causedBy, causedInCompensation, causesOf } from "../replay/thrown.ts";

interface Received<T> {
  /** Gives the outcome of the select, or throws the error of the schema. */
  readonly read: () => T | Promise<T>;
  /** The channel of the case that has fired. */
  readonly chan: CaseBody["Chan"];
}

const schemaStep = "schema";

/** The case of a declared signal or request. */
export interface Screening {
  /** Gets each value that the schema has refused, also in a replay. */
  readonly onRefusal: (result: ResultOut, error: WrittenError) => void;
}

export function screening<C extends object>(
  one: C,
  onRefusal: Screening["onRefusal"] = () => undefined,
): C & Screening {
  return Object.assign(one, { onRefusal });
}

/** Refusals stay in the journal until their iteration ends, so those of a declared case keep no value. */
export function endRefused({ run }: Instance, op: string, { onRefusal }: Screening): void {
  const entry = run.journal.get(op);
  const error = readAs(entry, "wait")?.refusal;
  if (entry === undefined || error === undefined) return;
  if (!run.isReplay) dropRefusedValue(run, entry);
  onRefusal(resultOf(entry), error);
}

/** Reads the outcome of the select for the first time. It gives a promise if the schema is asynchronous. */
export function firstReading<T>(scope: Scope, instance: Instance, received: Received<T>): T | Promise<T> {
  let selected!: T | Promise<T>;
  try {
    // An asynchronous schema may use the network and timers.
    unwatched(() => {
      selected = received.read();
    });
  } catch (error) {
    if (isSchemaError(error)) throw noted(scope, instance, received, error);
    throw isSlctError(error, "closed") ? causedInCompensation(instance, error, scope.path) : error;
  }
  const { error } = selected as { readonly error?: Failure };
  if (error) causedBy(error, scope.path, ...causesOf(error));
  return selected;
}

type Verdict<T> = { readonly valid: T } | { readonly message: string; readonly details: SlctError["details"] };

/**
 * Waits for an asynchronous schema in a step, so that a replay gets the same verdict. A schema that throws is retried.
 * @throws SlctError `invalid_value`
 */
export async function recorded<T>(
  scope: Scope,
  instance: Instance,
  first: Promise<T>,
  received: Received<T>,
): Promise<T> {
  // A replay does not await this promise, so its rejection must not count as unhandled.
  first.catch(() => undefined);
  const run = async ({ attempt }: StepContext): Promise<Verdict<T>> => {
    try {
      return { valid: await (attempt === 1 ? first : received.read()) };
    } catch (error) {
      if (!isSlctError(error, "invalid_value")) throw error;
      return { message: error.message, details: error.details };
    }
  };
  const verdict = (await instance.step(scope, schemaStep, run, { timeout: schemaMsMax })) as Verdict<T>;
  if ("valid" in verdict) return verdict.valid;
  throw noted(scope, instance, received, new SlctError("invalid_value", verdict.message, { details: verdict.details }));
}

/**
 * Notes the error if the run may refuse the value, which it may only at its inboxes. At another channel, the sender has
 * been told that the value has arrived, and the mistake may be in the receiver's schema.
 */
function noted(scope: Scope, instance: Instance, { chan }: Received<unknown>, error: object): unknown {
  const { run, settings } = instance;
  const mayRefuse = isInboxOf(settings.id, String(chan));
  // A value that a replay finds invalid was valid once, and the code has continued with it.
  if (mayRefuse && !run.isReplay)
    (instance.schemaErrors ??= new WeakMap()).set(error, { op: scope.path, progress: progressOf(run) });
  return error;
}

/**
 * Reads the outcome of a select that refuses invalid values. A replay takes the refusal from the journal, because
 * schemas change.
 */
export async function screened<T>(
  scope: Scope,
  instance: Instance,
  received: Received<T>,
): Promise<{ readonly valid: T } | { readonly sinceMs: number }> {
  const { run } = instance;
  const op = scope.path;
  const known = refusalOf(run, op);
  if (known) {
    const hasStep = (run.journal.get(`${op}.1`) ?? run.attempts?.ended.get(`${op}.1`)) !== undefined;
    if (hasStep) await instance.step(scope, schemaStep, () => null, {});
    warnOfRefusal(instance, op);
    return known;
  }
  try {
    const selected = firstReading(scope, instance, received);
    return { valid: selected instanceof Promise ? await recorded(scope, instance, selected, received) : selected };
  } catch (error) {
    const refused = instance.schemaErrors?.has(error as object) && refusalOf(run, op, writeError(error));
    if (!refused) throw error;
    warnOfRefusal(instance, op);
    return refused;
  }
}

function warnOfRefusal({ run, settings: { id, workflow, warn } }: Instance, op: string): void {
  const refusal = readAs(run.journal.get(op), "wait")?.refusal;
  if (run.isReplay || refusal === undefined) return;
  const { message } = refusal;
  unwatched(() =>
    warn(`run ${id} has refused a value, and waits for the next one: ${message}`, `${workflow.name} ${message}`),
  );
}
