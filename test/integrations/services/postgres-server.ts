/**
 * A real PostgreSQL from the `PATH`. It listens only on a socket in its own folder, so it needs no port and no password.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../../deploy/files.ts";
import { waitFor } from "../../e2e/harness.ts";

export interface Postgres {
  /** The variables with which a client reaches it. */
  readonly env: { readonly PGHOST: string; readonly PGPORT: string; readonly PGUSER: string };
  readonly stop: () => Promise<void>;
}

const nobody = { uid: 65534, gid: 65534 };

export async function startPostgres(): Promise<Postgres> {
  const dir = mkdtempSync(join(tmpdir(), "slct-postgres-"));
  // The server refuses to run as root.
  const user = process.getuid?.() === 0 ? nobody : undefined;
  if (user) chownSync(dir, user.uid, user.gid);
  const env = { PGHOST: dir, PGPORT: "5432", PGUSER: "shop" };
  const options = { cwd: dir, env: { PATH: process.env["PATH"], ...env }, ...user };

  const settings = ["--no-sync", "--no-locale", "--encoding=UTF8", "--auth=trust", `--username=${env.PGUSER}`];
  await run("initdb", [...settings, "data"], options).catch((error: NodeJS.ErrnoException) => {
    rmSync(dir, { recursive: true, force: true });
    if (error.code !== "EACCES" || !user) throw error;
    throw new Error("The user nobody cannot run initdb. Make its folder and those above it readable for all users.");
  });
  const flags = ["-D", "data", "-k", dir, "--listen_addresses=", "--fsync=off"];
  const server = spawn("postgres", flags, { ...options, stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(server, "exit");
  let log = "";
  server.stderr.on("data", (piece: Buffer) => (log = (log + piece.toString()).slice(-3000)));
  const stop = async () => {
    // After SIGKILL, its shared memory would stay behind.
    server.kill("SIGQUIT");
    await ended;
    rmSync(dir, { recursive: true, force: true });
  };
  await waitFor("PostgreSQL", () => log.includes("ready to accept connections")).catch(async (cause: unknown) => {
    await stop();
    throw new Error(`PostgreSQL has not started:\n${log}`, { cause });
  });
  return { env, stop };
}
