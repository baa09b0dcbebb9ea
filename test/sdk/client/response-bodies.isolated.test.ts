/**
 * Node.js cancels the unread body of a response that it collects. Such a body then ends without an error, and is empty.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/sdk.ts";

test("a backup is whole if its reader begins after a garbage collection", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const server = createServer((_, response) => response.end("the records")).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const client = createClient({ endpoints: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });

  const backup = await client.backup();
  for (let round = 0; round < 10; round++) await setImmediate().then(collect);
  expect(await new Response(backup).text()).toBe("the records");
});
