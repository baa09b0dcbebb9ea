/**
 * Faults as data, so that a run can be repeated with all of its faults or with some of them.
 *
 * A run without a schedule draws random faults and records each one. A run with a schedule repeats exactly those. Each
 * fault is independent of the others (a crash includes the time until the restart), so any subset is possible.
 */
import type { NodeId } from "../../../raft/types.ts";

export type Fault =
  | {
      readonly kind: "crash";
      readonly atMs: number;
      readonly node: NodeId;
      readonly forMs: number;
      /** Whether the current write reaches the disk. */
      readonly write: "kept" | "lost";
      /**
       * Only the process ends, not the machine: frames already sent are delivered, and the other nodes learn at once that
       * the process has ended.
       */
      readonly polite: boolean;
    }
  | { readonly kind: "pause"; readonly atMs: number; readonly node: NodeId; readonly forMs: number }
  /** Cuts the network in these directions. */
  | {
      readonly kind: "cut";
      readonly atMs: number;
      readonly links: readonly (readonly [from: NodeId, to: NodeId])[];
      readonly forMs: number;
    }
  | {
      readonly kind: "clog";
      readonly atMs: number;
      readonly from: NodeId;
      readonly to: NodeId;
      readonly forMs: number;
    }
  /** Breaks both connections in one direction. */
  | { readonly kind: "reset"; readonly atMs: number; readonly from: NodeId; readonly to: NodeId }
  | { readonly kind: "step"; readonly atMs: number; readonly node: NodeId; readonly byMs: number }
  /** Delays writes. */
  | { readonly kind: "stall"; readonly atMs: number; readonly node: NodeId; readonly forMs: number }
  /** Makes the next write fail. `landed`: its data are on the disk nevertheless. */
  | {
      readonly kind: "diskError";
      readonly atMs: number;
      readonly node: NodeId;
      readonly landed: boolean;
      readonly forMs: number;
    }
  /** Makes every write fail for this time. */
  | { readonly kind: "diskFull"; readonly atMs: number; readonly node: NodeId; readonly forMs: number }
  /** Damages a record of the log. The node finds that at its next start at the latest. */
  | { readonly kind: "rot"; readonly atMs: number; readonly node: NodeId }
  /** Damages the applied records. The process ends and is started again without them. */
  | { readonly kind: "spoil"; readonly atMs: number; readonly node: NodeId; readonly forMs: number }
  /** Empties the data directory. The node comes back under its old ID. */
  | { readonly kind: "wipe"; readonly atMs: number; readonly node: NodeId; readonly forMs: number }
  /** Starts a node with an empty disk and adds it; removes a node; hands leadership over to a node. */
  | { readonly kind: "join" | "remove" | "transfer"; readonly atMs: number; readonly node: NodeId }
  /** Loses the `number`-th Raft message of a link, or delivers it once more later. */
  | { readonly kind: "drop"; readonly link: number; readonly number: number }
  | { readonly kind: "replay"; readonly link: number; readonly number: number; readonly afterMs: number }
  /** Fires a site of buggify.ts at its `number`-th pass. */
  | { readonly kind: "buggify"; readonly site: string; readonly number: number };

/** Faults that happen at a certain time, not to a message or at a site. */
export type TimedFault = Extract<Fault, { readonly atMs: number }>;

/** The faults to cause, and those that have happened. */
export class Schedule {
  /** The faults in the order in which they happened. */
  readonly realised: Fault[] = [];
  readonly #given: readonly Fault[] | undefined;
  readonly #drops = new Set<string>();
  readonly #replays = new Map<string, number>();
  readonly #sites = new Set<string>();

  constructor(given: readonly Fault[] | undefined) {
    this.#given = given;
    for (const fault of given ?? []) {
      if (fault.kind === "drop") this.#drops.add(`${fault.link} ${fault.number}`);
      else if (fault.kind === "replay") this.#replays.set(`${fault.link} ${fault.number}`, fault.afterMs);
      else if (fault.kind === "buggify") this.#sites.add(`${fault.site} ${fault.number}`);
    }
  }

  /** Undefined if faults are drawn at random. */
  get timed(): readonly TimedFault[] | undefined {
    return this.#given?.filter((fault): fault is TimedFault => "atMs" in fault);
  }

  record(fault: Fault): void {
    this.realised.push(fault);
  }

  /** @param drawn decides in a run without a schedule */
  drops(link: number, number: number, drawn: () => boolean): boolean {
    const happens = this.#given === undefined ? drawn() : this.#drops.has(`${link} ${number}`);
    if (happens) this.record({ kind: "drop", link, number });
    return happens;
  }

  replays(link: number, number: number, drawn: () => number | undefined): number | undefined {
    const afterMs = this.#given === undefined ? drawn() : this.#replays.get(`${link} ${number}`);
    if (afterMs !== undefined) this.record({ kind: "replay", link, number, afterMs });
    return afterMs;
  }

  fires(site: string, number: number, drawn: () => boolean): boolean {
    const happens = this.#given === undefined ? drawn() : this.#sites.has(`${site} ${number}`);
    if (happens) this.record({ kind: "buggify", site, number });
    return happens;
  }
}
