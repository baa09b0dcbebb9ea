/**
 * `slct embed`: does what `embed` does, for a program in another language. The Python package runs it.
 *
 * The first line of the input has the options as JSON. The output has a line with `Endpoint` and `Token`, and another one
 * whenever the node has moved; or a line with `Code` and `Error`. The line `close` closes the node. At the end of the
 * input the command ends, and the node waits for its next program.
 *
 * With `SLCT_EMBED_FOLLOW` each start and each stop of the node gets a line, with `ProcessToken`.
 */
import { createInterface } from "node:readline";
import { createClient } from "../../../sdk/client.ts";
import { SlctError } from "../../../sdk/values/errors.ts";
import { isRecord } from "../../../sdk/values/options.ts";
import { attach, type Use } from "../../embedded/attachment.ts";
import { defaultDir } from "../../embedded/folder.ts";
import { reviewHolds } from "../../embedded/restored.ts";
import { settingsOf } from "../../embedded/settings.ts";
import { exitCodeOf } from "../errors.ts";

const print = (line: object) => process.stdout.write(`${JSON.stringify(line)}\n`);

export async function embedForProgram(): Promise<void> {
  let use: Use | undefined;
  // The other program logs this line, and has no use for the advice that Node.js adds to a warning.
  process.removeAllListeners("warning").on("warning", ({ message }) => process.stderr.write(`${message}\n`));
  try {
    for await (const line of createInterface({ input: process.stdin })) {
      if (use === undefined) use = await open(line);
      else if (line === "close") return await use.close();
    }
  } catch (error) {
    if (!(error instanceof SlctError)) throw error;
    print({ Code: error.code, Error: error.message });
    process.exitCode = exitCodeOf(error);
  } finally {
    process.stdin.destroy();
  }
}

async function open(line: string): Promise<Use> {
  const { dir = defaultDir, release, ...options } = parse(line);
  if (typeof dir !== "string") throw new SlctError("bad_request", "The option dir must be a string.");
  const use = await attach(dir, settingsOf(options));
  await reviewHolds(createClient({ endpoints: use.endpoint(), token: use.token }), dir, release);
  let reported: string | undefined;
  use.follow((address) => {
    const report = { Endpoint: use.endpoint(), Token: use.token };
    if (process.env["SLCT_EMBED_FOLLOW"]) print({ ...report, ProcessToken: address?.token ?? null });
    else if (report.Endpoint !== reported) print(report);
    reported = report.Endpoint;
  });
  return use;
}

function parse(line: string): Readonly<Record<string, unknown>> {
  try {
    const options: unknown = JSON.parse(line);
    if (isRecord(options)) return options;
  } catch {
    // The message of the parser would repeat the line, which may have secrets.
  }
  throw new SlctError("bad_request", 'The first line must be a JSON object, such as {"dir":".slct-data"}.');
}
