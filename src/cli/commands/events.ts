/**
 * `slct events`: the changes of states and channels.
 */
import type { Command } from "@commander-js/extra-typings";
import type { EventOut } from "../../../sdk/client.ts";
import { whole } from "../input/arguments.ts";
import { act } from "../shell.ts";

export function addEvents(program: Command): void {
  program
    .command("events")
    .description("print the changes of states and channels that the node still has")
    .option("--prefix <text>", "only names that begin with this")
    .option("--after <index>", "only changes after this log index", whole(0, Number.MAX_SAFE_INTEGER))
    .option("-f, --follow", "keep running, and print new changes")
    .action(
      act(async ({ client, out, patient }, { prefix = "", after, follow }) => {
        const nameOf = ({ ID, Chan }: EventOut) => ID ?? Chan ?? "";
        const columns = {
          AT: ({ At }: EventOut) => new Date(At).toISOString(),
          INDEX: ({ Index }: EventOut) => `${Index}`,
          TYPE: ({ Type }: EventOut) => Type.padEnd(16),
          NAME: nameOf,
        };
        const options = { ...(await patient()), prefix, wait: follow ? "40s" : 0 };
        for (let seen = after; ;) {
          const events = await client.listEvents({ ...options, ...(seen !== undefined && { after: seen }) });
          await out.write(out.list(events, columns, nameOf, false));
          if (events.length === 0 && !follow) return;
          seen = events.at(-1)?.Index ?? seen;
        }
      }),
    );
}
