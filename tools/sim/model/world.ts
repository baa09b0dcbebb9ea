/**
 * The channels and selects of the naive model: plain arrays, searched from the front.
 *
 * It follows Go's rules and knows nothing of the engine. Where Go chooses at random, {@link World.choose} returns the
 * engine's choice, after checking that Go allows it.
 */
import type { Deadline } from "../../../select/timers/timer.ts";
import type { Case, Settings } from "../../../select/types.ts";
import { demand } from "./model-error.ts";
import type {
  ModelChan,
  ModelDeadline,
  ModelDemand,
  ModelPlace,
  ModelResult,
  ModelSelect,
  ModelState,
  Parked,
  Passing,
  Taking,
  Value,
} from "./records.ts";

/** The case of a select that won in this entry, as the engine chose. */
export type Oracle = (state: ModelState, select: ModelSelect) => number | undefined;

export class World {
  nowMs = 0;
  index = 0;
  settings: Settings | undefined;
  readonly states = new Map<string, ModelState>();
  chans = new Map<string, ModelChan>();
  /** The names of channels that were deleted with their owners. */
  readonly abandoned = new Set<string>();
  parked: Parked[] = [];
  takes: Taking[] = [];
  places: ModelPlace[] = [];
  starts: Passing[] = [];
  rests: Passing[] = [];
  deadlines: ModelDeadline[] = [];
  demands: ModelDemand[] = [];
  /** Remembered responses; `undefined` while the first request still waits. */
  readonly memory = new Map<string, string | undefined>();
  /** States whose version this entry raises. */
  touched = new Set<ModelState>();
  /** States that this entry has deleted. */
  removed: ModelState[] = [];
  /** Requests that waited for a state that this entry has replaced, or changed by force. */
  dismissed: ModelDemand[] = [];
  /** Plain requests that were waiting and got a result in this entry. */
  completed: { readonly state: ModelState; readonly result: ModelResult }[] = [];
  #oracle: Oracle = () => undefined;

  begin(entry: { readonly index: number; readonly nowMs: number }, oracle: Oracle): void {
    this.index = entry.index;
    this.nowMs = entry.nowMs;
    this.touched = new Set();
    this.removed = [];
    this.dismissed = [];
    this.starts = this.starts.filter(({ untilMs }) => untilMs > this.nowMs);
    this.rests = this.rests.filter(({ untilMs }) => untilMs > this.nowMs);
    this.completed = [];
    this.#oracle = oracle;
    this.dropOwned();
  }

  /** The engine's choice for `select`. It must be in `allowed`. */
  choose(state: ModelState, select: ModelSelect, allowed: readonly number[]): number {
    const only = allowed[0];
    if (only !== undefined && allowed.length === 1) return only;
    const pick = this.#oracle(state, select);
    demand(
      pick !== undefined && allowed.includes(pick),
      `${state.id}/${select.id}: took case ${pick}, allowed are ${allowed.join()}`,
    );
    return pick;
  }

