/**
 * Nodes in this process that back up to a folder. A test can take the folder away from them, and move their clock.
 */
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { Point } from "../../../cluster/backup/download.ts";
import { findBackup } from "../../../cluster/backup/find.ts";
import type { BackupKey } from "../../../cluster/backup/seal.ts";
import type { BackupTarget } from "../../../cluster/backup/uploader.ts";
import { decodeEntry, stampOf } from "../../../cluster/codec.ts";
import { isMissing } from "../../../cluster/disk/storage-error.ts";
import type { AlarmKind, BackupStatus, StateMark } from "../../../cluster/links.ts";
import { restoreToPoint } from "../../../cluster/restore/point-in-time.ts";
import type { Replica } from "../../../cluster/replica.ts";
import { inspectArchive } from "../../../cluster/snapshots/restore.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import type { ObjectStore } from "../../../cluster/object-store/store.ts";
import type { StoreAccess } from "../../../cluster/settings/stores.ts";
import type { ConfigBody, ConfigChangedOut } from "../../../protocol/http/config.ts";
import { settings } from "../engine.ts";
import type { LocalMember } from "../local-member.ts";
import { hasty, SnapshotCluster } from "../snapshots/snapshot-cluster.ts";

export interface Start extends Partial<LocalMember> {
  /** `false`: the node has no `--backup-to`, and cannot open the backup of its cluster. */
  readonly backup?: Partial<BackupTarget> | false;
  readonly values?: { readonly store: ObjectStore; readonly keepMs: number };
}

/** States do not expire, so that a jump of the clock causes no entries. */
const neverMs = 1e12;

export class Site {
  readonly cluster = new SnapshotCluster();
  readonly dir: string;
  readonly #ids: readonly string[];
  /** The nodes get this error from the calls that it names. */
  fault: { readonly error: Error; readonly calls?: RegExp } | undefined;
  /** It is added to the clocks of all nodes. */
  aheadMs = 0;

  /** @param dir the folder of another site */
  constructor(ids: readonly string[] = ["n1"], dir?: string) {
    this.#ids = ids;
    this.dir = dir ?? join(this.cluster.root, "backup");
    onTestFinished(() => this.cluster.close());
  }

