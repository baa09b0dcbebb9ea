/**
 * The black-box check of the protocol, on the engine without a cluster around it. A suite is what its import registers,
 * and speaks to whatever {@link aimAt} names: test/e2e/api.alone.test.ts runs the same ones on three nodes.
 */
import { afterAll, beforeAll } from "vitest";
import { aimAt } from "./behaviour/client.ts";
import { startLocalServer } from "./local-server.ts";
import type { LocalServer } from "./local-server.ts";
import "./behaviour/suites.ts";

let server: LocalServer;
beforeAll(async () => {
  server = await startLocalServer();
  aimAt(() => ({ url: server.url, attemptsMax: 3 }));
});
afterAll(() => server.close());
