/**
 * Bounds the memory that all requests together take of a node. The limits for users: docs/reference/routes.md.
 */
import { getHeapStatistics } from "node:v8";
import type { Node } from "../../cluster/node.ts";
import type { JournalIndexes } from "../../runs/requests/service.ts";
import { Lane } from "./lane.ts";
import { Room } from "./room.ts";
import { Unsent } from "./unsent.ts";

export interface MemoryLimits {
  /**
   * The bytes of the heap that the routes for runs may use for what they parse. One request may reserve as much again.
   */
  readonly roomBytesMax: number;
  /** A request waits this long for memory in that room. */
  readonly roomWaitMsMax: number;
  /** The bytes of responses that clients have not read yet. They are not on the heap. */
  readonly unsentBytesMax: number;
  /** A client that reads nothing of a large response for this long loses its connection. */
  readonly unsentIdleMsMax: number;
}

export function defaultMemoryLimits(): MemoryLimits {
  const roomBytesMax = Math.floor(getHeapStatistics().heap_size_limit / 5);
  return { roomBytesMax, roomWaitMsMax: 10_000, unsentBytesMax: 256 * 1024 * 1024, unsentIdleMsMax: 60_000 };
}

export class Memory {
  readonly room: Room;
  readonly unsent: Unsent;
  /** The lane for reads of one record, which take no time. */
  readonly records = new Lane(2);
  /** The lane for lists, which wait for the disk. */
  readonly lists = new Lane(4);
  /** The lane for pages of streams, which read many records. */
  readonly streams = new Lane(2);
  /** The lane for the steps of queries, which compute. */
  readonly queries = new Lane(1);
  readonly indexes: JournalIndexes = new Map();
  /** The reads that are under way, separately for each token's view of the node. */
  readonly #reading = new WeakMap<Node, Map<string, Promise<unknown>>>();

  constructor(limits: MemoryLimits) {
    this.room = new Room({ bytesMax: limits.roomBytesMax, waitMsMax: limits.roomWaitMsMax });
    this.unsent = new Unsent({ bytesMax: limits.unsentBytesMax, idleMsMax: limits.unsentIdleMsMax });
  }

  /**
   * Lets the requests of one token that ask the same at the same log index share one read and its response.
   * @param question everything that the response depends on
   */
  shared<T>(node: Node, question: readonly unknown[], read: () => Promise<T>): Promise<T> {
    const reading = this.#reading.get(node) ?? new Map<string, Promise<unknown>>();
    const key = `${node.appliedIndex} ${JSON.stringify(question)}`;
    const response = reading.get(key) ?? read().finally(() => reading.delete(key));
    this.#reading.set(node, reading.set(key, response));
    return response as Promise<T>;
  }
}
