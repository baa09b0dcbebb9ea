/**
 * The files of deploy/, and the programs that read them.
 */
import { execFile, spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";
import { parseAllDocuments } from "yaml";
import { projectDir } from "../../src/cli/local/project.ts";

export const run = promisify(execFile);
export const deployFile = (name: string) => join(projectDir, "deploy", name);
export const shipped = (name: string) => readFileSync(deployFile(name), "utf8");

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly spec?: object;
  readonly data?: Readonly<Record<string, string>>;
}

export function manifestsIn(yaml: string): Manifest[] {
  return parseAllDocuments(yaml).map((document) => document.toJS() as Manifest);
}

/** A file after the changes that its comments ask for when the nodes speak HTTPS. */
export function withHttps(name: string, caFile: string): string {
  return shipped(name)
    .replace(/^( +)#https /gm, "$1")
    .replaceAll("/etc/slct/ca.pem", caFile);
}

/** An empty folder until the end of the test. */
export function scratch(): string {
  const dir = mkdtempSync(join(tmpdir(), "slct-deploy-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** Runs a server until the end of the test, or until the returned function kills it. Shows its log if the test fails. */
export function background(
  [program = "", ...args]: readonly string[],
  options: SpawnOptions = {},
): () => Promise<unknown> {
  const child = spawn(program, args, { ...options, stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(child, "exit");
  let log = "";
  child.stderr.on("data", (piece: Buffer) => (log = (log + piece.toString()).slice(-3000)));
  const kill = () => {
    child.kill("SIGKILL");
    return ended;
  };
  onTestFinished(async ({ task }) => {
    await kill();
    if (task.result?.state === "fail") console.error(`${program}: ${log}`);
  });
  return kill;
}
