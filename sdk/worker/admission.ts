/**
 * Sends a process through the gates of its limits before its code runs, and deletes gates that nobody uses.
 *
 * The select that starts the process is replaced by a send to the next gate. So the journal knows nothing of limits, and they
 * can change without a new version.
 */
import type { Json, StateOut } from "../../protocol/answers.js";
import type { Client } from "../client.js";
import { encode } from "../values/codec.js";
import { inputOf } from "../values/json.js";
import { permitChannel } from "../../protocol/names.js";
import { processId } from "../values/reference.js";
import { layouts, prioritySelect, startSelect, type StoredData } from "../../protocol/run.js";
import { newData, newStates } from "../values/start.js";
import { bugOf } from "../process/thrown.js";
import { secret } from "../process/effects.js";
import { gate, priorityChannel, queueChannel, type Ticket } from "../library/gate.js";
import type { Patch } from "../session/types.js";
import type { Runtime } from "./runtime.js";
import { carriedBy } from "../values/options.js";

/** A process that has to wait is put back. The code of another may run, with its input as the limits have seen it. */
export type Admission = { readonly putBack: Patch } | { readonly data: StoredData };

export async function admission(state: StateOut, stored: StoredData, runtime: Runtime): Promise<Admission> {
  const { ID: id, Results, Selects, Callback, Priority = 0 } = state;
  const [start, ...others] = Results.filter(({ Select }) => Select !== prioritySelect);
  if (start === undefined && Results.length > 0) return { putBack: {} };
  if (start?.Select !== startSelect || others.length > 0 || !runtime.hasLimits) return { data: stored };
  const data = await runtime.registry.acceptForLimits(stored);
  if (data === undefined) return { data: stored };
  const limits = limitsFor(data, runtime);
  for (const warning of limits.flatMap(carriedBy)) runtime.warn(warning);
  const isRated = String(start.Chan).startsWith(`${gate.name}/rate/`);
  const next = start.Op === 2 ? limits.find(({ periodMs }) => periodMs !== undefined && !isRated) : limits[0];
  if (next === undefined) return { data };
  const { key, ...rule } = next;
  const [to, permit] = [processId(gate.name, key), permitChannel(id, data)];
  const send = (ID: string, Chan: string, Data: Ticket | number) => ({ ID, Cases: [{ Op: 2 as const, Chan, Data }] });
  // A gate with too many priorities may not have heard this one. Then the select is still in use.
  const isTelling = Selects.some(({ ID, Result }) => ID === prioritySelect && Result === undefined);
  const priority = isTelling ? 0 : Priority;
  const spawn = { id: to, data: newData(gate, secret(data.seed, "gate", key), null) };
  // A worker of release 0.1.0 would pause the process when it gets the result of the select for the priority.
  const slct = priority !== 0 && data.slct === layouts.whole ? layouts.extended : data.slct;
  const putBack = {
    // With the same data and the same select, a worker would take the next hand-out for this one.
    Data: await encode(runtime.codecs, { ...data, slct, turn: data.turn + 1 }),
    Add: [
      ...(priority === 0 ? [] : [send(prioritySelect, priorityChannel(to), priority)]),
      send(startSelect, queueChannel(to, priority), { ...rule, id, permit }),
    ],
    ...(rule.periodMs === undefined && { Close: [permit], Own: [permit] }),
    Spawn: await newStates(spawn, runtime.codecs, Callback),
  };
  return { putBack };
}

/** @throws SlctError `bug` if the function for a key throws; `unknown_process` */
function limitsFor(stored: StoredData, { registry }: Runtime) {
  const { process, data } = registry.find({ journal: [], ...stored });
  try {
    return process.limits?.(inputOf(data) as Json) ?? [];
  } catch (error) {
    throw bugOf(error);
  }
}

/** A run that arrives meanwhile changes the version of the gate. One that arrives later creates the gate again. */
export async function removeIfIdle(client: Client, id: string): Promise<void> {
  const { Status, Vars, Version } = await client.getState(id, { journal: false });
  if (Status === "waiting" && Vars?.["idle"] === true)
    await client.deleteState(id, { force: true, ifVersion: Version });
}
