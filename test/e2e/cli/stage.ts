/**
 * One node for all tests of a file, with a client, workers that a test deploys, and the command.
 *
 * The tests run at the same time, so each has workflows and channels of its own.
 */
import { execFile } from "node:child_process";
import { afterAll, beforeAll, expect } from "vitest";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import type { RunOut } from "../../../protocol/http/runs.ts";
import { createClient, type Client } from "../../../sdk/client.ts";
import { worker, type Worker, type WorkerOptions } from "../../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "../harness.ts";
import { shellVariables, slct, spawnSlct, type Ran } from "./command.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };

export function useStage(flags: readonly string[] = []) {
  let cluster: ProcessCluster;
  let client: Client;
  let env: Record<string, string>;
  const workers: Worker[] = [];
  const api = () => cluster.member("n1").api;
  beforeAll(async () => {
    cluster = await ProcessCluster.open(1, flags);
    client = createClient(api());
    env = { ...shellVariables(cluster.dir), SLCT_ENDPOINTS: api() };
    await waitFor("the newest cluster version", async () => (await client.cluster()).ClusterVersion === newestVersion);
  });
  afterAll(async () => {
    await Promise.all(workers.map((one) => one.stop()));
    await cluster.close();
  });

  return {
    api,
    client: () => client,
    dir: () => cluster.dir,
    /** Starts a worker, which stops after the last test. */
    deploy: (options: WorkerOptions) => {
      const running = worker({ endpoints: api(), logger, grace: 0, ...options });
      workers.push(running);
      return running;
    },
    /** Runs the command. The words of `line` are separated by spaces. */
    slct: (line: string, input?: string) => slct(api(), line.split(" "), input),
    /** Like `slct`, in a process that the test can end. */
    spawn: (line: string) => spawnSlct(api(), line.split(" ")),
    /** Runs a line in a shell. */
    shell: (line: string) =>
      new Promise<Ran>((resolve) => {
        const child = execFile("sh", ["-c", line], { env }, (_, out, err) =>
          resolve({ code: child.exitCode, out, err }),
        );
        child.stdin?.end();
      }),
    /** Waits until the run exists and is as described. */
    until: (id: string, isSo: (run: RunOut) => unknown) =>
      waitFor(id, async () => {
        const run = await client
          .run(id)
          .get()
          .catch(() => undefined);
        return run !== undefined && Boolean(isSo(run)) && run;
      }),
  };
}

export const isWaiting = ({ Status }: RunOut) => Status === "waiting";
export const has = (code: string) => (run: RunOut) => run.Problem?.Code === code;

/** The output of a command that has succeeded, with `T` for each short time, and one space between columns. */
export async function printed(command: PromiseLike<Ran>): Promise<string> {
  const { code, out, err } = await command;
  expect({ code, err }).toEqual({ code: 0, err: "" });
  return out.replace(/\b[\d.]+ m?s\b/g, "T").replace(/ +/g, " ");
}
