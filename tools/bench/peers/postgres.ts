/** One PostgreSQL on loopback, from Debian's package or the `PATH`. It syncs every commit, which is its default. */
import { execFileSync, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { poll } from "../../../src/cli/local/cluster-status.ts";
import { freePorts, loopback } from "../../../src/node/free-ports.ts";
import { logTail } from "../../../src/cli/local/node-process.ts";
import { startPeer, type PeerProcess } from "./peer-process.ts";

const debianDir = "/usr/lib/postgresql";
const readyMs = 60_000;
/** The defaults are for small machines. With these, neither the cache nor checkpoints limit a measurement. */
const sizes = ["--shared_buffers=1GB", "--max_wal_size=8GB"];

export async function openPostgres(parent: string): Promise<PeerProcess & { readonly url: string }> {
  const programs = programsDir();
  const dir = resolve(parent, "postgres");
  mkdirSync(dir, { mode: 0o700 });
  const user = otherUser();
  if (user) {
    chmodSync(parent, 0o711);
    chownSync(dir, user.uid, user.gid);
  }
  const password = randomUUID();
  writeFileSync(join(dir, "password"), password);
  const login = ["--username=bench", "--pwfile=password", "--auth=password"];
  execFileSync(join(programs, "initdb"), ["--encoding=UTF8", "--no-locale", ...login, "data"], { cwd: dir, ...user });
  const [port = 0] = await freePorts(1, new Set());
  const address = ["-h", loopback, "-p", `${port}`];
  const command = [join(programs, "postgres"), "-D", "data", "-k", "", ...address, ...sizes];
  // After SIGKILL, its shared memory would stay behind.
  const server = await startPeer({ dir, name: "postgres", command, user, killSignal: "SIGQUIT" });
  const responds = () => Promise.resolve(spawnSync(join(programs, "pg_isready"), address).status === 0 || undefined);
  if (await poll(responds, readyMs))
    return { ...server, url: `postgres://bench:${password}@${loopback}:${port}/postgres` };
  await server.stop();
  throw new Error(`PostgreSQL is not ready:\n${logTail(server)}`);
}

function programsDir(): string {
  const versions = existsSync(debianDir) ? readdirSync(debianDir).sort((a, b) => Number(b) - Number(a)) : [];
  const dirs = [...versions.map((one) => join(debianDir, one, "bin")), ...(process.env.PATH ?? "").split(delimiter)];
  const found = dirs.find((dir) => existsSync(join(dir, "initdb")));
  if (found === undefined) throw new Error("DBOS needs PostgreSQL: apt-get install --no-install-recommends postgresql");
  return found;
}

/** Root may not run the server, and uses the account that the package has made. */
function otherUser(): { uid: number; gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const [, , uid, gid] = execFileSync("getent", ["passwd", "postgres"], { encoding: "utf8" }).split(":");
  return { uid: Number(uid), gid: Number(gid) };
}
