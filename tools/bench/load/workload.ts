/** The interfaces of a workload and of a subject, which is a cluster of slct or of a peer. */

/** The loop body of one worker. @returns the number of completed operations @throws WrongResponse */
export type Step<C> = (connection: C, worker: number, round: number) => Promise<number>;

export interface Workload<C> {
  readonly name: string;
  /** Number of concurrent workers; each has its own connection. */
  readonly workers: number;
  /** Without it, every operation must be on disk before it is served. */
  readonly readsOnly?: true;
  /** Any worker can do any round, so the workload can run in an open loop. */
  readonly independent?: true;
  readonly setup?: (connection: C) => Promise<void>;
  readonly step: Step<C>;
  /** Ends what the steps started. */
  readonly finish?: () => Promise<void>;
  /** More figures, read at the end. */
  readonly figures?: () => Readonly<Record<string, number>>;
}

export interface Closable {
  close(): void;
}

export interface Subject<C extends Closable> {
  readonly name: string;
  /** Process ids of the nodes. */
  readonly pids: readonly number[];
  /** Opens a connection. The workers are spread over all nodes. */
  open(worker: number): Promise<C>;
  /** Number of synced writes of all nodes since their start; NaN if the subject does not count them. */
  syncs(): Promise<number>;
  stop(): Promise<void>;
}

export class WrongResponse extends Error {}

/** @throws WrongResponse */
export function expectResponse(condition: boolean, what: string, seen: unknown): asserts condition {
  if (!condition) throw new WrongResponse(`wrong response to ${what}: ${String(seen).slice(0, 300)}`);
}

const firstBytes = 16;

/** Whether `whole` contains `part`. It only looks where the first bytes of `part` first occur, which costs less CPU. */
export function contains(whole: Buffer, part: Buffer): boolean {
  const at = whole.indexOf(part.subarray(0, firstBytes));
  return at >= 0 && whole.length >= at + part.length && whole.compare(part, 0, part.length, at, at + part.length) === 0;
}

const run = Date.now().toString(36);
let names = 0;

/** A prefix that no other call returns, in this run or another one. */
export function freshPrefix(name: string): string {
  return `${name}-${run}-${names++}`;
}

export function textOf(bytes: number): string {
  return "x".repeat(bytes);
}
