/**
 * Stores what sdk/limits/ decides: for a run before its code begins, for a gate, and for a permit.
 */
import type { Json, ResultOut, StateOut } from "../../protocol/answers.js";
import { isProcessData } from "../../protocol/format.js";
import { isGate, permitPrefix, readGateId } from "../../protocol/limits.js";
import type { StoredData } from "../../protocol/run.js";
import { admit, wakeOf, type Decision } from "../limits/admission.js";
import { firstTurn } from "../limits/earlier.js";
import { gateTurn } from "../limits/gate.js";
import { permitTurn, type Permit } from "../limits/permit.js";
import type { Demand } from "../process/limits.js";
import { bugOf } from "../process/thrown.js";
import type { Patch } from "../session/types.js";
import { decode, encode } from "../values/codec.js";
import { isSlctError, SlctError } from "../values/errors.js";
import { inputOf } from "../values/json.js";
import { carriedBy } from "../values/options.js";
import type { Holder } from "./holder.js";
import type { Runtime } from "./runtime.js";

export type Admitted = Extract<Decision, { readonly state: StateOut }>;

/** @returns undefined if the run waits. Otherwise its code may run, with the input as the limits have seen it */
export async function admission(state: StateOut, stored: StoredData, holder: Holder, runtime: Runtime) {
  const isDue = runtime.rules.hasLimits && wakeOf(state, stored) !== undefined;
  // The code fails a run with a wrong input.
  const accepted = isDue ? await runtime.registry.acceptForLimits(stored) : undefined;
  const demands = accepted ? demandsOf(accepted, runtime) : [];
  const passedAt = stored.admission?.at && (stored.admission.passes[0]?.passedAt ?? wakeOf(state, stored)?.At);
  if (holder.client && passedAt !== undefined)
    for (const { limit } of demands)
      await runtime.rules.refresh(limit, holder.client, { passedAt, nowMs: state.UpdatedAt });
  const decision = admit({ state, data: accepted ?? stored, demands, ruleOf: (limit) => runtime.rules.of(limit) });
  if (!("patch" in decision)) return decision;
  const { patch, data } = decision;
  await store(holder, data ? { ...patch, Data: await encode(runtime.codecs, data) } : patch);
  return undefined;
}

/** @throws SlctError `bug` if the function for a key or a weight throws; `unknown_process` */
export function demandsOf(stored: StoredData, { registry, warn }: Runtime): readonly Demand[] {
  const { process, data } = registry.find({ journal: [], ...stored });
  try {
    const demands = process.limits?.(inputOf(data) as Json) ?? [];
    for (const warning of demands.flatMap(carriedBy)) warn(warning);
    return demands;
  } catch (error) {
    throw bugOf(error);
  }
}

/** A channel that is closed already stays as it is. */
async function store(holder: Holder, patch: Patch): Promise<void> {
  try {
    await holder.store(patch);
  } catch (error) {
    if (!isSlctError(error, "closed")) throw error;
    const Close = patch.Close?.filter((one) => typeof one === "string" || one.Chan !== error.details["Chan"]);
    if (Close?.length === patch.Close?.length) throw error;
    return store(holder, { ...patch, Close });
  }
}

/** One turn of a gate or a permit. Both are deleted when they are not needed. */
export async function serveLimit(state: StateOut, holder: Holder, runtime: Runtime): Promise<void> {
  const { ID: id, Results: results, UpdatedAt: nowMs, Lock: lock = "", Callback } = state;
  const { client } = holder;
  if (id.startsWith(permitPrefix)) {
    const patch = permitTurn(state.Data as unknown as Permit, results[0] as ResultOut);
    return void (await (patch || !client ? holder.store(patch ?? {}) : client.deleteState(id, { lock })));
  }
  const data: unknown = await decode(runtime.codecs, state.Data);
  const setting = { id, results, nowMs, isKept: client === undefined };
  const isEarlier = isProcessData(data) && !("result" in data);
  const turn =
    readGateId(id) && (isGate(data) ? gateTurn(data, setting) : isEarlier && firstTurn(state, data, setting));
  if (!turn) throw new SlctError("unknown_process", `state ${id} is not that of a limit`);
  const { patch, rule, isIdle } = turn;
  if (rule) runtime.rules.learn(rule);
  const Spawn = Callback && patch.Spawn?.map((permit) => ({ ...permit, Callback }));
  if (!isIdle || patch.Close) return store(holder, Spawn ? { ...patch, Spawn } : patch);
  const ifVersion = await holder.park(patch);
  // A run that arrives meanwhile changes the version. One that arrives later creates the gate again.
  if (ifVersion !== undefined) await client?.deleteState(id, { force: true, ifVersion }).catch(() => undefined);
}
