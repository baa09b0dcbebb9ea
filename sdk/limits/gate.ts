/**
 * What a gate makes of its results: which runs pass, and what it counts. listening.ts says what it waits for next.
 *
 * A gate receives from a queue only while it has room, and a run whose plain ticket is received has passed. Other tickets
 * become heads, whose runs wait for an answer.
 */
import type { ResultOut } from "../../protocol/answers.js";
import {
  answerChannel,
  boundOf,
  gateChannel,
  passOf,
  readGateId,
  readQueueChannel,
  startMsMax,
} from "../../protocol/limits.js";
import type { Answer, Bound, Gate, Notice, Rule, Ticket } from "../../protocol/limits.js";
import { resultOwner } from "../../protocol/names.js";
import type { CloseItem, PatchBody, SpawnBody } from "../../protocol/requests.js";
import { listening, passSelect, ruleChannelOf } from "./listening.js";
import { newPermit, type Permit } from "./permit.js";
import { boundIn, fitsAt, recent, withStart } from "./room.js";

/** A turn that follows the last one so soon had work waiting. */
const busyMs = 100;
/** With each move, a gate keeps this part of the longest gap between two. */
const gapKept = 0.98;

/** A gate without runs. Its first case is the next rule, so it may begin with an old one. */
export function newGate(id: string, bound: Bound, rule: Rule | undefined, nowMs: number): SpawnBody {
  const known = rule ? { rule: rule.number, bound: boundOf(rule, readGateId(id)?.key) } : { rule: 0, bound };
  const Data = { ...emptyGate(nowMs), ...known };
  return { ID: id, Data, Selects: listening(id, Data, { isKept: true }).selects, AttemptsMax: 0 };
}

export function emptyGate(nowMs: number): Gate {
  const at = Math.floor(nowMs);
  return { gate: 2, turn: 0, rule: 0, bound: { count: 1 }, used: 0, movedAt: at, checkedAt: at, at };
}

export interface Turn {
  readonly patch: PatchBody;
  /** If it waits after this put-back, it can be deleted. */
  readonly isIdle: boolean;
  /** The rule that it has got. */
  readonly rule: Rule | undefined;
}

export interface Setting {
  readonly id: string;
  readonly results: readonly ResultOut[];
  readonly nowMs: number;
  /** Nobody will delete it when it is idle. */
  readonly isKept: boolean;
}

/** @param holders runs that it counts already, and that need a permit */
export function gateTurn(before: Gate, setting: Setting, holders: readonly Permit[] = []): Turn {
  const { id, results, nowMs } = setting;
  const draft = new Draft(id, before, Math.floor(nowMs), [...holders]);
  for (const result of results) draft.take(result);
  draft.decide();
  const isBusy = results.every(({ Op, At }) => Op === 1 && At - before.at <= busyMs);
  const { selects, isIdle, gate } = listening(id, draft.finished(isBusy), setting);
  const { answers, permits, rule } = draft;
  // The service keeps a channel that its owner has given up for the retention time.
  const answered = answers.map(({ Chan }) => Chan);
  const patch = {
    ...{ Data: gate, Add: selects },
    ...(answers.length > 0 && { Close: answers, Own: answered, Disown: answered }),
    ...(permits.length > 0 && { Spawn: permits.map(newPermit) }),
  };
  return { patch, isIdle, rule };
}

const priorityOf = ({ priority = 0 }: Ticket) => priority;

/** A gate during its turn. */
class Draft {
  readonly answers: CloseItem[] = [];
  readonly permits: Permit[];
  rule: Rule | undefined;
  readonly #id: string;
  readonly #gate: { -readonly [Member in keyof Gate]: Gate[Member] };
  readonly #nowMs: number;
  #heads: Ticket[];
  readonly #announced: number[] = [];
  /** The queues above this priority were found empty. */
  #floor = Infinity;

  constructor(id: string, gate: Gate, nowMs: number, permits: Permit[]) {
    this.#id = id;
    this.#gate = { ...gate };
    this.#nowMs = nowMs;
    this.#heads = [...(gate.heads ?? [])];
    this.permits = permits;
  }

