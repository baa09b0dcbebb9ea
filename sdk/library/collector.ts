/** A workflow that deletes, once a day, the channels that ended runs have left behind. */
import type { Client } from "../client.js";
import type { Duration } from "../values/duration.js";
import { process, type Definition } from "../workflow/definition.js";

/**
 * Makes a workflow that calls `client.collect` regularly. Its input is a list of names of workflows. The option `every`
 * is the time between two rounds, by default one day.
 * ```ts
 * const collecting = collector(client);
 * worker({ workflows: [order, collecting], client });
 * await client.start(collecting, ["order"], { id: "orders" });
 * ```
 */
export function collector(
  client: Pick<Client, "collect">,
  { every = "1 day" }: { readonly every?: Duration } = {},
): Definition<readonly string[], never> {
  return process("collector", { version: 1 }, (p, names: readonly string[]) =>
    p.loop<number, never>(0, async (before, p) => {
      await p.sleep(every);
      let deleted = before;
      for (const name of names) {
        deleted += await p.step(`collect ${name}`, (step) =>
          client.collect(name, { signal: step.signal, onProgress: (looked) => step.heartbeat(looked) }),
        );
      }
      p.vars["deleted"] = deleted;
      return deleted;
    }),
  );
}
