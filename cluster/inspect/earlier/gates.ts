/**
 * Finds the holders of a gate, with which workers of 0.2.0 and 0.3.0 enforce a limit. For the wait-for graph, a run at
 * a gate waits for these runs: gates and permits are only the means.
 */
import { gateChannel, readGateId } from "../../../protocol/frozen/limits.js";
import { isGate } from "../../../protocol/earlier/gates.js";
import { namespaceOf, resultOwner, splitId } from "../../../protocol/frozen/names.js";
import { dataOf } from "../../../select/states/data.js";
import { nameOf } from "../../../select/states/history.js";
import type { State } from "../../../select/types.js";
import type { Holders, Reader } from "../reader.js";

/** Holders of one gate that are named and followed. */
const holdersMax = 10;

const decoder = new TextDecoder();

export function holdersOf(reader: Reader, gate: string): Holders {
  const holders = reader.holders.get(gate) ?? read(reader, gate);
  reader.holders.set(gate, holders);
  return holders;
}

function read(reader: Reader, id: string): Holders {
  const state = readGateId(splitId(id).id)?.kind === "concurrency" ? reader.state(id) : undefined;
  if (state === undefined) return { ids: [], areAll: false };
  const gate = jsonOf(reader, state);
  // A gate of release 0.2.0 waits for the results itself.
  if (!isGate(gate)) return { ids: awaitedBy(state).slice(0, holdersMax), areAll: false };
  const ids = permitsOf(reader, id).flatMap((permit) => {
    const run = (jsonOf(reader, reader.state(permit)) as { readonly id?: unknown } | null | undefined)?.id;
    return typeof run === "string" ? namespaceOf(id) + run : [];
  });
  return { ids, areAll: state.status === "waiting" && ids.length > 0 && ids.length === gate.used };
}

function permitsOf(reader: Reader, gate: string): string[] {
  const chan = reader.chan(gateChannel(gate, "check"));
  const permits: string[] = [];
  for (let key = chan?.recvq.head; chan && key !== undefined && permits.length < holdersMax;) {
    const waiter = reader.waiter(chan, "recv", key);
    if (waiter) permits.push(nameOf(waiter.state));
    key = waiter?.next;
  }
  return permits;
}

function awaitedBy({ selects }: State): string[] {
  const cases = selects.flatMap(({ cases, result }) => (result ? [] : cases));
  return cases.flatMap((one) => (one.op === "recv" ? (resultOwner(one.chan) ?? []) : []));
}

function jsonOf(reader: Reader, state: State | undefined): unknown {
  const data = state && dataOf(reader, state);
  reader.spend(data?.length);
  return data && JSON.parse(decoder.decode(data));
}