  take({ Select, Op, Chan, Data, At }: ResultOut): void {
    const [id, gate] = [this.#id, this.#gate];
    const queue = readQueueChannel(Chan);
    if (Op === 4 && Select === passSelect) this.#floor = this.#heads[0] ? priorityOf(this.#heads[0]) : -Infinity;
    else if (queue) this.#takeQueued(Data as unknown as Ticket, queue.priority, Math.ceil(At));
    else if (Chan === gateChannel(id, "in")) this.#takeNotice(Data as Notice, Math.ceil(At));
    else if (Chan === gateChannel(id, "priority")) this.#announced.push(Number(Data));
    else if (Chan === gateChannel(id, "replace")) gate.replaced = (gate.replaced ?? 0) + 1;
    else if (Chan === gateChannel(id, "next") || Chan === gateChannel(id, "full")) {
      const ticket = Data as unknown as Ticket;
      if (ticket.full === "drop") gate.mustCheck ??= "once";
      else this.#heads.push(ticket);
    } else if (Chan === ruleChannelOf(id, gate)) {
      this.rule = Data as unknown as Rule;
      [gate.rule, gate.bound] = [gate.rule + 1, boundOf(this.rule, readGateId(id)?.key)];
    } else if (Op === 1) this.#heads = this.#heads.filter((head) => head.id !== resultOwner(Chan));
  }

  #takeQueued(ticket: Ticket, priority: number, atMs: number): void {
    const gate = this.#gate;
    const { count, periodMs, weight, pass } = ticket;
    this.#floor = Math.min(this.#floor, priority);
    if (gate.rule === 0) gate.bound = periodMs === undefined ? { count } : { count, periodMs };
    if (pass === undefined) gate.mustCheck = "always";
    if (weight !== undefined) gate.isWeighed = true;
    if (weight !== undefined) this.#heads.push(ticket);
    // A worker of 0.2.0 does not say when a run has started.
    else if (pass === undefined && periodMs !== undefined) gate.starts = withStart(gate.starts, [atMs, 1]);
    else this.#admit(ticket);
  }

  #takeNotice(notice: Notice, atMs: number): void {
    const gate = this.#gate;
    if ("holdMs" in notice) return void (gate.heldUntil = Math.max(gate.heldUntil ?? 0, atMs + notice.holdMs));
    const { freed, startedAt, wasReplaced } = notice;
    gate.used = Math.max(0, gate.used - freed);
    this.#move();
    if (startedAt !== undefined) gate.starts = withStart(gate.starts, [startedAt, freed]);
    if (wasReplaced) gate.replaced = (gate.replaced ?? 0) - 1;
  }

  #move(): void {
    const gate = this.#gate;
    gate.gapMs = Math.max(this.#nowMs - gate.movedAt, Math.floor((gate.gapMs ?? 0) * gapKept)) || undefined;
    gate.movedAt = this.#nowMs;
  }

  #admit(ticket: Ticket): void {
    const { id, permit, weight, withinMs } = ticket;
    this.#gate.used += weight ?? 1;
    this.#move();
    this.permits.push({
      ...{ id, gate: this.#id, permit, pass: passOf(ticket) },
      ...(weight !== undefined && { weight }),
      ...(withinMs !== undefined && { until: this.#nowMs + withinMs + startMsMax }),
    });
  }

  /** Answers the heads whose turn has come. */
  decide(): void {
    const [gate, nowMs] = [this.#gate, this.#nowMs];
    const fits = ({ weight = 1 }: Ticket) => fitsAt(gate, weight, nowMs) <= nowMs;
    const replacing = this.#heads.filter(({ full }) => full === "replace");
    for (const head of replacing.slice(0, -Math.max(1, boundIn(gate).count))) this.#answer(head, "replaced");
    for (const head of this.#heads.sort((one, other) => priorityOf(other) - priorityOf(one))) {
      if (head.full === "drop" && !fits(head)) this.#answer(head, "dropped");
      else if (head === this.#heads[0] && priorityOf(head) >= this.#floor && fits(head) && !this.#isHeld)
        this.#answer(head, nowMs);
    }
  }

  get #isHeld(): boolean {
    return (this.#gate.heldUntil ?? 0) > this.#nowMs;
  }

  #answer(head: Ticket, Value: Answer): void {
    this.#heads = this.#heads.filter((one) => one !== head);
    this.answers.push({ Chan: answerChannel(passOf(head)), Value });
    if (typeof Value === "number") this.#admit(head);
    if (Value === "dropped") this.#gate.mustCheck ??= "once";
  }

  finished(isBusy: boolean): Gate {
    const gate = this.#gate;
    const some = <T>(list: readonly T[]) => (list.length > 0 ? list : undefined);
    const waiting = (gate.priorities ?? []).filter((one) => one <= this.#floor);
    return {
      ...gate,
      turn: gate.turn + 1,
      at: this.#nowMs,
      streak: isBusy ? (gate.streak ?? 0) + 1 : undefined,
      starts: some(recent(gate, this.#nowMs)),
      heads: some(this.#heads),
      priorities: some([...new Set([...waiting, ...this.#announced])].filter((one) => one !== 0)),
      heldUntil: this.#isHeld ? gate.heldUntil : undefined,
      replaced: gate.replaced || undefined,
    };
  }
}
