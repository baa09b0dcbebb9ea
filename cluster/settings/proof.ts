/**
 * Proves that the members see one store. Each one writes an empty object with a random name, and tells the others that
 * name in its status. A member that does not find the object has another store, as when a shared disk is not mounted.
 * It tells that too, because a member with an old copy of the store finds the objects of all others there.
 */
import { createHash, randomBytes } from "node:crypto";
import type { NodeId } from "../../raft/types.ts";
import { proofsPrefix } from "../backup/names.ts";
import type { Time } from "../environment.ts";
import type { ObjectStore } from "../object-store/store.ts";

export interface ProofParts {
  readonly store: ObjectStore;
  readonly clusterId: string;
  readonly mark: string;
  readonly self: NodeId;
  readonly time: Pick<Time, "nowMs">;
  /** The cluster has no other member. */
  readonly isAlone: () => boolean;
  /** This node has a new proof or verdict to tell. */
  readonly onWritten: () => void;
}

interface Seen {
  readonly proof: string;
  readonly sinceMs: number;
  misses: number;
  isFound: boolean;
  /** What the member says of the proofs of others: see {@link verdictOf}. */
  verdicts: readonly string[];
}

/** How often a node looks whether its own object is still there. */
const ownMs = 10_000;
const retryMs = 1000;
/** One miss is normal after a restart of the member, which replaces its object. */
const missesMax = 2;
/** A member counts as unchecked for at most this long, because its store may fail. */
const uncheckedMsMax = 5000;

export class Proof {
  readonly #parts: ProofParts;
  /** Begins each proof, so that one for an earlier URL is not looked for in this store. */
  readonly #urlHash: string;
  readonly #stop = new AbortController();
  readonly #seen = new Map<NodeId, Seen>();
  readonly #sinceMs: number;
  #own = "";
  #ownDueMs = -Infinity;
  #dueMs = -Infinity;
  #isBusy = false;

  constructor(parts: ProofParts) {
    this.#parts = parts;
    this.#sinceMs = parts.time.nowMs();
    this.#urlHash = createHash("sha256").update(parts.store.url).digest("hex").slice(0, 8);
  }

  get store(): ObjectStore {
    return this.#parts.store;
  }

  /** The proof of this node and its verdicts, separated by spaces. Empty until this node has written its object. */
  get text(): string {
    const judged = this.#seen.values().filter((one) => one.isFound || isMissed(one));
    return [this.#own, ...judged.map((one) => verdictOf(one.proof, one.isFound))].join(" ");
  }

  /** The members whose objects this node does not find. */
  get strangers(): NodeId[] {
    return [...this.#seen].filter(([, one]) => isMissed(one)).map(([id]) => id);
  }

  /** The members that do not find the object of this node. */
  get deniers(): NodeId[] {
    return [...this.#seen].filter(([, one]) => one.verdicts.includes(verdictOf(this.#own, false))).map(([id]) => id);
  }

  get hasUnchecked(): boolean {
    const sinceMsMin = this.#parts.time.nowMs() - uncheckedMsMax;
    // A node that has just started can be ready before it has the status of any member.
    if (this.#seen.size === 0) return !this.#parts.isAlone() && this.#sinceMs > sinceMsMin;
    const isJudged = (one: Seen) =>
      isMissed(one) ||
      (one.isFound && [true, false].some((isFound) => one.verdicts.includes(verdictOf(this.#own, isFound))));
    return this.#seen.values().some((one) => !isJudged(one) && one.sinceMs > sinceMsMin);
  }

  /** @param told the `text` of the other members that respond */
  tick(told: ReadonlyMap<NodeId, string>): void {
    const nowMs = this.#parts.time.nowMs();
    for (const id of this.#seen.keys()) if (!told.has(id)) this.#seen.delete(id);
    for (const [id, text] of told) {
      const [proof = "", ...verdicts] = text.split(" ");
      const known = this.#seen.get(id);
      if (known?.proof === proof) {
        known.verdicts = verdicts;
        continue;
      }
      this.#seen.set(id, { proof, sinceMs: nowMs, misses: 0, isFound: false, verdicts });
      // The member may have written again because the store was emptied.
      this.#dueMs = this.#ownDueMs = -Infinity;
    }
    if (this.#isBusy || told.size === 0 || nowMs < this.#dueMs) return;
    this.#isBusy = true;
    this.#dueMs = nowMs + retryMs;
    // A store that fails has an alarm of its own.
    void this.#check()
      .catch(() => undefined)
      .finally(() => (this.#isBusy = false));
  }

  close(): void {
    this.#stop.abort();
  }

  async #check(): Promise<void> {
    const { self, time } = this.#parts;
    if (time.nowMs() >= this.#ownDueMs) {
      this.#ownDueMs = time.nowMs() + ownMs;
      if (this.#own === "" || !(await this.#has(self, this.#own))) await this.#write();
    }
    for (const [id, seen] of this.#seen) {
      if (seen.isFound || !/^[0-9a-f]{24}$/.test(seen.proof) || !seen.proof.startsWith(this.#urlHash)) continue;
      seen.isFound = await this.#has(id, seen.proof);
      if (seen.isFound || ++seen.misses === missesMax) this.#parts.onWritten();
    }
  }

  async #has(id: NodeId, proof: string): Promise<boolean> {
    return (await this.store.size(this.#prefixOf(id) + proof, { signal: this.#stop.signal })) !== undefined;
  }

  async #write(): Promise<void> {
    const { store, self, onWritten } = this.#parts;
    const { signal } = this.#stop;
    const proof = this.#urlHash + randomBytes(8).toString("hex");
    const prefix = this.#prefixOf(self);
    await store.put(prefix + proof, new Uint8Array(), { signal });
    this.#own = proof;
    // This may be another store than the one in which the others were found.
    for (const seen of this.#seen.values()) seen.isFound = false;
    onWritten();
    // A node may lack the right to delete, and an object that stays does no harm.
    for await (const { key } of store.list(prefix, { signal }))
      if (key !== prefix + proof) await store.delete(key, { signal }).catch(() => undefined);
  }

  #prefixOf(id: NodeId): string {
    const { clusterId, mark } = this.#parts;
    return `${clusterId}/${proofsPrefix}${mark.slice(0, 8)}-${id}/`;
  }
}

function isMissed({ isFound, misses }: Seen): boolean {
  return !isFound && misses >= missesMax;
}

/** Says whether a member has found the object of this proof. */
function verdictOf(proof: string, isFound: boolean): string {
  return `${isFound ? "+" : "-"}${proof.slice(-8)}`;
}
