/** The workflow of the tests of limits. */
import { Failure, workflow, type DefinitionOptions } from "../../../sdk/sdk.ts";

export const zero = Date.UTC(2030, 0);

/** Takes a minute, and returns the second in which it began. */
export const jobWith = (limits: Omit<DefinitionOptions<string>, "version">, name = "job") =>
  workflow<string, number>(name, { version: 1, ...limits }, async (p, input) => {
    await p.sleep("1m");
    if (input === "bad") throw new Failure("bad");
    return (p.info.startedAt - zero) / 1000;
  });
