/**
 * Gives tool calls the IDs that people and browsers see. The model keeps its own.
 *
 * A decision names this ID, so once a person was asked, no other call of the run may have it. Many models repeat their
 * IDs. A call keeps the model's ID only where that is certainly unused, because programs may rely on it. Otherwise it
 * gets a random suffix. The ID is stored with the tool and the input in the answer of the model, and never changes.
 */
import { randomHex } from "../client/request.js";
import type { RunContext } from "../workflow/context.js";
import type { Instance, OwnContext } from "../workflow/instance.js";
import type { Call } from "./types.js";

/** The IDs that people were asked about are kept in `p.vars`, because that outlives the iterations of a loop. */
const variable = "approvalIds";
/** When this many IDs are remembered, every further call gets a suffix. */
const askedMax = 16;
/** Other IDs would make the name of an inbox too long, or hard to type. */
const usable = /^[\w.:-]{1,80}$/;
const suffixBytes = 6;

export function withSuffix(id: string): string {
  return `${id}-${randomHex(suffixBytes)}`;
}

/** For each agent that runs at the moment, the IDs of its calls. */
const agentsOf = new WeakMap<Instance, Set<Set<string>>>();

/** Runs an agent, and keeps agents that run at the same time from using its IDs. */
export async function withOwnIds<T>(p: RunContext, agent: (ownIds: Set<string>) => Promise<T>): Promise<T> {
  const { instance } = p as OwnContext;
  const agents = agentsOf.get(instance) ?? new Set<Set<string>>();
  const ownIds = new Set<string>();
  agentsOf.set(instance, agents.add(ownIds));
  return agent(ownIds).finally(() => agents.delete(ownIds));
}

function askedIn({ vars }: RunContext): readonly string[] {
  return (vars[variable] as readonly string[] | undefined) ?? [];
}

/**
 * Remembers the ID of a call that a person is asked about. An ID with a suffix never comes again, so it is left out.
 */
export function rememberAsked(p: RunContext, { toolCallId: id, shownId }: Call): void {
  const asked = askedIn(p);
  if (id === shownId && asked.length < askedMax && !asked.includes(id)) p.vars[variable] = [...asked, id];
}

/** The IDs of one attempt of a model call. */
export class CallIds {
  readonly #p: OwnContext;
  readonly #ownIds: Set<string>;
  readonly #latest = new Map<string, string>();
  readonly #complete = new Set<string>();

  constructor(p: RunContext, ownIds: Set<string>) {
    this.#p = p as OwnContext;
    this.#ownIds = ownIds;
  }

  /**
   * Call this at the start of a tool call, and when the call is whole. After a whole call, the same ID means another
   * call.
   */
  begin(id: string, isWhole: boolean): void {
    const isRepeated = this.#complete.delete(id);
    if (isRepeated || !this.#latest.has(id)) {
      const stem = usable.test(id) ? id : "call";
      const keepsId = !isRepeated && stem === id && this.#isUnused(id);
      if (keepsId) this.#ownIds.add(id);
      this.#latest.set(id, keepsId ? id : withSuffix(stem));
    }
    if (isWhole) this.#complete.add(id);
  }

  of(id: string): string {
    return this.#latest.get(id) ?? id;
  }

  /**
   * Whether no other call can have this ID. That is never certain after a retry, a reset or a fork, which make a run
   * forget some of its questions, nor in a run that may repeat an earlier one.
   */
  #isUnused(id: string): boolean {
    const { instance } = this.#p;
    const asked = askedIn(this.#p);
    const isOfOtherAgent = [...(agentsOf.get(instance) ?? [])].some((ids) => ids !== this.#ownIds && ids.has(id));
    const { retried, mayRepeat } = instance.run.data;
    return (retried ?? mayRepeat) === undefined && !isOfOtherAgent && asked.length < askedMax && !asked.includes(id);
  }
}
