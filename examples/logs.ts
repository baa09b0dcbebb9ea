/**
 * A workflow that writes to the log, and a worker whose log and metrics can be read: docs/sdk/workers.md.
 */
import { createServer } from "node:http";
import { pino } from "pino";
import { Registry } from "prom-client";
import { worker, workflow, type Client, type Logger } from "slct/sdk";

export const welcome = workflow("welcome", { version: 1 }, async (p, { to }: { to: string }) => {
  p.log.info("waiting for the address to be confirmed", { channel: `confirmed-${to}` });
  await p.recv(`confirmed-${to}`);
  await p.step("mail", (step) => step.log.debug("sending", { key: step.idempotencyKey }));
  p.log.info("welcomed");
});

/** Prometheus reads the metrics at `port`. */
export function observed(client: Client, port: number, logger: Logger = pino()) {
  const register = new Registry();
  const running = worker({ workflows: [welcome], client, logger, metrics: register });
  const page = createServer((_, answer) => {
    void register.metrics().then((text) => answer.setHeader("content-type", register.contentType).end(text));
  });
  return { running, page: page.listen(port, "127.0.0.1") };
}
