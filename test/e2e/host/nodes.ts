/**
 * Real nodes and hosts for the tests of sessions, each with its log.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { ask, type Line, type HostAddress } from "../../host/raw-worker.ts";
import { waitFor } from "../harness.ts";

export interface Running extends HostAddress {
  readonly child: ChildProcess;
  readonly log: readonly Line[];
  /** Resolves with the exit code. */
  readonly exited: Promise<number | null>;
}

export interface Launch extends Omit<HostAddress, "url"> {
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** A directory, and the processes that a test has started. */
export class Machine {
  readonly dir = mkdtempSync(join(tmpdir(), "slct-host-"));
  readonly #started: Pick<Running, "child" | "exited">[] = [];
  #clusters = 0;

  /** Runs `slct` until its log says that it serves. */
  async run(words: readonly string[], { flags = [], env, ...place }: Launch = {}): Promise<Running> {
    const child = spawn(process.execPath, [mainFile, ...words, ...flags], {
      stdio: ["ignore", "ignore", "pipe"],
      env: { ...process.env, XDG_CONFIG_HOME: this.dir, ...env },
    });
    const exited = once(child, "close").then(([code]) => code as number | null);
    this.#started.push({ child, exited });
    const log: Line[] = [];
    createInterface({ input: child.stderr }).on("line", (line) => {
      log.push(line.startsWith("{") ? (JSON.parse(line) as Line) : { msg: line });
    });
    let hasEnded = false;
    void exited.then(() => (hasEnded = true));
    const { api } = await waitFor("the start", () => {
      if (hasEnded) throw new Error(log.map(({ msg }) => msg).join("\n"));
      return log.find(({ event }) => event === "serving");
    });
    return { ...place, url: api as string, child, log, exited };
  }

  /** Nodes n1, n2 and so on. With `ca` their URLs are those of HTTPS. Resolves when all are ready. */
  async cluster<const T extends readonly Launch[]>(...launches: T): Promise<{ [K in keyof T]: Running }> {
    const [name, size] = [`c${++this.#clusters}`, launches.length];
    const first = await freeRun(2 * size);
    const member = ({ ca }: Launch, at: number) =>
      `n${at + 1}=127.0.0.1:${first + size + at}=http${ca ? "s" : ""}://127.0.0.1:${first + at}`;
    const common = ["--cluster-id", name, "--members", launches.map(member).join(), "--callback-slots", "0"];
    const own = (at: number) => [
      ...["--id", `n${at + 1}`, "--port", String(first + at)],
      ...["--data-dir", join(this.dir, `${name}-${at}`)],
    ];
    const nodes = await Promise.all(launches.map((launch, at) => this.run([...common, ...own(at)], launch)));
    for (const node of nodes)
      await waitFor("a ready node", async () => (await ask(node, "GET", "/readyz")).status === 200);
    return nodes as { [K in keyof T]: Running };
  }

  async close(): Promise<void> {
    for (const { child } of this.#started) child.kill("SIGKILL");
    await Promise.all(this.#started.map(({ exited }) => exited));
    rmSync(this.dir, { recursive: true });
  }
}

/** @param name with its labels. Absent counts as 0 */
export async function metric(place: HostAddress, name: string): Promise<number> {
  const { detail = "" } = await ask(place, "GET", "/metrics");
  const line = detail.split("\n").find((one) => one.startsWith(`${name} `));
  return Number(line?.slice(name.length) ?? 0);
}

let runs = 0;

/** @returns the path of the run */
export async function startRun(place: HostAddress, workflow: string, Input: unknown = null): Promise<string> {
  const path = `/run/${workflow}%2F${++runs}`;
  expect(await ask(place, "PUT", path, { Input })).toMatchObject({ status: 201 });
  return path;
}

/** A worker with the script `doubling` completes a new run. */
export async function expectDoubled(place: HostAddress, workflow: string): Promise<void> {
  const path = await startRun(place, workflow, 21);
  expect(await ask(place, "GET", `${path}?until=ended&wait=20`)).toMatchObject({ Status: "completed", Output: 42 });
}

/** The codes with which the log says that sessions of this worker have ended. */
export function loggedEnds({ log }: Running, name: string): unknown[] {
  return log.filter(({ event, worker }) => event === "session_ended" && worker === name).map(({ code }) => code);
}
