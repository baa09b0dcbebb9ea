/**
 * The records as one inspection reads them. The reader counts the work, and hides the names that the token may not
 * read.
 *
 * The node applies entries between the steps of an inspection, so any record may be gone in the next step.
 */
import { chanSeen } from "../../select/channels/chan.ts";
import { changesOf, type Change } from "../../select/states/history.ts";
import { keys } from "../../select/keys.ts";
import { chanIn } from "../../select/states/packed.ts";
import { plainRequest } from "../../select/types.ts";
import type { Chan, State, Waiter } from "../../select/types.ts";
import type { View } from "../../select/view.ts";
import type { PartyOut, WaitOut } from "../../protocol/http/inspection.ts";
import { groupOf, type Side, type Traffic } from "./traffic.ts";

/** The most work for one step, for a page, and for a request. The unit is the read of a small record. */
const stepWork = 200;
const pageWork = 10_000;
const workMax = 40_000;
const bytesPerWork = 2048;

export interface Paging {
  readonly cursor?: string;
  readonly limit: number;
}

export class Reader {
  readonly traffic: Traffic;
  /** The waits of the states that this inspection has met. */
  readonly waits = new Map<State, readonly WaitOut[]>();
  /** False once something was left out. */
  isComplete = true;
  readonly #records: Pick<View, "get">;
  readonly #visible: readonly string[];
  readonly #changes = new Map<State, readonly Change[]>();
  #work = 0;
  #stepEnd = stepWork;

  /** @param visible prefixes of the names that may be shown */
  constructor(records: Pick<View, "get">, traffic: Traffic, visible: readonly string[] = [""]) {
    this.#records = records;
    this.traffic = traffic;
    this.#visible = visible;
  }

  get<T>(key: string): T | undefined {
    this.#work += 1;
    return this.#records.get(key) as T | undefined;
  }

  /** Counts work that is more than a small read. */
  spend(bytes = 0): void {
    this.#work += 1 + bytes / bytesPerWork;
  }

  /** Whether the caller has to yield. */
  endsStep(): boolean {
    if (this.#work < this.#stepEnd) return false;
    this.#stepEnd = this.#work + stepWork;
    return true;
  }

  endsPage(): boolean {
    return this.#work >= pageWork;
  }

  /** Whether the caller has to leave out the rest. */
  givesUp(): boolean {
    if (this.#work >= workMax) this.isComplete = false;
    return this.#work >= workMax;
  }

  sees(name: string): boolean {
    return this.#visible.some((prefix) => name.startsWith(prefix));
  }

  state(id: string): State | undefined {
    const state = this.sees(id) ? this.get<State>(keys.state(id)) : undefined;
    this.#work += (state?.selects.length ?? 0) >> 2;
    return state;
  }

  chan(id: string): Chan | undefined {
    const chan = chanIn(this, id);
    return chan?.owners ? chanSeen(chan, (key) => this.get(key)) : chan;
  }

  /** The waiter with this key, if it is in this queue. */
  waiter(chan: Chan, side: Waiter["side"], key: string): Waiter | undefined {
    const { head, sole } = chan[`${side}q`];
    if (sole) return head === key ? { ...sole, chan: chan.id, side } : undefined;
    const waiter = this.get<Waiter>(key);
    return waiter?.chan === chan.id && waiter.side === side ? waiter : undefined;
  }

  changes(state: State): readonly Change[] {
    const changes = this.#changes.get(state) ?? changesOf(this, state);
    this.#changes.set(state, changes);
    return changes;
  }

  party(id: string): PartyOut {
    if (id === plainRequest) return { Kind: "request" };
    if (!this.sees(id)) return { Kind: "hidden" };
    const state = this.state(id);
    return { Kind: "state", ID: id, ...(state && { Status: state.status }) };
  }

  /** The use of channels with similar names, if the token may read all of them. */
  similar(chan: string, side: "send" | "recv"): Side | undefined {
    const group = groupOf(chan);
    return this.sees(group.split("*")[0] ?? "") ? this.traffic.groups.get(group)?.[side] : undefined;
  }
}
