/**
 * Goes up from a run to the runs that have started it, and reads no journal.
 *
 * A run knows its parent. If that run is deleted, has kept only its result or is hidden by a codec, the runs below it
 * have noted its origin. Otherwise the history of its state may still have the parent.
 */
import { splitId } from "../../../protocol/frozen/names.ts";
import type { StateOut } from "../../../protocol/http/responses.ts";
import { originsOf, type Origin } from "../../format/repairs/ancestry.ts";
import { viewOf, type RunView } from "../../views/summary.ts";
import type { StateApi } from "../service.ts";
import { apart, checkReadable, decodeRun, ignoring } from "../states.ts";

/** One run on the way up. */
export interface Ancestor {
  /** The ID has no namespace. */
  readonly id: string;
  /** Undefined if the run is gone, or if this client may not read it. */
  readonly view: RunView | undefined;
  /** Undefined if no run has started this one, or if nothing tells which. */
  readonly origin: Origin | undefined;
  /** When the run was created. For a run that is gone, this is the time of a run below it. */
  readonly createdMs: number;
}

/** The history of a state keeps this many changes. */
const changesMax = 100;

export class Ancestors {
  readonly #service: StateApi;
  readonly #space: string;
  /** What the runs that were read have noted about themselves and the runs above them. */
  readonly #noted = new Map<string, Pick<Ancestor, "origin" | "createdMs">>();

  constructor(service: StateApi, space: string) {
    this.#service = service;
    this.#space = space;
  }

  /** Yields the run itself first. After restarts, two runs can be the parents of each other, so each comes only once. */
  async *from(start: string): AsyncGenerator<Ancestor> {
    const visited = new Set<string>();
    for (let id: string | undefined = start; id !== undefined && !visited.has(id);) {
      visited.add(id);
      const ancestor: Ancestor = await this.read(id);
      yield ancestor;
      id = ancestor.origin?.parent;
    }
  }

  /** Read a run before its parent, because only the lower run may know the origin of the higher one. */
  read(id: string): Promise<Ancestor> {
    return apart(this.#service, async (own) => {
      const state = await own.getState(this.#space + id).catch(ignoring("forbidden", "bad_id"));
      const view = state && (await viewEvenIfHidden(own, state));
      const noted = this.#noted.get(id);
      if (view === undefined) return { id, view, origin: noted?.origin, createdMs: noted?.createdMs ?? Infinity };
      this.#note(view);
      const origin = view.run ? originsOf(view.run)[0] : (noted?.origin ?? (await originInHistory(own, view)));
      return { id, view, origin, createdMs: view.state.CreatedAt };
    });
  }

  #note({ ownId, run, state }: RunView): void {
    let id = ownId;
    for (const origin of run ? originsOf(run) : []) {
      this.#noted.set(id, { origin, createdMs: state.CreatedAt });
      id = origin.parent;
    }
  }
}

/** An earlier run with the ID of the parent may have left children, so the times of creation are compared too. */
export function isStartedBy(parent: RunView, { origin, createdMs }: Ancestor): boolean {
  return origin?.parent === parent.ownId && createdMs >= parent.state.CreatedAt;
}

/** Other programs may have codecs that this client lacks. The view of such a run has only what its state tells. */
export function viewEvenIfHidden(service: StateApi, state: StateOut): Promise<RunView | undefined> {
  return decodeRun(service, state).catch(() => viewOf(state));
}

/** @throws `encoded` if a codec hides this run */
export async function checkNotHidden(service: StateApi, id: string): Promise<void> {
  const state = await service.getState(id);
  const view = state && (await viewEvenIfHidden(service, state));
  if (view) checkReadable(service, view);
}

async function originInHistory(service: StateApi, { state }: RunView): Promise<Origin | undefined> {
  const reading = service.inspect("history", state.ID, { limit: changesMax });
  const history = await reading.catch(ignoring("not_found", "forbidden", "not_ready"));
  const parent = history?.Changes.find(({ Kind }) => Kind === "created")?.Other;
  return parent?.Kind === "state" && parent.ID !== undefined ? { parent: splitId(parent.ID).id } : undefined;
}