  /** Starts the nodes, and waits until their first write is in the backup. */
  static async open(ids?: readonly string[], start: Start = {}): Promise<Site> {
    const site = new Site(ids);
    await Promise.all(site.#ids.map((id) => site.start(id, start)));
    await site.untilFounded();
    await site.save();
    return site;
  }

  async start(id: string, { backup = {}, values, ...own }: Start = {}): Promise<void> {
    const clocks = { wallMs: () => Date.now() + this.aheadMs, nowMs: () => performance.now() + this.aheadMs };
    const environment = { ...hasty, time: { ...hasty.time, ...clocks, after: later } };
    const { objects = this.#faulty(), keys = [], intervalMs = 10, keepMs = 7 * 86_400_000 } = backup || {};
    const stores: StoreAccess = {
      open: (url) => openObjectStore(url, {}),
      use: (role, url) => {
        if (role === "backupTo" && url !== "" && !backup) throw new Error("this node has no access");
        const own = role === "backupTo" ? objects : values?.store;
        return url === "" ? undefined : ([own].find((one) => one?.url === url) ?? stores.open(url));
      },
      check: (_, url) => url,
      readKeys: () => {
        if (keys.length === 0) throw new Error("there is no key");
        return keys;
      },
      writesLocal: false,
      dataDir: this.cluster.root,
      backupIntervalMs: intervalMs,
    };
    const given = {
      ...(backup && { backupTo: objects.url, backupKeepMs: keepMs }),
      ...(keys.length > 0 && { backupKeyFile: "/keys" }),
      ...(values && { valuesTo: values.store.url, valuesKeepMs: values.keepMs }),
    };
    const times = { retentionMs: neverMs, requestMemoryMs: neverMs, backupKeepMs: keepMs };
    const config = { settings: { ...settings, ...times }, given, ...own.config };
    const hooks = { environment, stores, ...own.hooks };
    await this.cluster.start(id, { ids: this.#ids, ...own, config, hooks });
  }

  /**
   * Waits until a new cluster adds no more entries of its own. Each node writes a `forget` at its start. If that comes
   * before the settings, it is refused, and the node writes it again half a second later.
   */
  async untilFounded(): Promise<void> {
    const hasForgotten = ({ id, log, store }: Replica) => {
      const commands = log
        .entries(1, store.appliedIndex + 1, Infinity)
        .flatMap((entry) => (stampOf(entry) === undefined ? [] : decodeEntry(entry.data).command));
      const configured = commands.findIndex(({ kind }) => kind === "configure");
      return configured >= 0 && commands.slice(configured).some((one) => one.kind === "forget" && one.node === id);
    };
    await this.cluster.until(() => this.replicas.every(hasForgotten));
  }

  async restart(id: string, start?: Start): Promise<void> {
    await this.cluster.stop(id);
    await this.start(id, start);
  }

  /** As `slct config set`. */
  change(body: ConfigBody, isDryRun = false): Promise<ConfigChangedOut> {
    return this.cluster.node(this.cluster.leader()).settings.change(body, isDryRun);
  }

  get replicas(): Replica[] {
    return [...this.cluster.nodes.values()].flatMap(({ replica }) => replica ?? []);
  }

  /** The status of the node that uploads. */
  get status(): BackupStatus | undefined {
    return this.replicas.map(({ backup }) => backup?.status()).find((status) => status?.isUploading);
  }

  get alarm(): string | undefined {
    return this.alarmOf("backup_behind");
  }

  alarmOf(wanted: AlarmKind): string | undefined {
    return this.replicas.flatMap(({ health }) => health.alarms.list).find(({ kind }) => kind === wanted)?.about;
  }

  /** Writes states. @returns the hash of the records afterwards, and its log time */
  async write(count = 1): Promise<StateMark & Point> {
    await this.cluster.write(count);
    const [newest] = this.replicas.sort((a, b) => b.store.appliedIndex - a.store.appliedIndex);
    if (newest === undefined) throw new Error("no node runs");
    return { ...(await newest.store.stateHash()), timeMs: newest.stampMs() };
  }

  /** As `write`, and waits until a restore reaches these writes. */
  async save(count = 1): Promise<StateMark & Point> {
    const mark = await this.write(count);
    await this.cluster.until(() => (this.status?.index ?? 0) >= mark.index);
    return mark;
  }

  /** Writes until the log of n1 no longer has the entry behind `index`. */
  async writeBeyond(index: number): Promise<void> {
    while (this.cluster.firstIndexOf("n1") <= index + 1) await this.cluster.write(200);
  }

  async restore(until: Partial<Point> = {}, keys: readonly BackupKey[] = [], beforeRead?: () => Promise<void>) {
    const files = openObjectStore(`file:${this.dir}`, {});
    const store: ObjectStore = { ...files, get: async (...given) => (await beforeRead?.(), files.get(...given)) };
    const folder = await findBackup({ store, keys, signal: new AbortController().signal });
    const workDir = mkdtempSync(join(this.cluster.root, "restore-"));
    const [file, damage] = [join(workDir, "archive"), [] as string[]];
    const restored = await restoreToPoint({
      ...{ folder, workDir, file, until: { index: Infinity, timeMs: Infinity, ...until } },
      onDamage: (message) => damage.push(message),
    });
    const { header, trailer } = await inspectArchive(file);
    return { ...restored, index: header.index, hash: trailer.hash, version: header.version, damage };
  }

  /** The paths of the objects of one kind, in order. */
  files(kind: "log" | "parts" | "snapshots"): string[] {
    return filesBelow(join(this.dir, "c", kind)).sort();
  }

  #faulty(): ObjectStore {
    const store = openObjectStore(`file:${this.dir}`, {});
    const check = (call: string) => {
      if (this.fault !== undefined && this.fault.calls?.test(call) !== false) throw this.fault.error;
    };
    return {
      ...store,
      put: async (key, ...rest) => (check(`put ${key}`), store.put(key, ...rest)),
      get: async (key, ...rest) => (check(`get ${key}`), store.get(key, ...rest)),
      delete: async (key, ...rest) => (check(`delete ${key}`), store.delete(key, ...rest)),
      list: (prefix, ...rest) => (check(`list ${prefix}`), store.list(prefix, ...rest)),
    };
  }
}

/** The last uploads of a node get ten times as long as in production, so that they also end on a busy machine. */
function later(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms === 2000 ? 10 * ms : ms).unref();
  return () => clearTimeout(timer);
}

/** A node may remove folders meanwhile, and has temporary files. */
function filesBelow(dir: string): string[] {
  try {
    const found = readdirSync(dir, { withFileTypes: true }).filter(({ name }) => /^[\d-]+$/.test(name));
    return found.flatMap((one) => (one.isFile() ? join(dir, one.name) : filesBelow(join(dir, one.name))));
  } catch (error) {
    if (isMissing(error)) return [];
    throw error;
  }
}

export function flipBit(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1;
  writeFileSync(path, bytes);
}
