/**
 * Process steps by callback. The service calls an HTTP server in this process. Its response stores the state again with a
 * select that completes at once, so the next callback follows.
 */
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { loopback } from "../../../src/node/free-ports.ts";
import type { Connection } from "./connection.ts";
import { sum } from "./statistics.ts";
import { expectResponse, freshPrefix, textOf, WrongResponse, type Workload } from "./workload.ts";

/** Each worker starts one process, then counts its callbacks at this interval. */
const countMs = 5;

export function callbacks(connections: number): Workload<Connection> {
  const data = textOf(10 * 1024);
  const prefix = `${freshPrefix("callback")}-`;
  const calls = new Array<number>(connections).fill(0);
  const counted = new Array<number>(connections).fill(0);
  const end = '{"Data":"end"}';
  let again = "";
  let isOver = false;
  let wrong: string | undefined;
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => {
      const body = Buffer.concat(chunks).toString("latin1");
      const worker = Number(new RegExp(`"ID":"${prefix}(\\d+)"`).exec(body)?.[1]);
      if (Number.isNaN(worker) || !body.includes(data)) wrong ??= body;
      else calls[worker] = (calls[worker] ?? 0) + 1;
      response.setHeader("content-type", "application/json").end(isOver ? end : again);
    });
  });
  return {
    name: "process step by callback 10 KB",
    workers: connections,
    setup: async () => {
      const callback = `{"Type":1,"URI":"${await listen(server)}"}`;
      again = `{"Data":"${data}","Callback":${callback},"Selects":[{"ID":"1","Cases":[{"Op":4}]}]}`;
    },
    step: async (connection, worker, round) => {
      if (round === 0) {
        const made = await connection.request("PUT", `/state/${prefix}${worker}`, again);
        expectResponse(made.status === 201, "create", made.body);
      }
      await pause(countMs);
      if (wrong !== undefined) throw new WrongResponse(`wrong callback: ${wrong.slice(0, 300)}`);
      const done = (calls[worker] ?? 0) - (counted[worker] ?? 0);
      counted[worker] = calls[worker] ?? 0;
      return done;
    },
    finish: async () => {
      isOver = true;
      // The next callback of each process ends it.
      for (let seen = -1, now = 0; seen !== now; now = sum(calls)) {
        seen = now;
        await pause(quietMs);
      }
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Without a callback for this long, all processes have ended. */
const quietMs = 200;

async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, loopback, resolve));
  return `http://${loopback}:${(server.address() as AddressInfo).port}/`;
}
