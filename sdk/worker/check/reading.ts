/**
 * The requests of a check. All of them only read.
 */
import type { Json, StateOut } from "../../../protocol/http/responses.ts";
import type { DefinitionOut } from "../../../protocol/definitions.ts";
import { isRunData } from "../../../runs/format/format.ts";
import { prefixOf } from "../../../protocol/names.ts";
import { labelOf } from "../../../runs/format/operation.ts";
import { isEnvelope, runOf, type RunData, type RunningData } from "../../../runs/format/run.ts";
import { upTo } from "../../../protocol/serves.ts";
import type { Client } from "../../client.ts";
import type { CallOptions } from "../../client/http/request.ts";
import type { ListStatesOptions, StateFilter, WholeState } from "../../client/states/states.ts";
import { storesOf } from "../../client/runs/access.ts";
import type { Codecs } from "../../values/codecs/codec.ts";
import { read, readResults, type Coding } from "../../values/codecs/coding.ts";
import { SlctError, ignoring } from "../../values/errors.ts";
import { isRecord } from "../../values/options.ts";
import { withJournal } from "../../values/stored/stored.ts";

/** The most states in one page. The service also ends a page at a certain size. */
const pageStates = 250;

export class Reader {
  readonly #client: Client;
  readonly #codingOf: (id: string) => Coding;
  readonly #call: CallOptions;

  constructor(client: Client, codecs: Codecs, call: CallOptions, readBytesMax: (id: string) => number | undefined) {
    this.#client = client;
    this.#codingOf = (id) => ({ codecs, ...storesOf(client), options: call, readBytesMax: readBytesMax(id) });
    this.#call = call;
  }

  async countOpen(filter: StateFilter): Promise<number> {
    const { Counts } = await this.#client.countStates({ ...filter, ...this.#call });
    return Counts.waiting + Counts.pending + Counts.running + Counts.paused;
  }

  /** Lists the open states. It is one list by ID, so that no run is missed because its status changes meanwhile. */
  async *open(filter: StateFilter): AsyncGenerator<StateOut> {
    for await (const state of this.#states({ ...filter, status: "open" })) yield state;
  }

  /** Lists the states that have changed last, as long as `wantsMore` is true for their number so far. */
  async *newest(filter: ListStatesOptions, wantsMore: (count: number) => boolean): AsyncGenerator<StateOut> {
    let count = 0;
    for await (const state of this.#states({ ...filter, order: "newest" })) {
      if (!wantsMore(count++)) return;
      yield state;
    }
  }

  #states(filter: ListStatesOptions): AsyncGenerator<StateOut> {
    return this.#client.states({ ...filter, ...this.#call, limit: pageStates });
  }

  /** The state as it is now. Undefined if it was deleted. */
  again({ ID }: StateOut): Promise<WholeState | undefined> {
    return this.#client.getState(ID, this.#call).catch(ignoring("not_found"));
  }

  /** The state with its journal. That is a newer state if the run has dropped entries meanwhile. */
  async whole(state: StateOut): Promise<WholeState | undefined> {
    if (!state.JournalLength) return state;
    const Journal = await this.#client.getJournal(state, this.#call).catch(ignoring("not_found"));
    return Journal ? { ...state, Journal } : this.again(state);
  }

  /**
   * The decoded data of a run. Undefined if the state is not a run.
   * @throws SlctError if it cannot be read
   */
  async dataOf({ ID, Data }: StateOut): Promise<RunData | undefined> {
    const data: unknown = await read(this.#codingOf(ID), Data);
    if (isRunData(data)) return data;
    const isLikeRun = isRecord(data) && ["process", "version", "seed", "turn"].every((member) => member in data);
    if (!isLikeRun) return undefined;
    throw new SlctError("bad_answer", "its layout is unknown to this SDK");
  }

  /** What the run has kept, with its journal. @throws SlctError if it cannot be read */
  async runOf({ ID, Journal = [] }: WholeState, data: RunData): Promise<RunningData | undefined> {
    const kept = runOf(data);
    return kept && !isEnvelope(kept) ? withJournal(kept, this.#codingOf(ID), Journal) : undefined;
  }

  /** @throws SlctError if a result cannot be read */
  async withDecodedResults(state: StateOut): Promise<StateOut> {
    return { ...state, Results: await readResults(this.#codingOf(state.ID), state.Results) };
  }

  /**
   * The state as the next worker would get it. A deployment may end the worker that holds it, so a current lease counts
   * as a lost delivery.
   */
  async delivered(state: StateOut, { turn }: RunningData): Promise<StateOut> {
    if (state.Status === "waiting") return state;
    if (state.Status !== "running") {
      const why = await this.#client.why(state.ID, this.#call).catch(ignoring("not_found"));
      return { ...state, Attempt: (why?.Attempt ?? 0) + 1 };
    }
    const run = await this.#client.run(state.ID).get(this.#call).catch(ignoring("not_found", "bad_answer"));
    const now = run?.Version === state.Version ? (run.Now ?? []) : [];
    const steps = now.filter(({ Kind, Status }) => Kind === "step" && Status === "running");
    const begun = steps.map(({ Op, Name = "" }): Json => ({ op: Op, is: labelOf({ kind: "step", name: Name }), turn }));
    return { ...state, Attempt: 2, ...(begun.length > 0 && { LastDetails: { begun } }) };
  }

  /** The definitions that workers have declared. The list is empty if the token may not read them. */
  async definitions(): Promise<readonly DefinitionOut[]> {
    return (await this.#client.listDefinitions(this.#call).catch(ignoring("forbidden"))) ?? [];
  }

  /** The versions of a workflow that workers have now, as far as one node knows. */
  async servedVersions(name: string): Promise<string[]> {
    const asked = this.#client.listWorkers({ prefix: prefixOf(name), ...this.#call });
    const { Workers = [] } = (await asked.catch(ignoring("forbidden"))) ?? {};
    const types = Workers.flatMap(({ Active, Types }) => (Active ? Types : []));
    const offers = types.flatMap(({ Type, Serves = [] }) => (Type === name ? Serves : []));
    return offers.filter((one) => !one.startsWith(upTo("")));
  }
}
