/**
 * The program of the host's thread: the only part of a node that loads the SDK's worker. The other side: thread.ts.
 */
import { getHeapStatistics } from "node:v8";
import { parentPort, workerData, type MessagePort } from "node:worker_threads";
import { HttpRefusal } from "../../api/problem.ts";
import type { Outlet } from "../../api/sessions/host.ts";
import { overHttp } from "./worker/session/connect.ts";
import { Host } from "./worker/host.ts";
import { directHost } from "./direct.ts";
import { checkRoom } from "./heap.ts";
import { beatMs, type FromThread, type ThreadSettings, type ToThread } from "./messages.ts";

const port = parentPort as MessagePort;
const { id, endpoints, memoryBytes, sessionsMax, bodyBytesMax } = workerData as ThreadSettings;
const tell = (message: FromThread) => port.postMessage(message);

const core = new Host({
  id,
  sessionsMax,
  bodyBytesMax,
  connect: overHttp(endpoints),
  heldBytesMax: Math.floor(memoryBytes / 4),
  onEnd: ({ worker, code, reason }) => tell({ kind: "ended", end: { worker, code, reason } }),
});
const host = directHost(core);
/** A session waits for a flush only after this many characters, because each report of one wakes this thread. */
const unconfirmedLengthMax = 16 * 1024;
/** For each outlet that is being flushed, the function that reports the end of that flush. */
const flushing = new Map<number, () => void>();

function outletOf(outlet: number): Outlet {
  let unconfirmedLength = 0;
  return {
    write: (lines) => {
      unconfirmedLength += lines.length;
      const needsFlushed = unconfirmedLength > unconfirmedLengthMax;
      tell({ kind: "write", outlet, lines, needsFlushed });
      if (!needsFlushed) return Promise.resolve();
      unconfirmedLength = 0;
      return new Promise((resolve) => flushing.set(outlet, resolve));
    },
    end: () => tell({ kind: "end", outlet }),
  };
}

async function respond(message: Extract<ToThread, { call: number }>): Promise<void> {
  const { call, body } = message;
  try {
    checkRoom(body, memoryBytes);
    if (message.kind === "open")
      return tell({ kind: "opened", call, session: await host.open(message.opener, body, outletOf(call)) });
    await host.post(message.session, message.token, body);
    tell({ kind: "taken", call });
  } catch (error) {
    const { status, code } = error instanceof HttpRefusal ? error : ({ status: 500, code: "internal" } as const);
    const text = error instanceof HttpRefusal ? error.message : String((error as Error).stack ?? error);
    tell({ kind: "refused", call, status, code, message: text });
  }
}

port.on("message", (message: ToThread) => {
  switch (message.kind) {
    case "open":
    case "post":
      return void respond(message);
    case "pass":
      return host.pass(message.session, message.token, message.body);
    case "close":
      return host.close(message.session, message.end);
    case "flushed":
      flushing.get(message.outlet)?.();
      return void flushing.delete(message.outlet);
  }
});

setInterval(() => {
  const { sessions, executions, heldBytes } = core.counts;
  tell({ kind: "counts", counts: { sessions, executions, heldBytes, heapBytes: getHeapStatistics().used_heap_size } });
}, beatMs);
