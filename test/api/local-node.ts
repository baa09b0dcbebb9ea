/**
 * The node in memory on the real clock, with backups and the responses of a cluster of one to changes of its members.
 */
import { systemTime, type Time } from "../../cluster/environment.ts";
import type { Node } from "../../cluster/node.ts";
import { Backups } from "../../cluster/snapshots/backups.ts";
import { MemoryNode } from "../../src/testing/memory-node.ts";
import { SlctError } from "../../protocol/errors.ts";
import type { Settings } from "../../select/types.ts";
import { readViewOf } from "../cluster/snapshots/read-view.ts";

/** The longest delay that `setTimeout` takes. A node that wakes up too early waits again. */
const delayMsMax = 0x7fffffff;
const time: Time = { ...systemTime, after: (ms, run) => systemTime.after(Math.min(Math.max(0, ms), delayMsMax), run) };

export interface LocalNode extends MemoryNode {
  /** While set, every request that needs the log is rejected with it. */
  outage: SlctError | undefined;
}

export function openLocalNode(metrics: Node["metrics"], settings: Partial<Settings> = {}): LocalNode {
  const node = new MemoryNode({ time, settings: { attemptsMax: 3, retentionMs: 3_600_000, ...settings } });
  const backups = new Backups({
    time,
    header: () => ({ clusterId: node.id, nowMs: time.wallMs(), configuration: Buffer.alloc(0), version: 1 }),
    store: { readView: () => Promise.resolve(readViewOf(new Map(node.view), { index: node.appliedIndex, term: 1 })) },
  });
  const close = node.close.bind(node);
  const submitted = node.submit.bind(node);
  const isFresh = node.fresh;
  const submit: Node["submit"] = (command) => (local.outage ? Promise.reject(local.outage) : submitted(command));
  const fresh: Node["fresh"] = (freshness) =>
    local.outage && !freshness.stale ? Promise.reject(local.outage) : isFresh(freshness);
  const local: LocalNode = Object.assign(node, {
    ...{ outage: undefined, submit, fresh },
    ready: () => local.outage === undefined,
    metrics,
    change: (request: Parameters<Node["change"]>[0]) => change(local, request),
    backup: () => backups.open(),
    close: () => {
      backups.close();
      close();
    },
  });
  return local;
}

function change(
  { id, appliedIndex: index, outage }: LocalNode,
  request: Parameters<Node["change"]>[0],
): ReturnType<Node["change"]> {
  if (outage) return Promise.reject(outage);
  if (request.kind === "add") return Promise.resolve({ index, changed: true });
  if (request.id !== id) return Promise.reject(new SlctError("not_found", `${request.id} is not a member`));
  if (request.kind === "transfer") return Promise.resolve({ index, changed: false });
  return Promise.reject(new SlctError("busy", `${id} is the last voter`));
}
