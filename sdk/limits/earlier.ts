/**
 * Takes over a gate of release 0.2.0. It was a run that kept all its holders in the carry of a loop.
 */
import type { StateOut } from "../../protocol/answers.js";
import { passOf, type Ticket } from "../../protocol/limits.js";
import type { StoredData } from "../../protocol/run.js";
import { emptyGate, gateTurn, type Setting, type Turn } from "./gate.js";
import { withStart } from "./room.js";

interface Carry {
  readonly count: number;
  readonly periodMs?: number;
  readonly holders?: readonly Pick<Ticket, "id" | "permit">[];
  readonly starts?: readonly number[];
  readonly priorities?: readonly number[];
}

/** Its results are those of today's gate, or of holders. A holder that has ended is found by its permit. */
export function firstTurn({ Selects, JournalLength }: StateOut, { loops = {} }: StoredData, setting: Setting): Turn {
  const carry = (Object.values(loops)[0]?.carry ?? { count: 1 }) as unknown as Carry;
  const { count, periodMs, holders = [], starts = [], priorities } = carry;
  const permits = new Map(holders.map((one) => [one.permit, { ...one, gate: setting.id, pass: passOf(one) }]));
  const gate = {
    ...emptyGate(setting.nowMs),
    ...{ bound: periodMs === undefined ? { count } : { count, periodMs }, used: permits.size, priorities },
    starts: starts.reduce<ReturnType<typeof withStart>>((all, atMs) => withStart(all, [Math.ceil(atMs), 1]), []),
    mustCheck: "always" as const,
  };
  const turn = gateTurn(gate, setting, [...permits.values()]);
  const Cancel = Selects.flatMap(({ ID, Result }) => (Result ? [] : ID));
  return { ...turn, patch: { ...turn.patch, Cancel, Vars: null, ...(JournalLength && { Journal: { Keep: 0 } }) } };
}
