/**
 * The HTTP part of a PUT, without a cluster. `bare` is an HTTP server of Node.js that reads a body and responds. `api`
 * is the API of slct with a node that commits at once. It sends its port to the parent process, and responds to every
 * message with its CPU time.
 */
import { once } from "node:events";
import { createServer as createBareServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { pino } from "pino";
import { Registry } from "prom-client";
import { defaultLimits } from "../../../api/rules.js";
import { createServer } from "../../../api/server.js";
import type { Committed, Node } from "../../../cluster/node.js";
import type { Command } from "../../../select/command.js";
import { loopback } from "../../../src/cli/local/free-ports.js";

const response = {
  kind: "put",
  created: true,
  status: "waiting",
  version: 1,
  createdAtMs: 1e12,
  updatedAtMs: 1e12,
} as const;

function bare(): Server {
  const body = JSON.stringify({ ID: "id", Status: "waiting", Version: 1, CreatedAt: 1e9, UpdatedAt: 1e9 });
  return createBareServer((req, res) => {
    req.on("data", () => undefined);
    req.on("end", () => {
      res.writeHead(201, { "Content-Type": "application/json", "Content-Length": body.length });
      res.end(body);
    });
  });
}

function api(): Server {
  let index = 0;
  const submit = (command: Command): Promise<Committed> => {
    const id = "id" in command ? String(command.id) : "";
    return Promise.resolve({ index: ++index, outcome: { ok: true, answer: { id, ...response } } });
  };
  // A PUT uses only these members of a node.
  const node = { id: "n1", appliedIndex: 1, clusterVersion: 2, submit } as Partial<Node> as Node;
  const checkCallback = () => undefined;
  return createServer(node, {
    limits: defaultLimits,
    registry: new Registry(),
    checkCallback,
    logger: pino({ level: "silent" }),
  });
}

const server = process.argv[2] === "api" ? api() : bare();
server.listen(0, loopback);
await once(server, "listening");
process.send?.((server.address() as AddressInfo).port);
process.on("message", () => {
  const { user, system } = process.cpuUsage();
  process.send?.(user + system);
});
process.on("disconnect", () => process.exit(0));
