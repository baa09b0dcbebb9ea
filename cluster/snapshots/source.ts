/**
 * The sending side of snapshots, on the leader.
 *
 * A transfer begins with a read view of the store and an offer to the member, which then pulls the archive. The view is
 * kept while bytes flow, and for a lease after the last ones. When the lease ends, the transfer has failed, and the
 * member gets a new one later. Transfers do not block appends, applies or other members.
 */
import { randomUUID } from "node:crypto";
import type { Logger } from "pino";
import type { Index, NodeId, RaftStatus, Term } from "../../raft/types.ts";
import type { ArchiveHeader } from "./archive-format.ts";
import { writeArchive } from "./archive.ts";
import { CatchingUp, type Need } from "./kept-log.ts";
import type { Time } from "../environment.ts";
import type { ReadView, Store } from "../storage.ts";
import { parsePath, type SendNotice, type SnapshotNotice } from "../links.ts";

export interface SnapshotSourceOptions {
  readonly store: Pick<Store, "readView" | "flushedIndex">;
  readonly header: (view: ReadView) => Omit<ArchiveHeader, "index" | "term">;
  readonly raft: {
    readonly term: Term;
    status(): Pick<RaftStatus, "role" | "progress" | "commitIndex">;
    snapshotFailed(id: NodeId): void;
  };
  readonly send: SendNotice;
  readonly time: Time;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** Transfers at a time. Further members wait. */
const transfersMax = 4;
/**
 * A transfer fails when the member pulls nothing for this long. A member that crashed can continue within this time. One that has everything
 * has as much time to check it as it took to pull, if that is longer.
 */
const leaseMs = 60_000;
/**
 * A member that has connected again after a transfer has this long to show that it has installed the snapshot. It may
 * have crashed before it could.
 */
const installedMs = 3000;
/** An offer is repeated until the member pulls. */
const offerMs = 1000;
/** The pause after a failed transfer. It doubles with each further failure. */
const retryMs = { first: 1000, max: 60_000 };

interface Transfer {
  readonly id: string;
  readonly to: NodeId;
  /**
   * Only the member asked for it, because it lost its records but not its log. Raft does not know that it needs a
   * snapshot.
   */
  wanted: boolean;
  /** Undefined before the view is open, and after it was closed. */
  view: ReadView | undefined;
  /** The view will be of this index or a later one. */
  readonly fromIndex: Index;
  /** Undefined before the view is open. That can take long, and is not a time without a pull. */
  notice: SnapshotNotice | undefined;
  /** The current stream. A new pull ends the one before. */
  stream: symbol | undefined;
  /** How long the member took to pull the whole snapshot. It checks the snapshot before it reports. */
  tookMs: number;
  activeMs: number;
  offeredMs: number;
  bytes: number;
  /** The member has received everything, but Raft has not heard from it yet. */
  done: boolean;
  /** When the member has first connected again after it had received everything. */
  returnedMs: number | undefined;
}

export class SnapshotSource {
  readonly #options: SnapshotSourceOptions;
  readonly #transfers = new Map<NodeId, Transfer>();
  readonly #catchingUp = new CatchingUp();
  /** Members whose last transfer failed: when Raft will be told, and the number of failures in a row. */
  readonly #failed = new Map<NodeId, { atMs: number; count: number; told: boolean }>();
  #closed = false;

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
  }

