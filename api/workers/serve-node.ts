/**
 * Serves the calls of one worker with the node. When the worker ends, its requests end as if their clients had
 * disconnected: waits are withdrawn, hand-outs given back and backups closed.
 */
import type { Node, Waitable } from "../../cluster/node.js";
import { SlctError } from "../../protocol/errors.js";
import type { Ref } from "../../select/types.js";
import type { NodeCalls, OpenBackup, WithIndex } from "./calls.js";
import type { CallHandlers } from "./rpc.js";

type Backup = Awaited<ReturnType<Node["backup"]>>;

export interface ServedNode {
  readonly handlers: CallHandlers<NodeCalls>;
  /** Call it when the worker is gone. The connection has aborted its calls. */
  end(): void;
}

export function serveNode(node: Node): ServedNode {
  const told = async <T>(value: T | Promise<T>): Promise<WithIndex<T>> => {
    const settled = await value;
    return { value: settled, appliedIndex: node.appliedIndex };
  };
  const backups = new WorkerBackups();
  const handlers: CallHandlers<NodeCalls> = {
    submit: (_, command, mayShare) => told(node.submit(command, mayShare)),
    submitAndWait: ({ signal }, command, waitMs) =>
      told(node.submitAndWait((ref) => withRef(command, ref), { waitMs, signal })),
    sharesId: (_, request) => told(node.sharesId(request)),
    fresh: (_, freshness) => told(node.fresh(freshness)),
    state: (_, id, freshness) => told(node.state(id, freshness)),
    journal: (_, id, page, freshness) => told(node.journal(id, page, freshness)),
    chan: (_, id, freshness) => told(node.chan(id, freshness)),
    inspect: (_, question, freshness) => told(node.inspect(question, freshness)),
    states: (_, query) => told(node.states(query)),
    chans: (_, query) => told(node.chans(query)),
    watch: ({ signal }, id, until, options) => told(node.watch(id, until, { ...options, signal })),
    events: ({ signal }, query) => told(node.events({ ...query, signal })),
    cluster: () => told(node.cluster()),
    change: (_, request) => told(node.change(request)),
    pulse: async (_, worker, prefixes) => told(node.pulse(worker, prefixes)),
    hangUp: async (_, worker) => told(node.hangUp(worker)),
    ready: () => told(node.ready()),
    metrics: () => told(node.metrics()),
    backup: () => told(backups.add(node.backup())),
    piece: (_, number) => told(backups.next(number)),
    endBackup: (_, number) => told(backups.end(number)),
  };
  return { handlers, end: () => backups.endAll() };
}

function withRef(command: Waitable, ref: Ref): Waitable {
  if (command.kind === "demand") return { ...command, ref };
  return { ...command, ...(command.wait && { wait: { ...command.wait, ref } }) } as Waitable;
}

/** Open backups of one worker. */
class WorkerBackups {
  readonly #open = new Map<number, { readonly backup: Backup; readonly pieces: AsyncIterator<Uint8Array> }>();
  #number = 0;
  #ended = false;

  async add(opening: Promise<Backup>): Promise<OpenBackup> {
    const backup = await opening;
    if (this.#ended) {
      await backup.end();
      throw over();
    }
    const number = ++this.#number;
    this.#open.set(number, { backup, pieces: backup.pieces[Symbol.asyncIterator]() });
    const { clusterId, index, records, hash } = backup;
    return { number, clusterId, index, records, hash };
  }

  async next(number: number): Promise<Uint8Array | undefined> {
    const open = this.#open.get(number);
    if (open === undefined) throw over();
    const piece = await open.pieces.next();
    return piece.done === true ? undefined : piece.value;
  }

  async end(number: number): Promise<void> {
    const open = this.#open.get(number);
    this.#open.delete(number);
    await open?.backup.end();
  }

  endAll(): void {
    this.#ended = true;
    for (const number of [...this.#open.keys()]) void this.end(number);
  }
}

function over(): SlctError {
  return new SlctError("no_leader", "the backup is over");
}
