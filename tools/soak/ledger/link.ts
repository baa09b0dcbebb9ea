/**
 * How a worker reaches the bank and the history. They live in the process of the soak test, which is never killed.
 */
import { setTimeout as pause } from "node:timers/promises";
import { Failure } from "slct/sdk";
import type { Order, Report } from "../../ledger/history.ts";
import type { Outside } from "../../ledger/program/statements.ts";

export interface Call {
  readonly is: "call";
  readonly id: number;
  readonly order: Order;
  readonly key: string;
  readonly attempt: number;
}

export type Message =
  | { readonly is: "ready" }
  | Call
  | { readonly is: "report"; readonly report: Report; readonly run: string; readonly path: string }
  /** The worker has died or lost a run, so it may not have stored what it has reported last. */
  | { readonly is: "lost" };

export interface Reply {
  readonly id: number;
  /** A call that the bank has declined has no result. */
  readonly result?: string;
}

/** A step takes this time after its effect, in which its worker may die. */
const stepMs = 50;

/** @param call sends a call to the bank, and waits for its reply */
export function outsideOf(send: (message: Message) => void, call: (message: Call) => Promise<Reply>): Outside {
  let calls = 0;
  return {
    report: (report, run, path) => send({ is: "report", report, run, path }),
    async callBank(order, { idempotencyKey: key, attempt }) {
      const { result } = await call({ is: "call", id: ++calls, order, key, attempt });
      if (result === undefined) throw new Failure(`${order.path} is declined`, { code: "bank" });
      return result;
    },
  };
}

/** Connects a worker through the IPC channel of its process. The worker must get `warn` as its option. */
export function linkToParent() {
  const waiting = new Map<number, (reply: Reply) => void>();
  const send = (message: Message) => void process.send?.(message);
  process.on("message", (reply: Reply) => {
    waiting.get(reply.id)?.(reply);
    waiting.delete(reply.id);
  });
  const call = async (message: Call): Promise<Reply> => {
    send(message);
    const reply = await new Promise<Reply>((resolve) => waiting.set(message.id, resolve));
    return pause(stepMs, reply);
  };
  const warn = (line: string) => {
    if (/ was lost| is given back/.test(line)) send({ is: "lost" });
    console.warn(line);
  };
  send({ is: "ready" });
  return { outside: outsideOf(send, call), warn };
}