  /** What members need of the log: they receive a snapshot, or catch up after one. */
  get needs(): readonly Need[] {
    const receiving = [...this.#transfers.values()].map(needOf);
    return [...receiving, ...this.#catchingUp.needs];
  }

  get count(): number {
    return this.#transfers.size;
  }

  /** Begins a transfer to `to`. @param wanted as in {@link Transfer} */
  begin(to: NodeId, wanted = false): void {
    if (this.#closed || this.#continues(to, wanted)) return;
    if (this.#transfers.size >= transfersMax) return this.#fail(to, "there are too many transfers");
    const nowMs = this.#options.time.nowMs();
    const transfer: Transfer = {
      id: randomUUID(),
      to,
      wanted,
      view: undefined,
      fromIndex: this.#options.store.flushedIndex,
      notice: undefined,
      stream: undefined,
      tookMs: 0,
      activeMs: nowMs,
      offeredMs: nowMs,
      bytes: 0,
      done: false,
      returnedMs: undefined,
    };
    this.#transfers.set(to, transfer);
    void this.#open(transfer);
  }

  /** Raft asks once, so what it asks for must not get lost in a transfer that only the member asked for. */
  #continues(to: NodeId, wanted: boolean): boolean {
    const transfer = this.#transfers.get(to);
    if (transfer === undefined || wanted || !transfer.wanted) return transfer !== undefined;
    // The member has received the whole snapshot, and needs a newer one.
    if (transfer.done) this.#drop(transfer);
    transfer.wanted = false;
    return !transfer.done;
  }

  onNotice(from: NodeId, notice: SnapshotNotice): void {
    const transfer = this.#transfers.get(from);
    if (notice.step === "wanted") {
      // Raft begins transfers for members that need compacted entries. This member needs none, so the transfer begins
      // here.
      if (this.#options.raft.status().role === "leader" && !this.#isPaused(from)) this.begin(from, true);
      return;
    }
    if (transfer?.id !== notice.id) return;
    if (notice.step === "done") this.#finish(transfer);
    if (notice.step === "failed") this.#end(transfer, "the member gave it up");
  }

  /** The link to `to` was opened again. Repeats the offer, which may be lost. */
  onLink(to: NodeId): void {
    const transfer = this.#transfers.get(to);
    if (transfer?.done) transfer.returnedMs ??= this.#options.time.nowMs();
    if (transfer !== undefined) this.#offer(transfer);
  }

  /** The bytes that member `by` asks for; undefined if the transfer does not exist or has ended. */
  pull(by: NodeId, path: string): AsyncIterable<Uint8Array> | undefined {
    const asked = parsePath(path);
    const transfer = this.#transfers.get(by);
    if (asked === undefined || transfer?.id !== asked.id || transfer.view === undefined) return undefined;
    const stream = Symbol("stream");
    transfer.stream = stream;
    return this.#stream(transfer, { view: transfer.view, stream, after: asked.after });
  }

  tick(): void {
    if (this.#transfers.size === 0 && this.#failed.size === 0 && this.#catchingUp.needs.length === 0) return;
    const { raft, time } = this.#options;
    const { role, progress, commitIndex } = raft.status();
    const nowMs = time.nowMs();
    for (const transfer of [...this.#transfers.values()]) {
      const needed =
        role === "leader" && (transfer.wanted ? !transfer.done : progress[transfer.to]?.mode === "snapshot");
      if (!needed && transfer.done) this.#catchingUp.add(transfer.to, needOf(transfer), nowMs);
      if (!needed) this.#drop(transfer);
      else if (nowMs - (transfer.returnedMs ?? nowMs) > installedMs)
        this.#end(transfer, "the member has returned without it");
      else if (transfer.notice !== undefined && nowMs - transfer.activeMs > Math.max(leaseMs, transfer.tookMs))
        this.#end(transfer, "nothing was pulled for too long");
      else if (nowMs - Math.max(transfer.activeMs, transfer.offeredMs) >= offerMs) this.#offer(transfer);
    }
    this.#catchingUp.observe({ progress, commitIndex }, nowMs);
    for (const [to, failure] of this.#failed) {
      if (role !== "leader") this.#failed.delete(to);
      if (failure.told || nowMs < failure.atMs) continue;
      failure.told = true;
      raft.snapshotFailed(to);
    }
  }

  close(): void {
    this.#closed = true;
    for (const transfer of [...this.#transfers.values()]) this.#drop(transfer);
  }

  async #open(transfer: Transfer): Promise<void> {
    const { store, raft } = this.#options;
    try {
      const view = await store.readView();
      if (this.#transfers.get(transfer.to) !== transfer) return void (await view.close());
      transfer.view = view;
      transfer.activeMs = this.#options.time.nowMs();
      const { index, term: lastTerm } = view;
      transfer.notice = { step: "offer", id: transfer.id, term: raft.term, index, lastTerm };
      this.#offer(transfer);
    } catch (error) {
      // The store reports its failures itself.
      this.#end(transfer, `no view of the records: ${(error as Error).message}`);
    }
  }

  #offer(transfer: Transfer): void {
    if (transfer.notice === undefined || transfer.view === undefined) return;
    transfer.offeredMs = this.#options.time.nowMs();
    this.#options.send(transfer.to, transfer.notice);
  }

  async *#stream(
    transfer: Transfer,
    { view, stream, after }: { view: ReadView; stream: symbol; after: string },
  ): AsyncGenerator<Uint8Array> {
    const { header, time, logger } = this.#options;
    logger.info(
      { event: "snapshot.sending", node: transfer.to, index: view.index, resumed: after !== "" },
      "a snapshot is pulled",
    );
    const beganMs = time.nowMs();
    try {
      for await (const piece of writeArchive(view, header(view), after)) {
        if (transfer.stream !== stream) throw new Error("this transfer continues elsewhere");
        transfer.activeMs = time.nowMs();
        transfer.bytes += piece.length;
        yield piece;
      }
      transfer.tookMs = time.nowMs() - beganMs;
    } finally {
      transfer.activeMs = time.nowMs();
    }
  }

  /** Closes the view. The log behind it is kept until Raft hears from the member. */
  #finish(transfer: Transfer): void {
    const { logger } = this.#options;
    const { to, bytes, notice } = transfer;
    logger.info({ event: "snapshot.sent", node: to, index: notice?.index, bytes }, "a snapshot has arrived");
    transfer.done = true;
    transfer.activeMs = this.#options.time.nowMs();
    this.#failed.delete(to);
    this.#closeView(transfer);
  }

  #end(transfer: Transfer, reason: string): void {
    this.#drop(transfer);
    this.#fail(transfer.to, reason);
  }

  #fail(to: NodeId, reason: string): void {
    const { logger, time } = this.#options;
    const count = (this.#failed.get(to)?.count ?? 0) + 1;
    const pauseMs = Math.min(retryMs.max, retryMs.first * 2 ** (count - 1));
    this.#failed.set(to, { atMs: time.nowMs() + pauseMs, count, told: false });
    logger.warn({ event: "snapshot.failed", node: to, reason, pauseMs }, "a snapshot did not arrive");
  }

  #isPaused(to: NodeId): boolean {
    const failure = this.#failed.get(to);
    return failure !== undefined && this.#options.time.nowMs() < failure.atMs;
  }

  #drop(transfer: Transfer): void {
    this.#transfers.delete(transfer.to);
    transfer.stream = undefined;
    this.#closeView(transfer);
  }

  #closeView(transfer: Transfer): void {
    transfer.stream = undefined;
    // The store reports its failures itself.
    transfer.view?.close().catch(() => undefined);
    transfer.view = undefined;
  }
}

function needOf({ notice, fromIndex, bytes }: Transfer): Need {
  return { index: notice?.index ?? fromIndex, snapshotBytes: bytes };
}
