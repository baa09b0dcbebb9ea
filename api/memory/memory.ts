/**
 * Bounds the memory that all requests together take of a node. The limits for users: docs/api/runs.md.
 */
import { getHeapStatistics } from "node:v8";
import type { Node } from "../../cluster/node.js";
import type { JournalIndexes } from "../../runs/requests/service.js";
import { Lane } from "./lane.js";
import { Room } from "./room.js";
import { Unsent } from "./unsent.js";

export interface MemoryLimits {
  /** Of the heap, for what the routes for runs parse. One request may reserve as much again. */
  readonly roomBytesMax: number;
  /** A request waits so long for its place there. */
  readonly roomWaitMsMax: number;
  /** Of answers that clients have not read. They are not on the heap. */
  readonly unsentBytesMax: number;
  /** A client that reads nothing of a large answer for so long loses its connection. */
  readonly unsentIdleMsMax: number;
}

export function defaultMemoryLimits(): MemoryLimits {
  const roomBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 5);
  return { roomBytesMax, roomWaitMsMax: 10_000, unsentBytesMax: 256 * 1024 * 1024, unsentIdleMsMax: 60_000 };
}

export class Memory {
  readonly room: Room;
  readonly unsent: Unsent;
  /** For reads of one record, which take no time. */
  readonly records = new Lane(2);
  /** For lists, which wait for the disk. */
  readonly lists = new Lane(4);
  /** For pages of streams, which read many records. */
  readonly streams = new Lane(2);
  readonly indexes: JournalIndexes = new Map();
  /** By the node as one token sees it. */
  readonly #reading = new WeakMap<Node, Map<string, Promise<unknown>>>();

  constructor(limits: MemoryLimits) {
    this.room = new Room({ bytesMax: limits.roomBytesMax, waitMsMax: limits.roomWaitMsMax });
    this.unsent = new Unsent({ bytesMax: limits.unsentBytesMax, idleMsMax: limits.unsentIdleMsMax });
  }

  /**
   * Requests of one token that ask the same at the same index of the log share one read and its answer.
   * @param question all that the answer depends on
   */
  shared<T>(node: Node, question: readonly unknown[], read: () => Promise<T>): Promise<T> {
    const reading = this.#reading.get(node) ?? new Map<string, Promise<unknown>>();
    const key = `${node.appliedIndex} ${JSON.stringify(question)}`;
    const response = reading.get(key) ?? read().finally(() => reading.delete(key));
    this.#reading.set(node, reading.set(key, response));
    return response as Promise<T>;
  }
}
