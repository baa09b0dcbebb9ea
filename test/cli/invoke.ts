/**
 * Calls the command `slct` in this process: arguments and input go in, output and the exit code come out.
 */
import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable, Writable } from "node:stream";
import type { Invocation } from "../../src/cli/invocation.ts";
import { runCommand } from "../../src/cli/program.ts";

/** It exists only after a command has written there. */
export const emptyHome = join(tmpdir(), `slct-home-${randomUUID()}`);

export interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

interface Options extends Partial<Pick<Invocation, "env" | "fetch" | "stop" | "stdin">> {
  readonly input?: string | Uint8Array | undefined;
}

export async function invoke(args: readonly string[], { input = "", env, ...options }: Options = {}): Promise<Ran> {
  const stdout = recorder();
  const stderr = recorder();
  const code = await runCommand(args, {
    stdin: Readable.from([Buffer.from(input)]),
    stdout: stdout.stream,
    stderr: stderr.stream,
    // The command must not read the contexts of the user who runs the tests.
    env: { XDG_CONFIG_HOME: emptyHome, ...env },
    stop: new AbortController(),
    ...options,
  });
  return { code, out: stdout.text(), err: stderr.text() };
}

function recorder() {
  const chunks: Buffer[] = [];
  const stream = new Writable({
    write(chunk: Buffer, _, done) {
      chunks.push(chunk);
      done();
    },
  });
  return { stream, text: () => Buffer.concat(chunks).toString() };
}
