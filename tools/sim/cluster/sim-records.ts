/**
 * Applied records on a simulated disk, in memory.
 */
import { readConfiguration } from "../../../cluster/members/configuration.ts";
import { decodeRecord } from "../../../cluster/store/record.ts";
import type { LogStore } from "../../../cluster/storage.ts";
import type { Configuration } from "../../../raft/types.ts";
import { invariant } from "../../../protocol/frozen/invariant.ts";
import type { DiskRecords, OpenRecords, RecordsHost } from "./disk-records.ts";
import { SimIncoming } from "./snapshots.ts";
import { SimStore } from "./store.ts";
import { StoredRecords } from "./stored-records.ts";

export class SimRecords implements DiskRecords {
  readonly #disk = new StoredRecords();
  #store: SimStore | undefined;

  get mark(): StoredRecords["mark"] {
    return this.#disk.mark;
  }

  get configuration(): Configuration | undefined {
    return readConfiguration(this.#disk.records);
  }

  async open(host: RecordsHost): Promise<OpenRecords> {
    const isInstalled = await install(this.#disk, host.log);
    const store = new SimStore(this.#disk, host);
    this.#store = store;
    const write = (): Promise<void> =>
      new Promise((resolve) => void host.loop.after(host.writeMs(), () => host.complete(resolve)));
    const incoming = new SimIncoming(this.#disk, write);
    return { store, snapshots: { incoming, intend: (one) => (this.#disk.intent = one) }, isInstalled };
  }

  crash(): void {
    this.#store?.crash();
  }

  lose(): void {
    this.#disk.records.clear();
    this.#disk.mark = { index: 0, term: 0 };
  }

  wipe(): void {
    this.lose();
    this.#disk.arrived = undefined;
    this.#disk.intent = undefined;
  }
}

/**
 * Installs a snapshot, like cluster/snapshots/install.ts, but in one step.
 *
 * @returns whether there was one to install
 */
async function install(disk: StoredRecords, log: Pick<LogStore, "term" | "reset">): Promise<boolean> {
  const { intent, arrived } = disk;
  if (intent === undefined) return false;
  invariant(arrived?.whole?.index === intent.index, `the snapshot of ${intent.index} is whole`);
  if (log.term(intent.index) !== intent.term) await log.reset(intent.index, intent.term);
  disk.records.clear();
  for (const [key, stored] of arrived.records) disk.records.set(key, decodeRecord(stored));
  disk.mark = { index: intent.index, term: intent.term };
  disk.intent = undefined;
  disk.arrived = undefined;
  return true;
}
