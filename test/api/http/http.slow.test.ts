/**
 * The HTTP layer under attack, on one node: what each row of the security list is served.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Client } from "../behaviour/client.ts";
import { hastyOptions, startLocalServer, tightOptions } from "../local-server.ts";
import type { LocalServer } from "../local-server.ts";
import { bodyRows } from "../rows/bodies.ts";
import { connectionRows } from "../rows/connections.ts";
import { headerRows } from "../rows/headers.ts";
import { pathRows } from "../rows/paths.ts";
import type { Service } from "../rows/service.ts";

describe.each([
  { name: "one node", options: tightOptions },
  { name: "one node with short timeouts", options: hastyOptions },
])("$name", ({ options }) => {
  let server: LocalServer;
  beforeAll(async () => {
    server = await startLocalServer(options);
  });
  afterAll(() => server.close());

  const service: Service = {
    get port() {
      return server.port;
    },
    http: new Client(() => ({ url: server.url, attemptsMax: 3 })),
    limits: options.limits,
    requestsPerSocketMax: options.http.requestsPerSocketMax,
    // A turn of the loop in between, as over the network.
    waitCount: () => new Promise((resolve) => setImmediate(() => resolve(server.node.parked))),
  };

  const rows = [...headerRows, ...connectionRows, ...bodyRows, ...pathRows].filter(
    ({ needsShortTimeouts = false }) => needsShortTimeouts === (options === hastyOptions),
  );
  test.each(rows.map(({ name, run }) => [name, run] as const))("%s", (_name, run) => run(service));

  test("none of it is an error of the server", () => {
    expect(server.logged).toEqual([]);
  });
});
