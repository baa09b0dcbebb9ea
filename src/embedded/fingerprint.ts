/**
 * The fingerprint of a node covers all that it reads only at its start: its options, its installation, the files that the
 * options name, and the credentials of its bucket. A node outlives its program, so only this tells whether it is stale.
 *
 * Others see a fingerprint in the list of processes. Its salt stays in the folder, so they cannot test guesses of a secret.
 */
import { createHmac, hash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { Installation } from "./installation.ts";
import { hasBucket, type Environment, type Settings } from "./settings.ts";

/** What a node is started with. */
export interface Recipe {
  readonly installation: Installation;
  readonly settings: Settings;
  readonly env: Environment;
}

/** The variable in which a new node gets its salt. */
export const saltVariable = "EMBEDDED_SALT";

/** The fingerprint has two parts: one for what is on the disk, and one for what the program gives. */
export function fingerprintOf(recipe: Recipe, salt: string): string {
  const { settings, env } = recipe;
  const given = [...Object.entries(settings), ...(hasBucket(settings) ? credentialsOf(env) : [])];
  return `${digestOf(filesOf(recipe), salt)}.${digestOf(given, salt)}`;
}

/** Whether the node with this fingerprint has the installation and the files of the recipe. */
export function hasSameFiles(fingerprint: string, recipe: Recipe, salt: string): boolean {
  return fingerprint.startsWith(`${digestOf(filesOf(recipe), salt)}.`);
}

type Entry = readonly [name: string, value: string | undefined];

function filesOf({ installation: { release, main }, settings }: Recipe): Entry[] {
  // Each installation in the same place writes this file again.
  const installed = String(statSync(main, { throwIfNoEntry: false })?.mtimeMs);
  const code: Entry[] = [["slct", release], ["Node.js", process.version], ["installed", installed], contentOf(main)];
  const named = Object.entries(settings).filter(([name, file]) => name.endsWith("_FILE") && file !== "");
  return [...code, ...named.map(([, file]) => contentOf(file))];
}

const ofBucket = /^(AWS_|SSL_CERT_|NODE_(EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED)$)/;

function credentialsOf(env: Environment): Entry[] {
  const authorities = [env["NODE_EXTRA_CA_CERTS"], env["SSL_CERT_FILE"]];
  const profiles = [
    env["AWS_SHARED_CREDENTIALS_FILE"] || join(homedir(), ".aws", "credentials"),
    env["AWS_CONFIG_FILE"] || join(homedir(), ".aws", "config"),
  ];
  const files = env["AWS_ACCESS_KEY_ID"] ? authorities : [...authorities, ...profiles];
  const variables = Object.entries(env).filter(([name]) => ofBucket.test(name));
  return [...variables, ...files.flatMap((file) => (file ? [contentOf(file)] : []))];
}

function contentOf(file: string): Entry {
  try {
    return [file, hash("sha256", readFileSync(file))];
  } catch {
    // If the node needs the file, its start fails with the reason.
    return [file, undefined];
  }
}

function digestOf(entries: readonly Entry[], salt: string): string {
  const lines = entries.map((entry) => JSON.stringify(entry)).sort();
  return createHmac("sha256", salt).update(lines.join("\n")).digest("hex");
}
