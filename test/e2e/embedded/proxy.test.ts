/** A program whose outgoing requests go through a proxy reaches its embedded node directly. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { projectDir } from "../../../src/cli/local/project.ts";
import { newProject, start } from "./folders.ts";

test("the proxy sees no request, stream, large value or heartbeat", async () => {
  const seen: unknown[] = [];
  const refuse = ({ url, socket }: IncomingMessage) => (seen.push(url), socket.destroy());
  const proxy = createServer(refuse).on("connect", refuse).listen(0, "127.0.0.1");
  onTestFinished(() => void proxy.close());
  await once(proxy, "listening");
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  // Besides the variables, the program sets a dispatcher.
  const source = `
    import { embed } from "slct/embedded";
    import { worker, workflow } from "slct/sdk";
    import { ProxyAgent, setGlobalDispatcher } from "undici";
    setGlobalDispatcher(new ProxyAgent("${url}"));
    const echo = workflow("echo", { version: 1 }, (p, text) => p.step("echo", () => text));
    const { client, close } = await embed({ dir: ${JSON.stringify(newProject().dir)} });
    const own = worker({ workflows: [echo], client });
    for (const length of [1, 100000, 1000000])
      console.log((await (await client.start(echo, "x".repeat(length))).result()).length);
    for await (const event of client.events({ after: 0 })) break;
    await own.stop();
    await close();`;
  const env = { NODE_USE_ENV_PROXY: "1", HTTP_PROXY: url, http_proxy: url, NO_PROXY: "", no_proxy: "" };
  const program = start(projectDir, [process.execPath, "--no-warnings", "--input-type=module", "--eval", source], env);
  expect([await program.ended, program.output(), seen]).toEqual([0, "1\n100000\n1000000\n", []]);
});
