/**
 * `slct dev --test`: the cluster of `slct/testing` behind a port, for tests in other languages. See docs/api/testing.md.
 */
import { fstatSync } from "node:fs";
import { TestServer } from "../../testing/server/server.ts";
import { onSignal } from "../../node/signals.ts";
import { UsageError } from "../errors.ts";
import { untilStopped } from "./run-nodes.ts";

export async function devTest(flags: readonly string[], { port = 0, ...others }: { readonly port?: number }) {
  const [other] = [...Object.keys(others).map((name) => `--${name}`), ...flags];
  if (other !== undefined) throw new UsageError(`--test does not take ${other}`, "Its only option is --port.");
  onSignal(() => undefined);
  const stopped = Promise.race([untilStopped({ withParent: true }), untilInputEnds()]);
  const server = new TestServer();
  const url = await server.listen(port).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    throw new UsageError(`port ${port} is in use`, "Without --port it takes a free one.");
  });
  process.stdout.write(`READY ${JSON.stringify({ URL: url })}\n`);
  await stopped;
  await server.close();
  process.stdin.destroy();
}

/**
 * Resolves when the input ends, if it is a pipe. Other inputs do not count, because that of a program in the background
 * is empty from the start.
 */
function untilInputEnds(): Promise<void> {
  return new Promise((resolve) => {
    const input = fstatSync(0);
    if (input.isFIFO() || input.isSocket()) process.stdin.once("close", resolve).resume();
  });
}
