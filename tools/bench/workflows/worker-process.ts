/** A worker of slct or of a peer, as a child process. It sends a message when it is ready, and ends when it is disconnected. */
import { fork, type ChildProcess, type ForkOptions } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";

export interface WorkerProcess extends RunningWorker {
  readonly child: ChildProcess;
}

export interface RunningWorker {
  readonly workerPid: number;
  /** Rejects when the process has ended. */
  readonly failed: Promise<never>;
  readonly stop: () => Promise<void>;
}

export async function startWorker(
  program: URL,
  args: readonly string[],
  options: ForkOptions = {},
): Promise<WorkerProcess> {
  const child = fork(fileURLToPath(program), args, {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    execArgv: [],
    ...options,
  });
  const failed = once(child, "exit").then(([code, signal]): never => {
    throw new Error(`the worker has ended with ${code ?? signal}`);
  });
  await Promise.race([once(child, "message"), failed]);
  const stop = async () => {
    if (child.connected) child.disconnect();
    await failed.catch(() => undefined);
  };
  return { child, workerPid: child.pid ?? 0, failed, stop };
}
