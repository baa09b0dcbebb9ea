/**
 * The API over a {@link LocalNode}, listening on a free port of the loopback.
 */
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { pino } from "pino";
import { Registry } from "prom-client";
import { defaultLimits } from "../../api/rules.ts";
import { createServer } from "../../api/server.ts";
import type { ApiOptions } from "../../api/server.ts";
import { SlctError } from "../../protocol/errors.ts";
import type { Settings } from "../../select/types.ts";
import { openLocalNode, type LocalNode } from "./local-node.ts";

export interface LocalServer {
  readonly node: LocalNode;
  readonly server: Server;
  readonly port: number;
  readonly url: string;
  /** Lines that were logged. */
  readonly logged: readonly string[];
  close(): Promise<void>;
}

/** Sizes and counts so small that a test reaches each of them at once. */
export const tightOptions = {
  limits: { ...defaultLimits, bodyBytesMax: 10_000, bodyBytesSoft: 5_000 },
  http: { requestsPerSocketMax: 500, lingerMs: 100 },
} satisfies Partial<ApiOptions>;

/** Only for tests of the timeouts: on a busy machine, these also end a request that is sent without delay. */
export const hastyOptions = {
  limits: { ...tightOptions.limits, receiveTimeoutMs: 400, keepAliveMs: 100 },
  http: { ...tightOptions.http, headersTimeoutMs: 200, checkingIntervalMs: 50 },
} satisfies Partial<ApiOptions>;

export async function startLocalServer(
  options: Partial<ApiOptions> = {},
  settings?: Partial<Settings>,
): Promise<LocalServer> {
  const registry = new Registry();
  const node = openLocalNode(() => registry.metrics(), settings);
  const logged: string[] = [];
  const server = createServer(node, {
    limits: defaultLimits,
    logger: pino({ level: "info" }, { write: (line) => void logged.push(line) }),
    registry,
    checkCallback,
    ...options,
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return {
    ...{ node, server, port, logged, url: `http://127.0.0.1:${port}` },
    close: async () => {
      node.close();
      server.close();
      server.closeAllConnections();
      await once(server, "close");
    },
  };
}

/** As a cluster that allows loopback: the rules themselves are the guard's and tested there. */
function checkCallback(uri: string): void {
  if (!uri.startsWith("http://127.0.0.1")) throw new SlctError("callback_blocked", "This address may not be called.");
}
