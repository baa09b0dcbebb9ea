/**
 * Reads the gate at which a run waits. Workers of 0.2.0 and 0.3.0 enforce limits with gates, up to cluster version 2.
 * Only ../place.ts calls this file.
 */
import { boundText, queueChannel, readQueueChannel, ruleId, type Bound } from "../../../protocol/frozen/limits.js";
import type { WhyOut } from "../../../protocol/inspection.js";
import { boundOf, ruleIn, type Rule } from "../../../protocol/limits.js";
import { isGate, type Gate, type Ticket } from "../../../protocol/earlier/gates.js";
import { pageMax, statePath } from "../../../protocol/paths.js";
import type { ChannelsOut, StateOut } from "../../../protocol/responses.js";
import type { RunView } from "../../views/summary.js";
import { gateAt } from "../../../protocol/earlier/gates.js";
import { placesMax, type LimitFacts } from "../../views/waiting.js";
import type { AtGate } from "../../views/earlier/gates.js";
import type { StateApi } from "../service.js";
import { get, ignoring } from "../states.js";

/** A gate that has work and gets no worker for so long is worth a remark. */
const unservedMs = 5000;

/** The value and the use of the gate's limit, the place of the run in its queue, and the stored rule. */
export async function readGate(
  service: StateApi,
  view: RunView,
  at: AtGate,
  readWhy: () => Promise<WhyOut | undefined>,
): Promise<{ rule: Rule | undefined; facts: LimitFacts }> {
  const read = <T>(path: string, query = {}) => get<T>(service, path, query).catch(ignoring("not_found", "forbidden"));
  const [state, ruleState, queues, why] = await Promise.all([
    read<StateOut>(statePath(at.gate)),
    read<StateOut>(statePath(view.space + ruleId(at.limit))),
    read<ChannelsOut>("/channel", { prefix: queueChannel(at.gate, 0).slice(0, -1), limit: pageMax }),
    readWhy(),
  ]);
  const gate = isGate(state?.Data) ? state.Data : undefined;
  const rule = ruleIn(ruleState?.Data);
  const bound = rule ? boundOf(rule, at.limit.key) : (gate?.bound ?? (state && ticketBound(at)));
  const wait = why?.Waits.find(({ Select, Chan }) => Select === at.select.ID && gateAt(Chan) === at.gate);
  const holders = wait?.Partners.flatMap(({ ID }) => (ID === undefined ? [] : { ID })) ?? [];
  const facts: LimitFacts = {
    Value: bound && boundText(bound),
    Declared: rule && boundText(rule.declared),
    InUse: at.limit.kind === "concurrency" ? gate?.used : undefined,
    ...(queues && placeOf(at, { id: view.ownId, gate, queues, wait })),
    HeldUntil: (gate?.heldUntil ?? 0) > at.nowMs ? gate?.heldUntil : undefined,
    UnservedSince: state && unservedSince(state, at.nowMs),
    Holders: holders.length > 0 ? holders : undefined,
  };
  return { rule, facts };
}

/** For a limit without a stored rule: each run brings the value in its ticket. */
function ticketBound({ select }: AtGate): Bound | undefined {
  const ticket = select.Cases[0]?.Data as Partial<Ticket> | null | undefined;
  return typeof ticket?.count === "number" ? (ticket as Ticket) : undefined;
}

function unservedSince({ Status, Results }: StateOut, nowMs: number): number | undefined {
  const since = Math.floor(Math.min(...Results.map(({ At }) => At)));
  return Status === "pending" && nowMs - since >= unservedMs ? since : undefined;
}

interface Line {
  readonly id: string;
  readonly gate: Gate | undefined;
  readonly queues: ChannelsOut;
  /** The case of the run at the gate. */
  readonly wait: WhyOut["Waits"][number] | undefined;
}

/** Higher priorities go first. Within one, the runs that the gate has taken are ahead of those in the channel. */
function placeOf({ priority }: AtGate, { id, gate, queues, wait }: Line): LimitFacts {
  if (queues.Cursor !== null) return {};
  const heads = gate?.heads ?? [];
  const headAt = priority === undefined ? heads.findIndex((head) => head.id === id) : -1;
  const own = priority ?? heads[headAt]?.priority ?? 0;
  const sentAbove = (lowest: number) =>
    queues.Channels.filter(({ Chan }) => (readQueueChannel(Chan)?.priority ?? -Infinity) > lowest).reduce(
      (sum, { Senders }) => sum + Senders,
      0,
    );
  const isAhead = ({ priority = 0 }: Ticket, at: number) =>
    priority > own || (priority === own && (headAt < 0 || at < headAt));
  const ahead = sentAbove(own) + heads.filter(isAhead).length;
  const all = sentAbove(-Infinity) + heads.length;
  const inChannel = priority === undefined ? 1 : wait?.Place;
  if (inChannel !== undefined) return { Place: ahead + inChannel, Waiting: Math.max(all, ahead + inChannel) };
  return { Ahead: (wait?.Of ?? 0) > 2 * placesMax ? ahead + placesMax : undefined, Waiting: Math.max(all, 1) };
}