  /**
   * The oldest waiter on one side of a channel that belongs to another select. If several cases of its select wait there, the engine
   * chooses one.
   */
  #oldest(chan: string, side: "send" | "recv", not: ModelSelect | undefined): Parked | undefined {
    const queue = this.parked.filter((one) => one.chan === chan && one.side === side && one.select !== not);
    const first = queue[0];
    if (first === undefined || first.select.choice === "order") return first;
    const end = queue.findIndex((one) => one.select !== first.select);
    const equal = end < 0 ? queue : queue.slice(0, end);
    const chosen = this.choose(
      first.state,
      first.select,
      equal.map((one) => one.case),
    );
    return equal.find((one) => one.case === chosen);
  }

  chan(id: string): ModelChan {
    return this.chans.get(id) ?? { explicit: false, buffer: 0, values: [] };
  }

  own(state: ModelState, id: string): void {
    const chan = this.chan(id);
    if (chan.owners?.get(state) === Infinity) return;
    const inherited = this.#inherited(id, state.id);
    const others = [...(chan.owners ?? [])].filter(([one]) => !inherited.includes(one));
    const references = new Map([...(chan.references ?? [])].filter(([one]) => one !== state));
    this.chans.set(id, { ...chan, owners: new Map([...others, [state, Infinity]]), references });
  }

  disown(state: ModelState, id: string): void {
    const { owners, ...chan } = this.chan(id);
    if (owners?.get(state) !== Infinity) return;
    const untilMs = this.nowMs + (this.settings?.retentionMs ?? 0);
    this.chans.set(id, { ...chan, owners: new Map([...owners, [state, untilMs]]) });
  }

  ownersOf(chan: string): readonly ModelState[] {
    const isThere = (owner: ModelState) => {
      const now = this.states.get(owner.id);
      return now === owner || (now?.inherits?.from.includes(owner) === true && chan.startsWith(now.inherits.prefix));
    };
    const owners = [...(this.chan(chan).owners ?? [])];
    return owners.filter(([one, untilMs]) => this.nowMs < untilMs && isThere(one)).map(([one]) => one);
  }

  /** The earlier states with this ID from which the current state has inherited the channel. */
  #inherited(chan: string, id: string): readonly ModelState[] {
    return this.ownersOf(chan).filter((one) => one.id === id && one !== this.states.get(id));
  }

  /** Deletes the channels whose owners are gone. */
  dropOwned(): void {
    for (const [id, chan] of this.chans) {
      if (!chan.owners || this.ownersOf(id).length > 0) continue;
      this.chans.delete(id);
      this.abandoned.add(id);
    }
  }

  /** A new state does not find what belonged to an earlier one with its ID. */
  free(chan: string, state: string): void {
    if (this.#inherited(chan, state).length > 0) return;
    if ([...(this.chan(chan).owners ?? [])].some(([{ id }]) => id === state)) this.chans.delete(chan);
  }

  #ready(select: ModelSelect, at: number): boolean {
    const one = select.cases[at];
    demand(one, "no such case");
    if (one.op === "default" || one.op === "take") return false;
    if (one.op === "time") return one.deadlineMs <= this.nowMs;
    if (one.chan === null || this.#later(one)) return false;
    const { closed, values, buffer } = this.chan(one.chan);
    if (closed) return true;
    const other = one.op === "send" ? "recv" : "send";
    const partner = this.parked.some((p) => p.chan === one.chan && p.side === other && p.select !== select);
    return partner || (one.op === "send" ? values.length < buffer : values.length > 0);
  }

  #later(one: Case): boolean {
    return "notBeforeMs" in one && one.notBeforeMs !== undefined && one.notBeforeMs > this.nowMs;
  }

  /**
   * Like Go's select: takes a ready case, else the default case, else waits on all cases.
   * @param gone by position, the values of the receives whose run is gone
   */
  register(state: ModelState, select: ModelSelect, gone: readonly Value[] = []): void {
    this.touched.add(state);
    const ready = select.cases.flatMap((_, at) => (gone[at] !== undefined || this.#ready(select, at) ? [at] : []));
    const first = ready[0];
    if (first !== undefined) {
      const at = select.choice === "order" ? first : this.choose(state, select, ready);
      if (gone[at] === undefined) this.#run(state, select, at);
      else this.resolve(state, select, at, { ok: false, closed: true, data: gone[at] });
      return;
    }
    const otherwise = select.cases.findIndex((one) => one.op === "default");
    if (otherwise >= 0) this.resolve(state, select, otherwise, { ok: true });
    else select.cases.forEach((_, at) => this.#park(state, select, at));
  }

  #park(state: ModelState, select: ModelSelect, at: number): void {
    const one = select.cases[at];
    demand(one && one.op !== "default", "a default never parks");
    if (one.op === "time") this.deadlines.push({ kind: "time", dueMs: one.deadlineMs, state, select, case: at });
    else if (one.op !== "take" && one.chan === null) return;
    else if (this.#later(one)) {
      this.deadlines.push({ kind: "notBefore", dueMs: one.notBeforeMs ?? 0, state, select, case: at });
    } else if (one.op === "take")
      this.takes.push({ state, select, case: at, take: one, needs: one.needs, index: this.index });
    else if (one.chan !== null) this.parked.push({ state, select, case: at, chan: one.chan, side: one.op });
  }

  #run(state: ModelState, select: ModelSelect, at: number): void {
    const one = select.cases[at];
    demand(one && one.op !== "default" && one.op !== "take", "a default never runs like this");
    if (one.op === "time") this.resolve(state, select, at, { ok: true });
    else {
      demand(one.chan !== null, "a nil case never runs");
      if (one.op === "send") this.#send(state, select, at, { chan: one.chan, value: textOf(one.data) });
      else this.#receive(state, select, at, one.chan);
    }
  }

  #send(state: ModelState, select: ModelSelect, at: number, what: { chan: string; value: Value }): void {
    const chan = this.chan(what.chan);
    if (chan.closed) {
      this.resolve(state, select, at, { ok: false, error: "closed" });
      return;
    }
    const partner = this.#oldest(what.chan, "recv", select);
    this.resolve(state, select, at, { ok: true });
    if (partner) this.resolve(partner.state, partner.select, partner.case, { ok: true, data: what.value });
    else chan.values.push(what.value);
  }

  #receive(state: ModelState, select: ModelSelect, at: number, id: string): void {
    const chan = this.chan(id);
    const sender = this.#oldest(id, "send", select);
    if (chan.closed && chan.values.length === 0) {
      this.resolve(state, select, at, { ok: false, closed: true, data: chan.closed.value });
      return;
    }
    if (sender) this.#moveUp(chan, sender);
    this.resolve(state, select, at, { ok: true, data: chan.values.shift() });
  }

  #moveUp({ values }: ModelChan, { state, select, case: at }: Parked): void {
    const one = select.cases[at];
    values.push(one?.op === "send" ? textOf(one.data) : undefined);
    this.resolve(state, select, at, { ok: true });
  }

  /** Senders that wait put their values into the new buffer. */
  make(id: string, buffer: number): void {
    const chan: ModelChan = { ...this.chan(id), explicit: true, buffer };
    this.chans.set(id, chan);
    while (chan.values.length < buffer) {
      const sender = this.#oldest(id, "send", undefined);
      if (!sender) return;
      this.#moveUp(chan, sender);
    }
  }

  resolve(
    state: ModelState,
    select: ModelSelect,
    at: number,
    how: Pick<ModelResult, "ok" | "data" | "closed" | "error">,
  ): void {
    const one = select.cases[at];
    demand(one && !select.result, `${state.id}/${select.id} resolves twice`);
    select.result = { case: at, op: one.op, ...how, atMs: this.nowMs, index: this.index };
    const reference = one.op === "recv" && how.closed && this.chan(one.chan ?? "").references?.get(state);
    if (reference) reference.isUnread = false;
    this.forget(select);
    this.touched.add(state);
    if (!state.anonymous) return;
    this.states.delete(state.id);
    this.completed.push({ state, result: select.result });
  }

  /** Removes the select from all queues and deadlines. */
  forget(select: ModelSelect): void {
    this.takes = this.takes.filter((one) => one.select !== select);
    this.parked = this.parked.filter((one) => one.select !== select);
    this.deadlines = this.deadlines.filter((one) => one.select !== select);
  }

  disarm(state: ModelState, kind: Deadline["kind"]): void {
    this.deadlines = this.deadlines.filter((one) => one.state !== state || one.kind !== kind);
  }

  /** A time case is due, or a case may take part from now on. */
  fire(deadline: ModelDeadline): void {
    const { state, select, case: at } = deadline;
    demand(state && select && at !== undefined, "only cases fire");
    this.deadlines = this.deadlines.filter((one) => one !== deadline);
    if (this.#ready(select, at)) this.#run(state, select, at);
    else this.#park(state, select, at);
  }

  /**
   * Wakes the receivers first, then the senders.
   *
   * @returns false when it was closed already
   */
  close(id: string, value: Value): boolean {
    const chan = this.chan(id);
    if (chan.closed) return false;
    for (const side of ["recv", "send"] as const) {
      const how = side === "recv" ? { closed: true as const, data: value } : { error: "closed" as const };
      for (let one = this.#oldest(id, side, undefined); one; one = this.#oldest(id, side, undefined))
        this.resolve(one.state, one.select, one.case, { ok: false, ...how });
    }
    this.chans.set(id, { ...chan, explicit: true, closed: { value } });
    return true;
  }
}

export function textOf(raw: Uint8Array | undefined): Value {
  return raw === undefined ? undefined : Buffer.from(raw).toString();
}
